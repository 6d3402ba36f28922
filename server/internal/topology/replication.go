package topology

import (
	"fmt"
	"strconv"

	"github.com/redfence/redfence/fsm/reply"
)

// Replication is the place of a node among a Redis master and its replicas. The zero value is a master without replicas.
type Replication struct {
	IsReplica bool
	Master    Endpoint   // of a replica
	Linked    bool       // the replica has a master that serves
	Replicas  []Endpoint // of a master: those that are up
	Offset    int64
}

// unknownMaster is how Redis Sentinel writes the address of a master that it doesn't know.
var unknownMaster = Endpoint{Host: "?"}

// Replication returns the place of this node for a client that speaks TLS or doesn't. The master is the node that Sentinel and Cluster
// replies name. A node without a quorum is a replica whose link is down.
func (v *View) Replication(tls bool) Replication {
	r := Replication{IsReplica: v.Master != v.Self || !v.Serves, Offset: int64(v.Index)}
	if r.IsReplica {
		r.Master, r.Linked = unknownMaster, v.Serves && !v.unready
		if at, ok := v.Address(v.Master, tls); ok && v.Master != v.Self {
			r.Master = at
		}
		return r
	}
	for i := range v.Nodes {
		n := &v.Nodes[i]
		if at, ok := v.Address(n.Name, tls); ok && n.Up && n.Name != v.Self {
			r.Replicas = append(r.Replicas, at)
		}
	}
	return r
}

// Role returns the reply to ROLE.
func (r Replication) Role() reply.Value {
	if r.IsReplica {
		state, offset := "connected", r.Offset
		if !r.Linked {
			state, offset = "connect", -1
		}
		return reply.List(reply.String("slave"), reply.String(r.Master.Host), reply.Integer(int64(r.Master.Port)), reply.String(state), reply.Integer(offset))
	}
	replicas := reply.List()
	for _, at := range r.Replicas {
		replicas.Elems = append(replicas.Elems, reply.Strings([]string{at.Host, strconv.Itoa(at.Port), strconv.FormatInt(r.Offset, 10)}))
	}
	return reply.List(reply.String("master"), reply.Integer(r.Offset), replicas)
}

// HelloRole returns the role as HELLO names it.
func (r Replication) HelloRole() string {
	if r.IsReplica {
		return "replica"
	}
	return "master"
}

// ReplicaOf returns the value of the setting replicaof.
func (r Replication) ReplicaOf() string {
	if r.IsReplica {
		return r.Master.Host + " " + strconv.Itoa(r.Master.Port)
	}
	return ""
}

// InfoFields returns the names and values with which INFO replication begins.
func (r Replication) InfoFields() [][2]string {
	if !r.IsReplica {
		out := [][2]string{{"role", "master"}, {"connected_slaves", strconv.Itoa(len(r.Replicas))}}
		for i, at := range r.Replicas {
			out = append(out, [2]string{"slave" + strconv.Itoa(i), fmt.Sprintf("ip=%s,port=%d,state=online,offset=%d,lag=0", at.Host, at.Port, r.Offset)})
		}
		return out
	}
	link, lastIO, offset := "up", "0", strconv.FormatInt(r.Offset, 10)
	if !r.Linked {
		link, lastIO = "down", "-1"
	}
	return [][2]string{
		{"role", "slave"}, {"master_host", r.Master.Host}, {"master_port", strconv.Itoa(r.Master.Port)}, {"master_link_status", link},
		{"master_last_io_seconds_ago", lastIO}, {"master_sync_in_progress", "0"}, {"slave_read_repl_offset", offset}, {"slave_repl_offset", offset},
		{"slave_priority", "100"}, {"slave_read_only", "0"}, {"replica_announced", "1"}, {"connected_slaves", "0"},
	}
}

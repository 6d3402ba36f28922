package topology

import (
	"net"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm/reply"
)

// lastSlot is the last of Redis Cluster's hash slots. One shard has them all.
const lastSlot = 16383

// shown returns the master and the other nodes that are up. Some clients keep connections, and the commands that wait there, to nodes that
// a cluster lists as failed.
func (v *View) shown() (nodes []*Node) {
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Up || n.Name == v.Master {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// Slots returns the reply to CLUSTER SLOTS.
func (v *View) Slots(tls bool) reply.Value {
	if len(v.Nodes) == 0 {
		return reply.List()
	}
	shard := reply.List(reply.Integer(0), reply.Integer(lastSlot))
	for _, n := range v.shown() {
		at, _ := choose(n.Clients, tls)
		shard.Elems = append(shard.Elems, reply.List(reply.String(at.Host), reply.Integer(int64(at.Port)), reply.String(v.id(n)), reply.Pairs()))
	}
	return reply.List(shard)
}

// Shards returns the reply to CLUSTER SHARDS.
func (v *View) Shards(tls bool) reply.Value {
	if len(v.Nodes) == 0 {
		return reply.List()
	}
	nodes := reply.List()
	for _, n := range v.shown() {
		at, _ := choose(n.Clients, tls)
		port, role, health := "port", "replica", "failed"
		if at.TLS {
			port = "tls-port"
		}
		if n.Name == v.Master {
			role = "master"
		}
		if n.Up {
			health = "online"
		}
		nodes.Elems = append(nodes.Elems, reply.Pairs(
			reply.String("id"), reply.String(v.id(n)), reply.String(port), reply.Integer(int64(at.Port)),
			reply.String("ip"), reply.String(at.Host), reply.String("endpoint"), reply.String(at.Host), reply.String("role"), reply.String(role),
			reply.String("replication-offset"), reply.Integer(int64(v.Index)), reply.String("health"), reply.String(health)))
	}
	return reply.List(reply.Pairs(
		reply.String("slots"), reply.List(reply.Integer(0), reply.Integer(lastSlot)), reply.String("nodes"), nodes))
}

// NodeLines returns the lines of CLUSTER NODES.
func (v *View) NodeLines(tls bool) (lines []string) {
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.Up || n.Name == v.Master || n.Name == v.Self { // drivers need the line with "myself"
			lines = append(lines, v.nodeLine(n, tls))
		}
	}
	return lines
}

// ReplicaLines returns the lines of CLUSTER REPLICAS for the node with an id, false if there is none.
func (v *View) ReplicaLines(id string, tls bool) (lines []string, ok bool) {
	for i := range v.Nodes {
		if v.id(&v.Nodes[i]) != strings.ToLower(id) {
			continue
		}
		if v.Nodes[i].Name == v.Master {
			lines = v.NodeLines(tls)[1:]
		}
		return lines, true
	}
	return nil, false
}

func (v *View) nodeLine(n *Node, tls bool) string {
	at, _ := choose(n.Clients, tls)
	_, bus, _ := net.SplitHostPort(n.Raft)
	epoch := strconv.FormatUint(v.Term, 10)
	flags, of, link, slots := "slave", "-", "connected", ""
	if n.Name == v.Master {
		flags, slots = "master", " 0-"+strconv.Itoa(lastSlot)
	} else if m := v.master(); m != nil {
		of = v.id(m)
	}
	if n.Name == v.Self {
		flags = "myself," + flags
	}
	if !n.Up {
		flags, link = flags+",fail", "disconnected"
	}
	return strings.Join([]string{v.id(n), at.String() + "@" + bus, flags, of, "0", "0", epoch, link}, " ") + slots
}

// Info returns the text of CLUSTER INFO.
func (v *View) Info() string {
	state, ok, term := "ok", lastSlot+1, strconv.FormatUint(v.Term, 10)
	if !v.Serves || v.unready {
		state, ok = "fail", 0
	}
	var b strings.Builder
	for _, field := range [][2]string{
		{"state", state}, {"slots_assigned", strconv.Itoa(lastSlot + 1)}, {"slots_ok", strconv.Itoa(ok)}, {"slots_pfail", "0"},
		{"slots_fail", strconv.Itoa(lastSlot + 1 - ok)}, {"known_nodes", strconv.Itoa(len(v.NodeLines(false)))}, {"size", "1"},
		{"current_epoch", term}, {"my_epoch", term}, {"stats_messages_sent", "0"}, {"stats_messages_received", "0"},
	} {
		b.WriteString("cluster_" + field[0] + ":" + field[1] + "\r\n")
	}
	return b.String() + "total_cluster_links_buffer_limit_exceeded:0\r\n"
}

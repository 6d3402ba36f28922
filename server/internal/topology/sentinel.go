package topology

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm/reply"
)

// Sentinel writes the replies to SENTINEL commands. All masters that it names are the one of the cluster.
type Sentinel struct {
	*View
	TLS       bool          // the client speaks TLS
	Port      bool          // it has connected to a port for Sentinel clients alone
	DownAfter time.Duration // the time without a leader after which another one is elected
}

// quorum is the number of nodes that elect a leader.
func (s *Sentinel) quorum() int { return s.Voters/2 + 1 }

// flags returns the flags of a node: its role, and what a Sentinel would say of one that is down.
func flags(role string, up bool) string {
	if up {
		return role
	}
	return "s_down," + role + ",disconnected"
}

// common returns the fields that masters, replicas and Sentinels share.
func (s *Sentinel) common(name string, at Endpoint, n *Node, role string, up bool) []reply.Value {
	return fields(
		"name", name, "ip", at.Host, "port", strconv.Itoa(at.Port), "runid", s.id(n), "flags", flags(role, up),
		"link-pending-commands", "0", "link-refcount", "1", "last-ping-sent", "0", "last-ok-ping-reply", "0", "last-ping-reply", "0",
		"down-after-milliseconds", strconv.FormatInt(s.DownAfter.Milliseconds(), 10))
}

func fields(texts ...string) []reply.Value { return reply.Strings(texts).Elems }

// Master returns the reply to SENTINEL MASTER, and false if there is no cluster yet.
func (s *Sentinel) Master(name string) (reply.Value, bool) {
	m := s.master()
	if m == nil {
		return reply.Value{}, false
	}
	at, _ := choose(m.Clients, s.TLS)
	role := "master"
	if !s.Serves {
		role = "o_down,master"
	}
	return reply.Pairs(append(s.common(name, at, m, role, s.Serves), fields(
		"info-refresh", "0", "role-reported", "master", "role-reported-time", "0", "config-epoch", strconv.FormatUint(s.Term, 10),
		"num-slaves", strconv.Itoa(len(s.Nodes)-1), "num-other-sentinels", strconv.Itoa(len(s.Nodes)-1), "quorum", strconv.Itoa(s.quorum()),
		"failover-timeout", strconv.FormatInt(s.DownAfter.Milliseconds(), 10), "parallel-syncs", "1")...)...), true
}

// Replicas returns the reply to SENTINEL REPLICAS: all nodes but the master.
func (s *Sentinel) Replicas() reply.Value {
	out := reply.List()
	m := s.master()
	if m == nil {
		return out
	}
	master, _ := choose(m.Clients, s.TLS)
	for i := 1; i < len(s.Nodes); i++ {
		n := &s.Nodes[i]
		at, _ := choose(n.Clients, s.TLS)
		link := "ok"
		if !n.Up {
			link = "err"
		}
		out.Elems = append(out.Elems, reply.Pairs(append(s.common(at.String(), at, n, "slave", n.Up), fields(
			"info-refresh", "0", "role-reported", "slave", "role-reported-time", "0", "master-link-down-time", "0", "master-link-status", link,
			"master-host", master.Host, "master-port", strconv.Itoa(master.Port), "slave-priority", "100",
			"slave-repl-offset", strconv.FormatUint(s.Index, 10), "replica-announced", "1")...)...))
	}
	return out
}

// Sentinels returns the reply to SENTINEL SENTINELS: the other nodes, at ports like that of the client. None is called down. Redisson forgets a
// Sentinel that is, and doesn't return to the addresses of its settings; here the Sentinel of each dead master would be one.
func (s *Sentinel) Sentinels() reply.Value {
	out, voted := reply.List(), "?"
	if m := s.master(); m != nil {
		voted = s.id(m)
	}
	for i := range s.Nodes {
		n := &s.Nodes[i]
		at, ok := choose(n.Sentinels, s.TLS)
		if !ok || !s.Port {
			at, _ = choose(n.Clients, s.TLS)
		}
		if n.Name == s.Self {
			continue
		}
		out.Elems = append(out.Elems, reply.Pairs(append(s.common(s.id(n), at, n, "sentinel", true), fields(
			"last-hello-message", "0", "voted-leader", voted, "voted-leader-epoch", strconv.FormatUint(s.Term, 10))...)...))
	}
	return out
}

// CheckQuorum returns the reply to SENTINEL CKQUORUM.
func (s *Sentinel) CheckQuorum() reply.Value {
	up := 0
	for i := range s.Nodes {
		if s.Nodes[i].Up {
			up++
		}
	}
	if !s.Serves {
		up = min(up, 1)
	}
	if up >= s.quorum() {
		return reply.Simple(fmt.Sprintf("OK %d usable Sentinels. Quorum and failover authorization can be reached", up))
	}
	return reply.Err(fmt.Sprintf("NOQUORUM %d usable Sentinels. Not enough available Sentinels to reach the specified quorum for this master. "+
		"Not enough available Sentinels to reach the majority and authorize a failover", up))
}

// InfoFields returns what INFO says of a master.
func (s *Sentinel) InfoFields(name string) string {
	at, serves := s.MasterAddress(s.TLS)
	status := "ok"
	if !serves {
		status = "odown"
	}
	return fmt.Sprintf("name=%s,status=%s,address=%s,slaves=%d,sentinels=%d", strings.ReplaceAll(name, ",", "_"), status, at, max(0, len(s.Nodes)-1), len(s.Nodes))
}

package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"sync"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/replica"
)

// Status is the reply of a node to REDFENCE STATUS.
type Status struct {
	Node, Cluster, Role, Leader string // Leader is "" if none is known
	Ready                       bool
	NotReady                    string // the reason
	Members                     []Member
	Memory, MaxMemory           int64 // bytes; MaxMemory is 0 without a limit

	fields map[any]any // the whole reply, for --json
}

// Member is a member of a cluster, as the leader and the member itself report it.
type Member struct {
	model.Member
	State       string // see the constants
	reason      string // why the node doesn't serve
	certRefused bool
	load        clientLoad
	full        bool // it has refused this command at --maxclients, as it does unless the user is an operator
}

// States of a member, beside the roles leader and follower.
const (
	stateCatching = "catching up" // without a vote until it has the log
	stateUnready  = "not ready"   // it answers the leader, and has a Fault
	stateDown     = "down"
	stateHalted   = "halted"  // its process runs and refuses all commands
	stateUnknown  = "unknown" // the leader can't be asked; or there is none, and the node's address for clients is unknown
	stateCutOff   = "cut off" // it answers clients, but not the leader
)

// ParseStatus decodes a reply. A member that is silent towards the leader counts as down until diagnose has asked it.
func ParseStatus(v any) *Status {
	fields, _ := v.(map[any]any)
	text := func(name string) string { return operator.Value(fields[name]).Str }
	st := &Status{
		Node: text("node"), Cluster: text("cluster"), Role: text("role"), Leader: text("leader"),
		Ready: fields["ready"] == int64(1), NotReady: text("not_ready"), fields: fields,
		Memory: operator.Value(fields["memory_bytes"]).Int, MaxMemory: operator.Value(fields["maxmemory"]).Int,
	}
	for _, m := range model.ParseMembers(operator.Value(fields["members"])) {
		if m.Node == st.Node && m.Fault == "" && m.Voter && st.Leader != "" && st.Role != replica.RoleHalted {
			m.Fault = st.NotReady
		}
		state := m.Role()
		if !m.Leader && (m.IsSilent() || m.Diverged == replica.HashHalted) {
			state = stateDown
		} else if !m.Leader && !m.Voter {
			state = stateCatching
		} else if m.Fault != "" {
			state = stateUnready
		}
		st.Members = append(st.Members, Member{Member: m, State: state})
	}
	return st
}

// adopt replaces the fields that describe the whole cluster, and the others that are named, by those of a more recent status.
func (st *Status) adopt(from *Status, names ...string) {
	names = append(names, "members", "commit_index", "tokens", "locks", "locks_without_lease", "memory_bytes", "maxmemory", "misdirected")
	for _, name := range names {
		st.fields[name] = from.fields[name]
	}
	*st = *ParseStatus(st.fields)
}

// StatusOf returns the status of the node at addr, with the credentials of t, within operator.NodeTimeout. After an error the status is
// empty. The node may have just died, or its address may lead elsewhere from this machine.
func StatusOf(ctx context.Context, t operator.Target, addr string) (*Status, error) {
	ctx, cancel := context.WithTimeout(ctx, operator.NodeTimeout)
	defer cancel()
	v, err := t.Member(addr).Do(ctx, "redfence", "status")
	return ParseStatus(v), err
}

// gather returns the status of the node that t chooses. It adds the fields that only the leader knows, if the leader can be reached.
func gather(ctx context.Context, t *operator.Target) (*Status, error) {
	v, err := t.Do(ctx, "redfence", "status")
	if err != nil {
		return nil, err
	}
	st := ParseStatus(v)
	if leader := st.leader(); leader != nil && leader.Node != st.Node {
		if recent, err := StatusOf(ctx, *t, leader.Client); err == nil && recent.Cluster == st.Cluster {
			st.adopt(recent)
		}
	}
	return st, nil
}

// Diagnose returns the status of the cluster, with the state of each member. If the node that t chooses knows no leader, it takes leader
// and term from a member that does.
func Diagnose(ctx context.Context, t *operator.Target) (*Status, error) {
	st, err := gather(ctx, t)
	if err != nil {
		return nil, err
	}
	if st.Leader == "" {
		st.findLeader(ctx, *t)
	}
	st.diagnoseMembers(ctx, *t)
	return st, nil
}

// diagnoseMembers sets the state of each member. It asks those that are silent towards the leader for the reason, and all if there is no
// leader.
func (st *Status) diagnoseMembers(ctx context.Context, t operator.Target) {
	var asked sync.WaitGroup
	for i := range st.Members {
		switch m := &st.Members[i]; {
		case m.Node == st.Node:
			m.reason = st.NotReady
			if st.Role == replica.RoleHalted {
				m.State = stateHalted
			} else if m.State == stateDown {
				m.State = stateCutOff
			}
		case m.State == stateDown || st.Leader == "":
			asked.Go(func() { m.diagnose(ctx, t, st) })
		case !m.Leader && m.Heard < 0: // a follower's report has no health
			m.State = stateUnknown
		}
	}
	asked.Wait()
}

// findLeader adopts the status of the first other member that knows a leader.
func (st *Status) findLeader(ctx context.Context, t operator.Target) {
	for _, m := range st.Members {
		if m.Node == st.Node {
			continue
		}
		if other, _ := StatusOf(ctx, t, m.Client); other.Cluster != st.Cluster || other.Leader == "" {
			continue
		}
		via := t
		via.Addr = m.Client
		if other, err := gather(ctx, &via); err == nil && other.Leader != "" {
			st.adopt(other, "leader", "term")
			return
		}
	}
}

// diagnose sets state and reason from the member's own reply. A reply of another node or cluster counts as none: on this machine the
// address may lead elsewhere.
func (m *Member) diagnose(ctx context.Context, t operator.Target, st *Status) {
	own, err := StatusOf(ctx, t, m.Client)
	var invalid *tls.CertificateVerificationError
	switch {
	case m.Client == "" && st.Leader == "":
		m.State = stateUnknown
	case errors.As(err, &invalid): // it runs, and as a rule the other nodes refuse its certificate, too
		m.State, m.reason, m.certRefused = stateCutOff, "its certificate is refused: "+invalid.Err.Error(), true
	case own.Node != m.Node || own.Cluster != st.Cluster && own.Role != replica.RoleHalted:
		m.State = stateDown
		if m.Fault != "" { // the leader knows that it runs
			m.State = stateCutOff
		}
	case own.Role == replica.RoleHalted:
		m.State, m.reason = stateHalted, own.NotReady
	case st.Leader != "":
		m.State, m.reason = stateCutOff, own.NotReady
	default:
		m.reason = own.NotReady
	}
}

// leader returns the member that leads, or nil.
func (st *Status) leader() *Member { return st.find(func(m Member) bool { return m.Leader }) }

// Member returns the member with an id, or nil.
func (st *Status) Member(id string) *Member {
	return st.find(func(m Member) bool { return m.Node == id })
}

func (st *Status) find(match func(Member) bool) *Member {
	if i := slices.IndexFunc(st.Members, match); i >= 0 {
		return &st.Members[i]
	}
	return nil
}

// Votes returns the number of voters, the number of those that take part without a fault, and the quorum.
func (st *Status) Votes() (all, up, quorum int) {
	for _, m := range st.Members {
		if m.Voter {
			all++
			if !m.IsAway() && m.Fault == "" {
				up++
			}
		}
	}
	return all, up, all/2 + 1
}

// IsAway reports whether the member takes no part in the cluster.
func (m *Member) IsAway() bool {
	return m.State == stateDown || m.State == stateHalted || m.State == stateCutOff || m.State == stateUnknown
}

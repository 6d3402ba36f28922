package membership

import (
	"errors"

	"github.com/redfence/redfence/server/replica/peers"
)

// Where disk ids stand in for the cluster secret (connect.Hooks.MembersOnly), an outdated disk makes strangers of the nodes of one cluster:
// an old copy doesn't know the later members, and the members don't know a former disk. The checks of duplicate.go must work between them.
//
// A protest that has this node's disk id comes from a member, which is then asked as one. Any other stranger's answer counts as that of
// another cluster. It counts as that of this cluster only for a node that is alone, which the claim of another cluster would halt, too. No
// members are learned from a stranger.

// answerStranger answers a node that has proved nothing. The answer has enough to detect a split brain or an outdated disk,
// but no disk ids. The request changes nothing here, but a protest makes this node check whether it may serve.
func (m *Manager) answerStranger(r *request) *answer {
	a := m.describeTo(&r.Member)
	a.Disk = ""
	for node, record := range a.Members {
		a.Members[node] = peers.Record{Raft: record.Raft, Index: record.Index}
	}
	if r.Op == opState {
		return a
	}
	err := errors.New("it refuses the request from a node that is no member")
	if r.Op == opReached || r.Op == opRefused {
		err = m.execute(r)
	}
	if err != nil {
		a.Error = err.Error()
	}
	return a
}

// admit takes the node at an address for a member if it has named this node's disk.
func (m *Manager) admit(addr, disk string) {
	if disk == m.Self.Get().Disk {
		m.proven.Store(&addr)
	}
}

// IsStrangerAt returns true if disk ids stand in for the cluster secret, and neither the settings nor the members have given an address. A
// stranger may have chosen it. So a request to it has no disk id.
func (m *Manager) IsStrangerAt(addr string) bool {
	proven := m.proven.Load()
	isProven := proven != nil && *proven == addr
	return m.Self.Get().Phase.HasCluster() && m.Port.MembersOnly() && !m.knownAddresses()[addr] && !isProven
}

// isUnproven returns true if one of the two nodes is a stranger to the other.
func (a *answer) isUnproven() bool { return a.Disk == "" }

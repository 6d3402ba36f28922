package membership

import (
	"errors"

	"github.com/redfence/redfence/server/replica/peers"
)

// answerStranger answers a node of another cluster that has proved nothing: see connect.Hooks.MembersOnly. It gets what it needs to detect
// a split brain, without the disk ids. It changes nothing here, but its protest makes this node check whether it may serve.
func (m *Manager) answerStranger(r *request) *answer {
	a := m.describe()
	a.Disk, a.You = "", m.knows(&r.Member)
	for node, record := range a.Members {
		a.Members[node] = peers.Record{Raft: record.Raft}
	}
	if r.Op == opState {
		return a
	}
	err := errors.New("it refuses the request from a node of another cluster")
	if r.Op == opReached || r.Op == opRefused {
		err = m.execute(r)
	}
	if err != nil {
		a.Error = err.Error()
	}
	return a
}

// IsStrangerAt returns true if disk ids stand in for the cluster secret, and neither the settings nor the members have given an address. A
// stranger may have chosen it. So a request to it has no disk id, and the answer counts only as that of another cluster.
func (m *Manager) IsStrangerAt(addr string) bool {
	return m.Self.Get().Phase.HasCluster() && m.Port.MembersOnly() && !m.knownAddresses()[addr]
}

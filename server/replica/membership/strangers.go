package membership

import (
	"errors"

	"github.com/redfence/redfence/server/replica/peers"
)

// answerStranger answers a node of another cluster that has proved nothing: see connect.Hooks.MembersOnly. It gets what it needs to detect
// a split brain, without the disk ids, and changes nothing here.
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
	if r.Op == opReached {
		err = m.execute(r)
	}
	if err != nil {
		a.Error = err.Error()
	}
	return a
}

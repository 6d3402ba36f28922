package membership

import (
	"slices"
	"time"

	"github.com/redfence/redfence/internal/sleep"
)

// After a recovery the other nodes start with empty directories. If the recovered node was added later, their --cluster list lacks it, and
// they would bootstrap an empty cluster beside it. It may know them, though. So it invites the nodes of its settings, and they join it where
// they would have bootstrapped. A bootstrap waits for no invitation, so one may come too late: then the recovered node stops serving, and
// says how to keep its data (rival.go).

const (
	// inviteInterval is short enough for an invitation to come between two tries of a bootstrap.
	inviteInterval = enterRetry / 3
	// invitationLasts is how long an invitation counts. A recovered node that is stopped prevents no bootstrap after that.
	invitationLasts = 3 * time.Second
)

// invitation is the last request of a recovered node.
type invitation struct {
	addr string
	at   time.Time
}

// startInvitations does nothing unless this node starts as the only member of a recovered cluster. Later its settings may be outdated, and
// name the machines of another cluster.
func (m *Manager) startInvitations() {
	if len(m.Self.Get().ReplacedClusters) == 0 || len(m.Peers.All()) > 1 {
		return
	}
	for _, addr := range m.foreignAddresses() {
		m.Spawn(func() { m.invite(addr) })
	}
}

// invite asks the node at an address to join, until it is a member.
func (m *Manager) invite(addr string) {
	for slices.Contains(m.foreignAddresses(), addr) && !m.IsHalted() {
		_, _ = m.askWithin(checkTimeout, "", addr, &request{Op: opState, Member: m.OwnRecord(), Invites: true}) // it may not run yet
		if !sleep.For(inviteInterval, m.Context.Done()) {
			return
		}
	}
}

// invitedBy returns the address of a recovered node that invites this one, or "".
func (m *Manager) invitedBy() string {
	if i := m.invitation.Load(); i != nil && time.Since(i.at) < invitationLasts {
		return i.addr
	}
	return ""
}

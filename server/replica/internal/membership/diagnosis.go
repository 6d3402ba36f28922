package membership

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/server/replica/internal/connect"
)

// refusalShown is how long a refusal between two nodes is a reason why there is no leader.
const refusalShown = 10 * time.Second

// diagnosis is what this node has found out about why it has no cluster or no leader.
type diagnosis struct {
	initiator   atomic.Pointer[string]   // the node that must begin the cluster
	obstacle    atomic.Pointer[string]   // why the last attempt to enter a cluster failed
	absent      atomic.Pointer[[]string] // the nodes that did not answer when all were asked last
	otherLeader atomic.Pointer[string]   // the leader that another member knew then, "" if none
	refusal     atomic.Pointer[refusal]
}

type refusal struct {
	addr string
	text string
	at   time.Time
}

// noteRefusal records a refusal. While one address refuses again and again, those of others are left out, so that the reason
// stays the same from one request to the next.
func (d *diagnosis) noteRefusal(r *connect.Refusal) {
	last := d.refusal.Load()
	if last == nil || last.addr == r.Addr || time.Since(last.at) > refusalShown {
		d.refusal.Store(&refusal{r.Addr, r.Error(), time.Now()})
	}
}

// lastRefusal returns the refusal of the last refusalShown, "" if there was none.
func (d *diagnosis) lastRefusal() string {
	last := d.refusal.Load()
	if last == nil || time.Since(last.at) > refusalShown {
		return ""
	}
	return "; " + last.text
}

// absentNodes lists the nodes that did not answer, followed by needed. It returns "" if all have answered.
func (d *diagnosis) absentNodes(needed string) string {
	absent := d.absent.Load()
	if absent == nil || len(*absent) == 0 {
		return ""
	}
	return "; no answer from " + strings.Join(*absent, ", ") + needed
}

// WhyOutside returns the reason why this node has no cluster yet.
func (m *Manager) WhyOutside() error {
	const waits = "waiting to bootstrap or join the cluster"
	if first := m.initiator.Load(); first != nil {
		return fmt.Errorf("waiting for node %s to bootstrap the cluster: see that node's log", *first)
	}
	if absent := m.absentNodes(": this node has no data, and bootstrap needs all nodes of --cluster to be running"); absent != "" {
		return errors.New(waits + absent + m.lastRefusal())
	}
	if why := m.obstacle.Load(); why != nil {
		return errors.New(waits + ": " + *why)
	}
	return errors.New(waits)
}

// WhyLeaderless returns the reason why this node has no leader, as far as the other members' answers give one.
func (m *Manager) WhyLeaderless() error {
	if m.isRemoved() {
		return m.removal()
	}
	if leader := m.otherLeader.Load(); leader != nil && *leader != "" {
		return fmt.Errorf("no leader; node %s leads the others, and has not reached this node at %s: that must be this node's own address, "+
			"from --raft-advertise, --cluster or --raft-listen, and open to the others%s", *leader, m.Record.Raft, m.lastRefusal())
	}
	return errors.New("no leader" + m.absentNodes(": a majority of the nodes must run and reach one another") + m.lastRefusal())
}

// removal returns the reason why a node that was removed can't serve, and what to do.
func (m *Manager) removal() error {
	return fmt.Errorf("it was removed from the cluster: shut it down; or, to rejoin, empty %s and start it with --join and the raft address of a member",
		m.Disk.Path(""))
}

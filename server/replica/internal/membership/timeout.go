package membership

import (
	"context"
	"time"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/storage"
)

const (
	// diskWaitMax is how much longer a request may take on slow disks.
	diskWaitMax = storage.WriteTimeMax
	// diskQueryTimeout is how long a member may take to say whether its disk is slow, and the pause before it is asked again.
	diskQueryTimeout = 500 * time.Millisecond
)

// WithDiskTimeout returns a context for work that waits for the members' disks. It is cancelled after timeout, or up to a minute later
// while a member has a slow disk. A deadline of ctx is not extended.
func (m *Manager) WithDiskTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, timeout+diskWaitMax)
	go func() {
		defer cancel()
		for sleep.For(timeout, ctx.Done()) && m.Context.Err() == nil && m.anyDiskIsSlow() {
			timeout = diskQueryTimeout
		}
	}()
	return ctx, cancel
}

// anyDiskIsSlow returns true if this node has a slow disk, or another member reports one.
func (m *Manager) anyDiskIsSlow() bool {
	if m.HasSlowDisk() {
		return true
	}
	members := m.Peers.All()
	delete(members, m.Record.Node)
	slow := make(chan bool, len(members))
	for node := range members {
		go func() { slow <- m.reportsSlowDisk(node) }()
	}
	for range members {
		if <-slow {
			return true
		}
	}
	return false
}

func (m *Manager) reportsSlowDisk(node string) bool {
	for _, addr := range m.Peers.Addresses(node) {
		if a, err := m.askWithin(diskQueryTimeout, node, addr, &request{Op: opState}); err == nil {
			return a.SlowDisk
		}
	}
	return false
}

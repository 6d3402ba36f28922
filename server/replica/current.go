package replica

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/consensus"
	"github.com/redfence/redfence/server/replica/wake"
)

// A node may lack what the cluster has committed after a lapse: its start, a time without a leader, or a pause of its process, after
// which a leader believes for a moment that it still leads. It then catches up in the background. Logins depend on this.

// lapseMin is how long a node may be paused, or hear from no leader, before it has to catch up. An election takes less.
const lapseMin = time.Second

// currency says whether the node has caught up since its last lapse.
type currency struct {
	firstID  atomic.Uint64 // of the producer: the index of an entry that was committed after the start
	caughtUp chan struct{} // closed once that entry is applied
	ticked   atomic.Int64  // when the clock last ticked, by Config.Mono

	lapses     atomic.Uint64 // how often the node was found in one since it first caught up
	settled    atomic.Uint64 // lapses before the last catch-up
	catchUpDue wake.Signal

	changeMu sync.Mutex
	change   chan struct{} // closed and replaced when the node has caught up
}

func (c *currency) init(now time.Duration) {
	c.caughtUp, c.change, c.catchUpDue = make(chan struct{}), make(chan struct{}), wake.New()
	c.ticked.Store(int64(now))
}

// CaughtUp returns a channel that is closed once this node has applied all entries that were committed before its start.
func (n *Node) CaughtUp() <-chan struct{} { return n.caughtUp }

func (n *Node) hasCaughtUp() bool { return isDone(n.caughtUp) }

// IsCurrent reports whether this node has caught up since its start, and since it was last paused or without a leader for a second.
func (n *Node) IsCurrent() bool {
	return n.hasCaughtUp() && !n.noteLapse() && n.settled.Load() == n.lapses.Load()
}

// noteLapse records a lapse and returns true if the node is in one. After a pause a client may come before the clock's tick.
func (n *Node) noteLapse() bool {
	lapse := n.cfg.Mono()-time.Duration(n.ticked.Load()) > lapseMin || n.raft.SinceContact() > lapseMin
	if lapse {
		n.lapses.Add(1)
	}
	return lapse
}

// checkCurrency is called with each tick of the clock.
func (n *Node) checkCurrency() {
	if n.hasCaughtUp() && !n.noteLapse() && n.settled.Load() != n.lapses.Load() {
		n.catchUpDue.Notify()
	}
	n.ticked.Store(int64(n.cfg.Mono()))
}

// stayCurrent waits until the node has caught up after its start, and catches up after each later lapse, until the node closes.
func (n *Node) stayCurrent() {
	if !n.state.WaitApplied(n.firstID.Load(), nil) {
		return
	}
	close(n.caughtUp)
	n.spawn(n.keepUsers)
	for {
		n.changeMu.Lock()
		close(n.change)
		n.change = make(chan struct{})
		n.changeMu.Unlock()
		if !sleep.Until(n.catchUpDue, n.stop) {
			return
		}
		if lapses := n.lapses.Load(); lapses != n.settled.Load() && n.CatchUp(n.context) == nil {
			n.settled.Store(lapses)
		}
	}
}

// AwaitCurrent waits for IsCurrent as long as a command waits for a leader, and not at all during a fault. The error is ctx's,
// ErrNoLeader, ErrClosed, or says that the node is behind.
func (n *Node) AwaitCurrent(ctx context.Context) error {
	limit := time.NewTimer(n.cfg.NoLeaderWait)
	defer limit.Stop()
	for extended := false; ; {
		n.changeMu.Lock()
		change := n.change
		n.changeMu.Unlock()
		if err := n.closedError(); err != nil || n.IsCurrent() {
			return err
		}
		// A leader may take this node's commands and still not reach it.
		if n.refusal() != nil || n.longLeaderless.Load() && n.raft.Leader() == "" {
			return n.countError(ErrNoLeader, 1)
		}
		if n.health.faulty.Load() && n.hasCaughtUp() && n.fault() != "" {
			return errBehind
		}
		select {
		case <-change:
		case <-n.stop:
		case <-ctx.Done():
			return ctx.Err()
		case <-limit.C:
			if leader, _ := n.Leader(); leader == "" {
				return n.countError(ErrNoLeader, 1)
			}
			if extended {
				return errBehind
			}
			// A follower of an idle leader learns of a commit late.
			extended = true
			limit.Reset(2 * consensus.CommitTimeout)
		}
	}
}

var errBehind = errors.New("replica: this node has not caught up")

package replica

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/consensus"
	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/internal/wake"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

var errOldMember = errors.New("a member of the cluster last ran Redfence 0.7.0 or older: " + wire.UpgradeSteps)

// catchUps connects stayCurrent with the goroutines that wait for it.
type catchUps struct {
	firstID    atomic.Uint64 // of the producer: the index of an entry that was committed after the start
	caughtUp   chan struct{} // closed once that entry is applied
	catchUpDue wake.Signal
	change     atomic.Pointer[chan struct{}] // closed and replaced when the node has caught up; caughtUp is the first
}

// CaughtUp returns a channel that is closed once this node has applied all entries that were committed before its start.
func (n *Node) CaughtUp() <-chan struct{} { return n.caughtUp }

func (n *Node) hasCaughtUp() bool { return isDone(n.caughtUp) }

// IsCurrent reports whether this node has caught up since its start, and since it was last paused or without a leader for a second.
func (n *Node) IsCurrent() bool {
	s := n.health()
	if s.Current && s.IsLapse(n.cfg.Mono(), n.raft.SinceContact()) { // after a pause a client may come before the clock's tick
		s = n.assess(health.Event{})
	}
	return s.Current
}

// stayCurrent waits until the node has caught up after its start, and catches up after each later lapse, until the node closes.
func (n *Node) stayCurrent() {
	if !n.state.WaitApplied(n.firstID.Load(), nil) {
		return
	}
	if n.state.EntryVersion() < wire.Oldest.EntryVersion() { // a leader of the previous release writes for an older member
		n.halt(errOldMember)
		return
	}
	n.assess(health.Event{CaughtUp: true})
	n.spawn(n.keepUsers)
	for {
		next := make(chan struct{})
		close(*n.change.Swap(&next))
		if !sleep.Until(n.catchUpDue, n.stop) {
			return
		}
		if s := n.health(); !s.Current && n.CatchUp(n.context) == nil {
			n.assess(health.Event{CaughtUp: true, Covers: s.Lapses})
		}
	}
}

// AwaitCurrent waits for IsCurrent as long as a command waits for a leader, and not at all during a fault. The error is ctx's,
// ErrNoLeader, ErrClosed, or says that the node is behind.
func (n *Node) AwaitCurrent(ctx context.Context) error {
	limit := time.NewTimer(n.cfg.NoLeaderWait)
	defer limit.Stop()
	for extended := false; ; {
		change := *n.change.Load()
		if err := n.closedError(); err != nil || n.IsCurrent() {
			return err
		}
		// A leader may take this node's commands and still not reach it.
		if n.refusal() != nil || n.health().Leaderless && n.raft.Leader() == "" {
			return n.countError(ErrNoLeader, 1)
		}
		if n.health().Fault != "" && n.hasCaughtUp() && n.assess(health.Event{}).Fault != "" {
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

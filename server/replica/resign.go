package replica

import (
	"sync/atomic"
	"time"
)

const (
	// slowWrite is how long a write of the log takes at least to count as slow.
	slowWrite = 500 * time.Millisecond
	// unfitFor is how long a node is unfit to lead after a slow write, or after a window of the clock in which it was starved. It covers
	// the next such window.
	unfitFor = 10*time.Second + 2*clockTick
)

// fitness says whether this node could lead. Followers tell the leader, which would otherwise hand leadership to a node that loses it again.
type fitness struct {
	fit        atomic.Bool // at the clock's last tick
	leaving    atomic.Bool
	unfitUntil atomic.Int64 // in the clock's elapsed time
}

// isUnfit returns true if the node should not lead.
func (f *fitness) isUnfit() bool { return !f.fit.Load() || f.leaving.Load() }

// Leave tells the leader that this node is about to shut down, so that it gets the leadership only if no other node can take it.
func (n *Node) Leave() {
	n.fitness.leaving.Store(true)
	n.follower.SendInfo()
}

// noteUnfit makes this node unfit to lead for a while.
func (n *Node) noteUnfit() {
	n.fitness.unfitUntil.Store(int64(n.clock.Elapsed() + unfitFor))
}

// checkFitness tells the leader if this node has become fit or unfit to lead. The clock calls it with each tick.
func (n *Node) checkFitness() {
	f := &n.fitness
	fit := n.hasCaughtUp() && int64(n.clock.Elapsed()) >= f.unfitUntil.Load() // a node that has caught up replays nothing
	if f.fit.Swap(fit) != fit {
		n.spawn(n.follower.SendInfo) // it may wait for the disk
	}
}

// resignStarved transfers leadership if this leader has lost more than half of its time.
func (n *Node) resignStarved() {
	n.noteUnfit()
	if n.leader.Term() == nil {
		return
	}
	n.log.Warn("process was paused or starved of CPU, transferring leadership")
	n.resign()
}

// resignDuringReplay transfers leadership if this node, just elected, has yet to apply entries that the others may have applied
// long ago: it could serve no command meanwhile. It does so once, since after a stop of the whole cluster all nodes replay.
func (n *Node) resignDuringReplay() {
	if !n.state.IsReplaying() {
		return
	}
	n.resigned.Do(func() {
		n.log.Info("elected while replaying the log, transferring leadership")
		n.resign()
	})
}

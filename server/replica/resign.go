package replica

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/server/replica/leader"
	"github.com/redfence/redfence/server/replica/storage"
)

const (
	// slowWrite is how long a write of the log takes at least to count as slow. A leader resigns when slow writes have taken more
	// than half of a slowWindow.
	slowWrite  = 500 * time.Millisecond
	slowWindow = 10 * time.Second
	// slowRest is how long a leader that took over from another one stays, however slow its disk is.
	slowRest = time.Minute
)

// fitness says whether this node has a reason to resign. Followers have those reasons, too, and tell the leader, which would otherwise
// hand leadership to a node that gives it up again.
type fitness struct {
	fit     atomic.Bool // at the clock's last tick
	leaving atomic.Bool

	// unfitUntil is when the window ends that follows a slow or a starved one, in the clock's elapsed time.
	unfitUntil atomic.Int64
}

// isUnfit returns true if the node should not lead.
func (f *fitness) isUnfit() bool { return !f.fit.Load() || f.leaving.Load() }

// Leave tells the leader that this node is about to shut down, so that it gets the leadership only if no other node can take it.
func (n *Node) Leave() {
	n.fitness.leaving.Store(true)
	n.follower.SendInfo()
}

// noteUnfit makes this node unfit to lead until the next window has shown whether the reason holds.
func (n *Node) noteUnfit() {
	n.fitness.unfitUntil.Store(int64(n.clock.Elapsed() + slowWindow + 2*clockTick))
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
	n.log.Warn("this node was stopped or starved for more than half of the last seconds: it hands leadership over")
	n.resign(leader.HandOverTimeout)
}

// resignDuringReplay transfers leadership if this node, just elected, has yet to apply entries that the others may have applied
// long ago: it could serve no command meanwhile. It does so once, since after a stop of the whole cluster all nodes replay.
func (n *Node) resignDuringReplay() {
	if !n.state.IsReplaying() {
		return
	}
	n.resigned.Do(func() {
		n.log.Info("this node was elected while it replays its log: it hands leadership on")
		n.resign(leader.HandOverTimeout)
	})
}

// slowWrites is how much time slow writes of the log have taken lately. Many short ones don't count: a disk that is busy with them
// serves every command.
type slowWrites struct {
	mu     sync.Mutex
	began  time.Duration // of the window, in the clock's elapsed time
	taken  time.Duration
	writes int
}

// note records a write.
func (s *slowWrites) note(since, until time.Duration) {
	if until-since < slowWrite {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taken += until - max(since, s.began)
	s.writes++
}

// check returns true if a window has just ended in which slow writes took more than half of the time.
func (s *slowWrites) check(now time.Duration) (taken, window time.Duration, writes int, slow bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	window = now - s.began
	if window < slowWindow {
		return 0, 0, 0, false
	}
	taken, writes = s.taken, s.writes
	s.began, s.taken, s.writes = now, 0, 0
	return taken, window, writes, taken > window/2
}

// resignSlowDisk transfers leadership if slow writes take most of this leader's time: every command waits for them, while another
// node's disk may be faster. If all disks are slow, leadership would go round and round, so a leader that took over stays for a
// while.
func (n *Node) resignSlowDisk() {
	taken, window, writes, slow := n.slow.check(n.clock.Elapsed())
	if !slow {
		return
	}
	n.noteUnfit()
	t := n.leader.Term()
	if t == nil || t.TookOver && time.Since(t.Began) < slowRest {
		return
	}
	if _, others := n.raft.Voters(); len(others) == 0 || !n.limiter.Allow("slow disk", slowRest) {
		return
	}
	n.log.Warn("this node's disk is slow: writes of the log took more than half of the last seconds; it hands leadership over",
		"writes", writes, "took", taken.Round(time.Millisecond), "of", window.Round(time.Millisecond), "log", n.disk.Path(storage.LogName(n.cfg.LogStore)))
	n.resign(2 * storage.WriteTimeMax) // raft looks at it between two writes
}

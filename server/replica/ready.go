package replica

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/server/replica/leader"
	"github.com/redfence/redfence/server/replica/leaseclock"
)

// condition is how far a node has come since its start.
type condition struct {
	restoring atomic.Bool  // until the newest snapshot is in the state machine
	served    atomic.Bool  // a leader has served this node once, or this node has led
	servedAt  atomic.Int64 // elapsed time of the clock's last tick with a leader, or of the start
	resigned  sync.Once    // see resignDuringReplay

	longLeaderless atomic.Bool   // at the clock's last tick: see refusal
	loadedAt       time.Duration // the clock's last tick while the node was loading; only the clock uses it
}

// Ready returns nil if the node gets a new client's commands committed, else the reason. A program that replaces disks or restarts
// nodes one after the other relies on it: a node that doesn't count towards the majority yet isn't ready.
func (n *Node) Ready() error {
	if failed := n.failed.Load(); failed != nil {
		return *failed
	}
	leader, fault := n.raft.Leader(), n.fault()
	switch {
	case n.isClosed():
		return ErrClosed
	case !n.raft.HasStarted():
		return n.members.WhyOutside()
	case n.Loading():
		return errors.New("replaying the raft log")
	case fault != "":
		return errors.New(fault)
	case leader == "":
		return n.whyLeaderless()
	case n.servedBy() == "":
		return fmt.Errorf("the leader, %s, does not serve yet, or can't be reached at %s", leader, strings.Join(n.peers.Addresses(leader), ", "))
	}
	if !n.members.HasVote() {
		return errors.New("non-voter until it has caught up")
	}
	return n.checkCaughtUp()
}

// checkCaughtUp returns an error until this node has applied all entries from before its start. The leader serves a node earlier, but
// can't commit with its acknowledgement, nor hand leadership over to it without a stall, and the node has old users.
func (n *Node) checkCaughtUp() error {
	if n.hasCaughtUp() {
		return nil
	}
	opened := n.firstID.Load()
	if opened == 0 {
		return errors.New("waiting for the leader to commit its first entry")
	}
	if last := n.raft.LastIndex(); last < opened {
		return fmt.Errorf("catching up: the raft log ends at entry %d of %d", last, opened)
	}
	return fmt.Errorf("replaying the raft log: applied entry %d of %d", n.state.Applied(), opened)
}

// Loading returns true while the node restores a snapshot or applies the log from before its start. Without a leader there is
// nothing to apply yet: then it returns false, and Ready says why.
func (n *Node) Loading() bool {
	return n.restoring.Load() || !n.served.Load() && n.raft.Leader() != "" && n.servedBy() == "" && n.state.Applied() < n.raft.CommitIndex()
}

// behindError says how far a node has come that did not catch up in time.
type behindError struct{ applied, wanted uint64 }

func (e *behindError) Error() string {
	return fmt.Sprintf("this node is behind: it has applied entry %d of %d", e.applied, e.wanted)
}

// leaderContact is how long this node has heard from no leader.
type leaderContact struct {
	ticks  int // of the clock
	cutOff bool
}

// checkContact tells the front end when this node is out of touch: without a leader it doesn't learn what changes elsewhere. The
// clock calls it with each tick.
func (n *Node) checkContact(c *leaderContact) {
	silent := n.raft.SinceContact()
	if silent <= leader.SilenceMax {
		*c = leaderContact{}
		return
	}
	// Raft notes the end of a leadership as a contact, but a moment after it.
	if c.ticks++; c.ticks == 2 {
		n.log.Warn("lost contact with the leader", "silent", silent.Round(time.Millisecond))
		n.spawn(n.cfg.OnOutOfTouch)
	}
	if c.ticks > 2 && !c.cutOff && silent > cutOffAfter {
		c.cutOff = true
		n.spawn(n.cfg.OnCutOff)
	}
}

// countLeaderless counts the time since last, that of the clock's last tick, if no leader serves this node. It returns the time of this
// one.
func (n *Node) countLeaderless(last time.Duration) time.Duration {
	now := n.clock.Elapsed()
	if leader, _ := n.Leader(); leader == "" {
		n.counters.LeaderlessMicros.Add((now - last).Microseconds())
	} else {
		n.servedAt.Store(int64(now))
	}
	if n.Loading() {
		n.loadedAt = now
	}
	n.longLeaderless.Store(min(n.leaderlessFor(), now-n.loadedAt) >= max(n.cfg.NoLeaderWait, electionHeartbeats*n.cfg.Heartbeat))
	return now
}

// leaderlessFor returns the time since the clock's last tick at which a leader served this node.
func (n *Node) leaderlessFor() time.Duration {
	return n.clock.Elapsed() - time.Duration(n.servedAt.Load())
}

// refusal returns ErrNoLeader if new commands should not wait: there has been no leader for longer than a command waits, and than an
// election takes; or they would queue behind commands that are stuck on the way to it. Some Redlock clients wait for every seat.
func (n *Node) refusal() error {
	leaderless := n.longLeaderless.Load() && n.servedBy() == ""
	if (leaderless || n.health.faulty.Load() && n.isForwardingStuck()) && !n.isClosed() {
		return ErrNoLeader
	}
	return nil
}

// checkDrift logs a warning if the hardware clock is wrong, since leases end early or late then.
func (n *Node) checkDrift(d *leaseclock.Drift) {
	if off := d.Check(n.cfg.Mono(), time.Duration(n.cfg.Wall())*time.Microsecond); off != 0 {
		n.log.Warn("hardware clock drift detected; while this node is leader, leases expire early by this fraction (late if negative)", "part", off)
	}
}

// SetKeyEvents says whether this node's subscribers want KeyChanged events.
func (n *Node) SetKeyEvents(on bool) {
	n.keyEvents.Store(on)
	n.updateKeyEvents()
	n.follower.SendInfo()
}

// SetListens says whether this node has subscribers to events; until it is called it counts as having some. While it has none, the
// leader sends no events here: Config.OnEvents gets them when this node's own state machine has applied their entry, up to a second
// later, perhaps after the reply to the command that caused them. It returns at once.
func (n *Node) SetListens(on bool) {
	if n.listening.Swap(on) != on {
		n.follower.SendInfo()
	}
}

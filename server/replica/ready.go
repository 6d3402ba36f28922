package replica

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/internal/leaseclock"
)

// Ready returns nil if the node gets a new client's commands committed, else the reason. A program that replaces disks or restarts
// nodes one after the other relies on it: a node that doesn't count towards the majority yet isn't ready.
func (n *Node) Ready() error {
	if failed := n.failed.Load(); failed != nil {
		return *failed
	}
	if n.isClosed() {
		return ErrClosed
	}
	switch s := n.assess(health.Event{}); {
	case !n.raft.HasStarted():
		return n.members.WhyOutside()
	case s.Loading:
		return errors.New("replaying the raft log")
	case s.Fault != "":
		return errors.New(s.Fault)
	case s.Leader == "":
		return n.whyLeaderless(s)
	case s.ServedBy == "":
		return fmt.Errorf("the leader, %s, does not serve yet, or can't be reached at %s", s.Leader, strings.Join(n.peers.Addresses(s.Leader), ", "))
	case !n.members.HasVote():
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

// whyLeaderless returns the reason why this node has no leader.
func (n *Node) whyLeaderless(s *health.State) error {
	err := n.members.WhyLeaderless()
	if s.Failures > 0 {
		err = fmt.Errorf("%w; elections are failing", err)
	}
	if s.Fsync >= SlowFsync {
		err = fmt.Errorf("%w; slow storage delays elections", err)
	}
	return err
}

// refusal returns ErrNoLeader if new commands should not wait. It ends with its cause, and not only with the next tick.
func (n *Node) refusal() error {
	if s := n.health(); s.Refuses && !n.isClosed() && (s.Leaderless && n.servedBy() == "" || n.assess(health.Event{}).Refuses) {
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

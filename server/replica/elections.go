package replica

import (
	"fmt"
	"sync"
	"time"

	"github.com/redfence/redfence/server/replica/internal/election"
)

// elections has the timeouts that raft was last given.
type elections struct {
	mu       sync.Mutex
	timer    election.Timer
	timeouts election.Timeouts
}

func (e *elections) get() election.Timeouts {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.timeouts
}

// electionCost returns how long a failover waits for the disks.
func (n *Node) electionCost() time.Duration { return n.elections.get().Cost }

// tuneElections gives raft its present timeouts. It is called with the time of each vote, and with 0 for each tick of the clock and each
// change of role or leader.
func (n *Node) tuneElections(vote time.Duration) {
	e := &n.elections
	e.mu.Lock()
	term, leader, fsync := n.raft.Term(), n.raft.Leader(), n.watchdog.SyncTime()
	before, now := e.timeouts, e.timer.Observe(election.Observation{
		Now: n.clock.Elapsed(), Term: term, HasLeader: leader != "", Served: leader != "" && leader == n.servedBy(), Fsync: fsync, Vote: vote,
	})
	e.timeouts = now
	err := n.raft.SetTimeouts(now.Follower, now.Candidate, max(fsync, n.watchdog.AppendTime()))
	e.mu.Unlock()
	if err != nil && n.limiter.Allow("timeouts", faultLogInterval) {
		n.log.Error("internal error: failed to set the election timeout; please report it", "error", err)
	}
	if now.Failures > before.Failures && n.limiter.AllowBackoff("election failed") {
		n.log.Warn("election failed, retrying", "failures", now.Failures, "term", term,
			"timeout", now.Candidate.Round(time.Millisecond), "fsync", fsync.Round(time.Millisecond))
	}
}

// whyLeaderless returns the reason why this node has no leader.
func (n *Node) whyLeaderless() error {
	err := n.members.WhyLeaderless()
	if n.elections.get().Failures > 0 {
		err = fmt.Errorf("%w; elections are failing", err)
	}
	if n.watchdog.SyncTime() >= SlowFsync {
		err = fmt.Errorf("%w; slow storage delays elections", err)
	}
	return err
}

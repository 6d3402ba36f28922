package replica

import (
	"context"
	"errors"
	"time"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/wire"
)

// A trial shows whether the leader commits this node's writes. transport/stall.go replaces a leader that fails the trials of a quorum.

const (
	// trialCommits is the length of a trial, in slow commits.
	trialCommits = 4
	// trialRoundTrips is how many round trips a write may take beside slowCommit: to the leader, to a quorum, and behind other writes.
	trialRoundTrips = 6
	// trialSample is how often a node checks during a trial whether it is slow itself.
	trialSample = 50 * time.Millisecond
)

// slowCommit returns how long a commit takes at least to count as slow.
func (n *Node) slowCommit() time.Duration { return max(slowWrite, n.cfg.Heartbeat*5/3) }

// leaderStalls returns true if no write of a trial is committed in time, unless this node was slow itself for a quarter of the trial. All
// nodes receive, write and apply the same entries, so it would lead no better then.
func (n *Node) leaderStalls(roundTrip time.Duration) bool {
	limit := n.slowCommit() + trialRoundTrips*roundTrip + n.electionCost()/trialCommits // a trial is never shorter than an election
	ctx, cancel := context.WithTimeout(n.context, trialCommits*limit)
	defer cancel()
	ownDelay := make(chan time.Duration, 1)
	go func() { ownDelay <- n.measureOwnDelay(ctx) }()
	for ctx.Err() == nil {
		began := time.Now()
		err := n.writeNothing(ctx)
		if err == nil && time.Since(began) < limit || errors.Is(err, ErrTooBusy) || n.isClosed() {
			return false
		}
	}
	return <-ownDelay < limit && !n.isClosed()
}

// measureOwnDelay returns for how long, until ctx ends, this node was held up by one message, append or entry, or lacked CPU or memory.
// Many short ones don't count: a node that is busy with them would serve every command.
func (n *Node) measureOwnDelay(ctx context.Context) (delay time.Duration) {
	for ctx.Err() == nil {
		began, inflow, appends, applied := time.Now(), n.transport.Inflow(), n.watchdog.Appends(), n.state.Applied()
		backlog := applied < n.raft.AppliedIndex()
		sleep.For(trialSample, ctx.Done())
		appending := n.watchdog.Appends() == appends && (appends%2 == 1 && n.mayDelayCommits() || n.transport.Inflow() != inflow)
		applying := backlog && (n.state.Applied() == applied || n.state.IsReplaying())
		if took := time.Since(began); appending || applying || n.replies.Exhausted() {
			delay += took
		} else {
			delay += max(took-trialSample, 0)
		}
	}
	return delay
}

// mayDelayCommits returns true if the present append may be the reason why a write has no result. An append of the usual length doesn't
// explain a connection to the leader that carries nothing at all.
func (n *Node) mayDelayCommits() bool {
	isConnected := n.follower.ServedBy() != "" && n.follower.Silence() < wire.AliveInterval+clockTick
	return isConnected || n.watchdog.AppendTime() > 2*n.watchdog.SyncTime()
}

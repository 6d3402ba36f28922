package replica

import (
	"context"
	"errors"
	"time"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/peers"
)

// leaderStalls runs a trial of package health, and returns true if it fails through the leader's fault.
func (n *Node) leaderStalls(roundTrip time.Duration) bool {
	limit := health.TrialLimit(n.cfg.Heartbeat, roundTrip, n.health().Cost)
	ctx, cancel := context.WithCancel(n.context)
	defer cancel()
	n.spawn(func() {
		defer cancel()
		n.awaitTrialEnd(ctx, limit)
	})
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

// awaitTrialEnd returns when a trial's time is over, or when ctx ends. The last write timeout begins only once this node's own disk has
// completed a write: a stall of shared storage can stop the leader while no append waits here.
func (n *Node) awaitTrialEnd(ctx context.Context, limit time.Duration) {
	if !sleep.For((health.TrialWrites-1)*limit, ctx.Done()) {
		return
	}
	if err := n.self.Update(func(*peers.Identity) {}); err != nil {
		n.log.Warn("test write to the data directory failed", "error", err)
	}
	sleep.For(limit, ctx.Done())
}

// measureOwnDelay returns the sum of health.OwnDelay until ctx ends.
func (n *Node) measureOwnDelay(ctx context.Context) (delay time.Duration) {
	for last := n.observe(health.Event{}); ctx.Err() == nil; {
		sleep.For(health.TrialSample, ctx.Done())
		now := n.observe(health.Event{})
		delay, last = delay+health.OwnDelay(&last, &now), now
	}
	return delay
}

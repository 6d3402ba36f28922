package replica

import (
	"context"
	"errors"
	"time"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/health"
)

// leaderStalls runs a trial of package health, and returns true if it fails through the leader's fault.
func (n *Node) leaderStalls(roundTrip time.Duration) bool {
	limit := health.TrialLimit(n.cfg.Heartbeat, roundTrip, n.health().Cost)
	ctx, cancel := context.WithTimeout(n.context, health.TrialWrites*limit)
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

// measureOwnDelay returns the sum of health.OwnDelay until ctx ends.
func (n *Node) measureOwnDelay(ctx context.Context) (delay time.Duration) {
	for last := n.observe(health.Event{}); ctx.Err() == nil; {
		sleep.For(health.TrialSample, ctx.Done())
		now := n.observe(health.Event{})
		delay, last = delay+health.OwnDelay(&last, &now), now
	}
	return delay
}

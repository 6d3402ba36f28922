package client

import (
	"context"
	"slices"
	"sync"
	"time"
)

// patience returns how long the waiter may stay in the queue. A reservation must leave it time for the notice and the acquire: in overload
// the first waiter is always the one whose deadline is next, and no lock would be granted. That takes two round trips, or one for a
// poll, and a quarter more allows for jitter.
func (w *waiter) patience() time.Duration {
	needed := w.c.roundTrips.least() * 5 / 4
	if !w.polling {
		needed *= 2
	}
	return (timeLeft(w.caller) - needed).Truncate(time.Millisecond)
}

// timeLeft returns the time until the deadline of ctx, at most joinMax.
func timeLeft(ctx context.Context) time.Duration {
	if end, ok := ctx.Deadline(); ok {
		return min(max(time.Until(end), 0), joinMax)
	}
	return joinMax
}

// roundTrips has the durations of the last lock requests. They don't overlap, and the least counts, so that a dial, a stall or an election
// shortens no wait.
type roundTrips struct {
	mu   sync.Mutex
	last [4]time.Duration
	// ended is when the newest measured request ended.
	ended time.Duration
}

func (r *roundTrips) least() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Min(r.last[:])
}

// measure records the duration of a lock request that has just ended, and returns its answer.
func (c *Client) measure(a answer) answer {
	r := &c.roundTrips
	r.mu.Lock()
	defer r.mu.Unlock()
	if a.err == nil && a.sent >= r.ended {
		r.ended = c.now()
		copy(r.last[1:], r.last[:])
		r.last[0] = r.ended - a.sent
	}
	return a
}

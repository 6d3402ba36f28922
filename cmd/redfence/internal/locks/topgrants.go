package locks

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/internal/sleep"
)

// grantEventsMax is the number of events that a grantCounter receives for one sample. Rates are then those of the time until the last one.
const grantEventsMax = 5000

var errCounted = errors.New("enough events for this sample")

// grantCounter counts the grants of each lock. When a sample has all its events it disconnects until the next one, so that a busy cluster
// doesn't send it everything. Its methods may be called from any goroutine.
type grantCounter struct {
	mu     sync.Mutex
	grants map[string]int
	events int
	since  time.Time // begin of the sample, zero before the connection
	until  time.Time // end of the sample, zero while it goes on
	resume chan struct{}
	err    error // that ended the last connection
}

func newGrantCounter() *grantCounter {
	return &grantCounter{grants: map[string]int{}, resume: make(chan struct{}, 1)}
}

// run counts until ctx ends. A connection that fails is tried again for the next sample.
func (g *grantCounter) run(ctx context.Context, t operator.Target) {
	for ctx.Err() == nil {
		g.end(follow(ctx, t, subscription{pattern: "*"}, g.add, func(error) {}))
		sleep.Until(g.resume, ctx.Done())
	}
}

func (g *grantCounter) add(e lockEvent) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.since.IsZero() {
		g.since = time.Now()
	}
	if e.Event == "grant" {
		g.grants[e.Name]++
	}
	g.events++
	if g.events >= grantEventsMax {
		return errCounted
	}
	return nil
}

func (g *grantCounter) end(err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.until, g.err = time.Now(), err
}

// refusal returns the error reply for which nothing can be counted, nil if there is none.
func (g *grantCounter) refusal() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if isRefusal(g.err) {
		return g.err
	}
	return nil
}

// take returns the grants of each lock since the last call, and the time in which they were counted. It begins the next sample.
func (g *grantCounter) take() (grants map[string]int, within time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	switch {
	case g.since.IsZero():
	case g.until.IsZero():
		within = now.Sub(g.since)
	default:
		within = g.until.Sub(g.since)
	}
	grants, g.grants, g.events = g.grants, map[string]int{}, 0
	if g.until.IsZero() {
		if !g.since.IsZero() {
			g.since = now
		}
		return grants, within
	}
	g.since, g.until = time.Time{}, time.Time{}
	select {
	case g.resume <- struct{}{}:
	default:
	}
	return grants, within
}

package client

import (
	"context"
	"errors"
	"slices"
	"time"
)

// A request leaves a node that doesn't reply in two cases:
//
//   - Its time is up, whatever the other nodes do. That is the timeout of the attempt, or for a wait probeGrace of failed health checks.
//   - Another node passes a health check and this one doesn't. This takes a fraction of the request's time. A shorter timeout would
//     not do: it would fail on a slow cluster, and cost a waiter its place in the queue at each election.

// errNodeDown ends the requests on a node that has failed its health checks.
var errNodeDown = errors.New("client: the node is out of touch with the cluster")

// step returns the interval between the health checks for an attempt that has the timeout most and must end with ctx.
func step(ctx context.Context, most time.Duration) time.Duration {
	if end, ok := ctx.Deadline(); ok {
		most = min(most, time.Until(end))
	}
	return max(most/stepPart, stepMin)
}

// untilFailover returns a copy of ctx that is canceled with errNodeDown if n is silent while another node serves. That node is then the
// current one. most is the timeout of the attempt.
func (n *node) untilFailover(ctx context.Context, most time.Duration) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	began := n.c.now()
	first := time.AfterFunc(step(ctx, most), func() {
		if other := n.failoverTarget(ctx, began, most); other != nil {
			n.c.nodes.move(n, other)
			cancel(errNodeDown)
		}
	})
	return ctx, func() { first.Stop(); cancel(nil) }
}

// failoverTarget returns a node that serves while n is silent, or nil when ctx is done. After one step of silence it checks n, and after two
// the other nodes. Once one of them has answered, n has one more step, because the nodes don't learn of a new leader at the same instant.
func (n *node) failoverTarget(ctx context.Context, since, most time.Duration) *node {
	var other *node
	for silent := 0; ctx.Err() == nil; rest(ctx, step(ctx, most)) {
		if n.answeredAfter(since) {
			since, silent, other = n.c.now(), 0, nil
			continue
		}
		if other != nil {
			return other
		}
		n.check()
		silent++
		if silent == 1 {
			since = n.c.now()
			continue
		}
		n.c.nodes.refresh(lookupGap)
		others := n.c.nodes.after(n)
		if i := slices.IndexFunc(others, func(m *node) bool { return m.answeredAfter(since) }); i >= 0 {
			other = others[i]
			continue
		}
		for _, m := range others {
			m.check()
		}
	}
	return nil
}

// answeredAfter reports whether the node has answered a command or a health check at the time t or later.
func (n *node) answeredAfter(t time.Duration) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.heard >= t
}

// check starts a health check unless one is in progress. answeredAfter shows its result.
func (n *node) check() {
	if n.checking.CompareAndSwap(false, true) {
		go func() {
			defer n.checking.Store(false)
			_ = n.ask(n.c.life, tryMax)
		}()
	}
}

// silence returns the time since the node's last successful health check.
func (n *node) silence() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.c.now() - n.well
}

// whileUp returns a copy of ctx that is canceled with errNodeDown when the node can no longer serve. The node's health is checked until
// every such context is done.
func (n *node) whileUp(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.waiting++
	if n.down == nil {
		n.down, n.well = make(chan struct{}), n.c.now()
		go n.probe(n.down)
	}
	go func(down <-chan struct{}) {
		select {
		case <-down:
			cancel(errNodeDown)
		case <-ctx.Done():
		}
		n.mu.Lock()
		defer n.mu.Unlock()
		n.waiting--
	}(n.down)
	return ctx, func() { cancel(nil) }
}

// probe checks the node's health until it has no watchers or has failed for probeGrace.
func (n *node) probe(down chan struct{}) {
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-n.c.life.Done():
		}
		if n.unwatched(down) {
			return
		}
		if fateOf(n.ask(n.c.life, probeGrace)) == answered {
			n.mu.Lock()
			n.well = n.c.now()
			n.mu.Unlock()
		} else if n.silence() >= probeGrace {
			n.mu.Lock()
			if n.down == down {
				n.endWaits()
			}
			n.mu.Unlock()
			return
		}
	}
}

// endWaits cancels the contexts of whileUp, and closes the connection for waits. The caller holds mu.
func (n *node) endWaits() {
	if n.waits != nil {
		n.waits.end(errNodeDown)
	}
	if n.down != nil {
		close(n.down)
		n.down = nil
	}
}

// outage returns why the cluster seems unavailable, or nil, for a caller that gives up before an attempt of its own has failed. last is
// the attempt that it has cut short. If it never had its turn, the attempts of other callers count.
func (c *Client) outage(last answer) error {
	if last.from != nil {
		if since := c.now() - wellWithin; last.sent < since && !last.from.answeredAfter(since) {
			return errSilent
		}
		return nil
	}
	if err := c.failure.Load(); err != nil {
		return *err
	}
	if slices.ContainsFunc(c.nodes.after(nil), (*node).failsWaits) {
		return errNodeDown
	}
	return nil
}

// failsWaits reports whether the node has waits, and has not passed its last health checks.
func (n *node) failsWaits() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.waiting > 0 && n.c.now()-n.well > wellWithin
}

// ask sends the node a command that needs a quorum. It names no key, so the user's key patterns don't matter.
func (n *node) ask(ctx context.Context, most time.Duration) error {
	_, err := await(ctx, most, func(ctx context.Context) (any, error) { return n.send(ctx, urgent, command("TIME")) })
	return err
}

// unwatched reports whether the probe can end.
func (n *node) unwatched(down chan struct{}) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.down == down && n.waiting > 0 && n.c.life.Err() == nil {
		return false
	}
	if n.down == down {
		n.down = nil
	}
	return true
}

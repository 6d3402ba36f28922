package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"
)

// wait repeats the request until it is granted or fails, or ctx is done. It joins the cluster's queue, and after any notice sends the
// request again, which takes a reservation or rejoins. A name without other waiters is tried on the pool first, since it is usually free.
func (k *lockRequest) wait(ctx context.Context) (a answer) {
	name := slices.Min(k.names)
	if k.c.signals.of(topic{name: name}) == nil {
		if a = k.ask(ctx); k.decided(a) {
			return a
		}
	}
	released, stop := k.c.signals.listen(topic{name: name})
	defer stop()
	ownerHolds, stop := k.c.signals.listen(topic{name, k.owner})
	defer stop()
	defer func() { k.place.leave() }()
	var lost error // why the last place was lost
	for class, pause := limited, pollFirst; ; {
		switch a = k.join(ctx, class); {
		case a.value == waiting:
			k.astray(a.strays...)
			k.queued, class = true, noticed
			if a, lost = k.awaitNotice(ctx, ownerHolds.due); lost != nil {
				class = limited
			}
		case !k.decided(a):
			a, pause, lost = k.blockOrPoll(ctx, pause, released, ownerHolds.due), min(2*pause, pollLast), nil
		case a.err != nil && ctx.Err() != nil && lost != nil && !errors.Is(a.err, ErrUnreachable):
			a.err = gaveUp(ctx, context.Canceled, lost)
		}
		if k.decided(a) {
			return a
		}
	}
}

// decided records the strays of a request, and reports whether its answer ends the wait.
func (k *lockRequest) decided(a answer) bool {
	k.astray(a.strays...)
	return a.value != nil || a.err != nil
}

// join is like ask, but the answer is waiting if the lock is held. It is null if the node takes no asynchronous wait.
func (k *lockRequest) join(ctx context.Context, class class) answer {
	return k.c.askNodes(ctx, class, k.terms.attemptTimeout(), func(n *node) awaited {
		most := joinMax
		if end, ok := ctx.Deadline(); ok { // in case LOCK.LEAVE doesn't arrive
			most = min(most, max(time.Until(end), 0)) + lateFirst
		}
		k.place.leave()
		p := n.join(k.args(most))
		k.place = p
		return func(context.Context) (any, error) {
			if p == nil {
				return nil, nil
			}
			r := <-p.joined
			return r.value, r.err
		}
	})
}

// awaitNotice returns a null answer after the notice of the request's place, or when that is lost with its node or connection.
//
// The waiters ahead would wait for the request's own owner if that got the lock by another call, or by a stray. So it tries then.
func (k *lockRequest) awaitNotice(ctx context.Context, ownerHolds <-chan struct{}) (a answer, lost error) {
	conn, n := k.place.conn, k.place.conn.n
	up, stop := n.untilFailover(ctx, waitMax)
	defer stop()
	up, stop = n.whileUp(up)
	defer stop()
	for lost == nil {
		var poll <-chan time.Time
		if k.mayBlockItself() {
			poll = time.After(pollLast)
		}
		select {
		case <-k.place.notice:
			return answer{}, nil
		case <-conn.life.Done():
			lost = context.Cause(conn.life)
			continue
		case <-up.Done():
			lost = errNodeDown
			continue
		case <-poll:
		case <-ownerHolds:
		}
		if a = k.ask(ctx); k.decided(a) {
			return a, nil
		}
	}
	if ctx.Err() != nil {
		if lost = nil; n.silence() > wellWithin {
			lost = errNodeDown
		}
		return answer{err: gaveUp(ctx, context.Canceled, lost)}, nil
	}
	k.c.nodes.leave(n)
	return answer{}, lost
}

// mayBlockItself reports whether a stray may acquire the lock in a session, which would keep it from the whole queue forever.
func (k *lockRequest) mayBlockItself() bool { return k.terms.session != nil && len(k.strays) > 0 }

// wakeOwner lets the other waiters with the request's owner, which now holds the lock, pass the queue.
func (k *lockRequest) wakeOwner() {
	name := slices.Min(k.names)
	others := k.c.signals.of(topic{name, k.owner})
	if notify(others); others != nil && k.blocked {
		k.c.background(func(ctx context.Context) {
			k.c.ask(ctx, k.terms.attemptTimeout(), command("LOCK.CANCEL", name, k.owner))
		})
	}
}

// blockOrPoll is the fallback for asynchronous waits. It blocks one of waitsMax connections or, if it gets none within about pause, tries
// once. Only extraWaitsMax of them go to names that have one already, so that a crowd for one name starves no other name.
func (k *lockRequest) blockOrPoll(ctx context.Context, pause time.Duration, released *signal, ownerHolds <-chan struct{}) answer {
	pause = max(pause, time.Duration(k.c.pollers.Add(1))*pollGap)
	defer k.c.pollers.Add(-1)
	poll := time.After(pause*3/4 + rand.N(pause/2))
	// take returns the semaphore that it has acquired, or nil if it is time to poll.
	take := func(one, other chan struct{}) chan struct{} {
		if len(one) < cap(one) {
			other = nil
		}
		select {
		case one <- struct{}{}:
			return one
		case other <- struct{}{}:
			return other
		case <-ctx.Done():
		case <-poll:
		case <-released.due:
		case <-ownerHolds:
		}
		return nil
	}
	if k.place != nil && k.place.full {
		take(nil, nil)
	} else if turn := take(released.first, k.c.extraSlots); turn != nil {
		defer func() { <-turn }()
		if take(k.c.waitSlots, nil) != nil {
			a, waited := k.askAndWait(ctx)
			if <-k.c.waitSlots; k.decided(a) || waited {
				return a
			}
			take(nil, nil)
		}
	}
	if ctx.Err() != nil {
		return answer{err: gaveUp(ctx, context.Canceled, k.c.outage(answer{}))}
	}
	return k.ask(ctx)
}

// askAndWait is like ask, but the request blocks a connection until ctx is done, for at most waitMax. If there is no connection for
// that, waited is false and the answer is null.
func (k *lockRequest) askAndWait(ctx context.Context) (a answer, waited bool) {
	most := waitMax
	if k.blocked = true; k.mayBlockItself() {
		most = strayMax
	}
	a = k.c.retry(ctx, waitMax, func() answer {
		return k.c.attempt(ctx, waitMax, func(ctx context.Context, n *node) (any, error) {
			if end, ok := ctx.Deadline(); ok {
				most = min(most, max(time.Until(end), time.Millisecond))
			}
			v, err := n.wait(ctx, most, command(k.args(most)...))
			if waited = !isFull(err); !waited {
				return nil, nil
			}
			return v, err
		})
	})
	return a, waited
}

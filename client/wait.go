package client

import (
	"context"
	"errors"
	"slices"
	"time"
)

// waiter is a request while it waits.
type waiter struct {
	*lockRequest
	// name is the lowest of the request's names.
	name string
	// caller is the caller's context. A grant is useful until it is done, even after the time of WithMaxWait.
	caller context.Context
	queue  *queue
	// joinTimeout is the timeout of an attempt to join the queue. It grows with each failed join, so that a distant waiter stops displacing
	// the waiters behind it.
	joinTimeout time.Duration

	// moved signals that the waiter before this one has joined or left.
	moved chan struct{}
	// ownerHolds signals that another call has acquired the lock for this waiter's owner.
	ownerHolds chan struct{}
	offers     chan *offer
	forgotten  chan struct{}

	position
}

// wait repeats the request until it is granted or fails, or ctx is done. ctx is caller with the limit of WithMaxWait. A name without other
// waiters is tried on the pool first, since it is usually free.
func (k *lockRequest) wait(ctx, caller context.Context) (a answer) {
	name := slices.Min(k.names)
	if !k.c.queues.has(name) {
		a = k.ask(ctx)
		if k.decided(a) {
			return a
		}
	}
	w := &waiter{
		lockRequest: k, name: name, caller: caller, joinTimeout: k.terms.attemptTimeout(),
		moved: make(chan struct{}, 1), ownerHolds: make(chan struct{}, 1),
		offers: make(chan *offer, 1), forgotten: make(chan struct{}),
	}
	k.waiter = w
	for {
		a = w.waitInQueue(ctx)
		if k.decided(a) {
			return a
		}
		a = k.ask(ctx)
		if k.decided(a) {
			return a
		}
		if w.patience() <= 0 { // otherwise that request has measured a shorter round trip
			<-ctx.Done()
			return answer{err: gaveUp(ctx, context.Canceled, nil)}
		}
	}
}

// waitInQueue joins the cluster's queue, and after any notice sends the request again, which takes a reservation or rejoins. It returns a
// null answer when the waiter's patience has run out.
func (w *waiter) waitInQueue(ctx context.Context) (a answer) {
	w.c.queues.enter(w)
	defer func() {
		w.place.leave()
		w.c.queues.leave(w)
		w.dropOffer(a.value != nil)
	}()
	var lost error // why the last place was lost
	for reserved, pause := false, pollFirst; !w.decided(a) && (reserved || w.patience() > 0); {
		if reserved {
			a = w.takeReservation()
		} else {
			a = w.joinInTurn(ctx)
		}
		reserved = false
		switch {
		case a.value == waiting:
			w.astray(a.strays...)
			a, lost = w.awaitNotice(ctx)
			w.queued, reserved = true, w.place.ended() && w.place.ready
		case !w.decided(a):
			a, pause, lost = w.poll(ctx, pause), min(2*pause, pollLast), nil
		default:
			a.err = withOutage(ctx, a.err, lost)
		}
	}
	return a
}

// decided records the strays of a request, and reports whether its answer ends the wait.
func (k *lockRequest) decided(a answer) bool {
	k.astray(a.strays...)
	return a.value != nil || a.err != nil
}

// outOfTurn is the answer of a join that was not sent.
type outOfTurn struct{}

// joinInTurn joins behind the client's earlier waiters for the name. Their retries may be too slow for its deadline, so it waits for them
// for only half of its time.
func (w *waiter) joinInTurn(ctx context.Context) answer {
	for ordered, half, retried := true, time.After(timeLeft(ctx)/2), false; ; retried = true {
		for ordered && !w.c.queues.inTurn(w) {
			select {
			case <-w.moved:
			case <-half:
				ordered = false
			case <-ctx.Done():
				return answer{err: gaveUp(ctx, context.Canceled, w.c.outage(answer{}))}
			}
			retried = true // by the waiters before it
		}
		a := w.join(ctx, limited, ordered)
		if a.value == (outOfTurn{}) {
			w.astray(a.strays...)
			continue
		}
		if retried {
			a.err = withOutage(ctx, a.err, w.c.outage(answer{}))
		}
		return a
	}
}

// withOutage returns err, or ErrUnreachable with an earlier failure if the end of ctx has cut the last attempt short.
func withOutage(ctx context.Context, err, earlier error) error {
	if err == nil || earlier == nil || ctx.Err() == nil || errors.Is(err, ErrUnreachable) {
		return err
	}
	return gaveUp(ctx, context.Canceled, earlier)
}

// join is like ask, but the answer is waiting if the lock is held. It is null at a limit on waits or connections.
func (w *waiter) join(ctx context.Context, class class, ordered bool) answer {
	attempts := 0
	a := w.c.askNodes(ctx, class, w.joinTimeout, func(n *node) awaited {
		attempts++
		if attempts > 1 && ordered {
			w.c.queues.displace(w)
			w.joinTimeout = min(2*w.joinTimeout, tryMax)
		}
		w.place.leave()
		if ordered && !w.c.queues.inTurn(w) {
			return func(context.Context) (any, error) { return outOfTurn{}, nil }
		}
		// LOCK.LEAVE ends the wait at the time of WithMaxWait, unless it doesn't arrive.
		p := n.join(w.args(max(min(timeLeft(ctx)+lateFirst, w.patience()), time.Millisecond)))
		w.place = p
		if p == nil {
			return func(context.Context) (any, error) { return nil, nil }
		}
		w.c.queues.settle(w, p)
		return func(context.Context) (any, error) {
			r := <-p.joined
			return r.value, r.err
		}
	})
	if a.value == waiting {
		w.c.measure(a)
	}
	return a
}

// awaitNotice returns a null answer after the notice of the waiter's place, or when that is lost with its node or connection.
//
// The waiters ahead would wait for the request's own owner if that got the lock by another call, or by a stray. So it tries then.
func (w *waiter) awaitNotice(ctx context.Context) (a answer, lost error) {
	conn, n := w.place.conn, w.place.conn.n
	up, stop := n.untilFailover(ctx, waitMax)
	defer stop()
	up, stop = n.whileUp(up)
	defer stop()
	for lost == nil {
		var poll <-chan time.Time
		if w.mayBlockItself() {
			poll = time.After(pollLast)
		}
		select {
		case o := <-w.offers:
			a = w.accept(o)
		case <-w.place.notice:
			if len(w.offers) == 0 {
				return answer{}, nil
			}
		case <-conn.life.Done():
			lost = context.Cause(conn.life)
		case <-up.Done():
			lost = errNodeDown
		case <-poll:
			a = w.ask(ctx)
		case <-w.ownerHolds:
			a = w.ask(ctx)
		}
		if w.decided(a) {
			return a, nil
		}
	}
	if ctx.Err() != nil {
		lost = nil
		if n.silence() > wellWithin {
			lost = errNodeDown
		}
		return answer{err: gaveUp(ctx, context.Canceled, lost)}, nil
	}
	w.c.nodes.leave(n)
	return answer{}, lost
}

// mayBlockItself reports whether a stray may acquire the lock in a session, which would keep it from the whole queue forever.
func (k *lockRequest) mayBlockItself() bool { return k.terms.session != nil && len(k.strays) > 0 }

package client

import (
	"context"
	"math/rand/v2"
	"time"
)

// wait repeats the request until it is granted or fails, or ctx is done. See queues.
func (k *lockRequest) wait(ctx context.Context) (a answer) {
	q := k.c.queues
	if !q.has(k.names) {
		if a = k.ask(ctx); k.decided(a) {
			return a
		}
	}
	w := q.join(k)
	defer func() { q.leave(w, a.value != nil) }()
	for pause := pollFirst; k.sleep(ctx, w, pause); pause = min(2*pause, pollLast) {
		_, slot, _ := q.state(w)
		waited := false
		if slot > 0 {
			if a, waited = k.askAndWait(ctx, slot); k.decided(a) {
				return a
			}
		}
		switch {
		case !waited: // it keeps its slot, if any: the next head would get no connection either
			if a = k.ask(ctx); k.decided(a) {
				return a
			}
		case slot == waitShort:
			q.rotate(w)
		default:
			notify(w.wake)
		}
	}
	return answer{err: gaveUp(ctx, context.Canceled, k.c.outage(answer{}))}
}

// decided records the strays of a request, and reports whether its answer ends the wait.
func (k *lockRequest) decided(a answer) bool {
	k.astray(a.strays...)
	return a.value != nil || a.err != nil
}

// sleep blocks until w is woken, or for about pause if it polls. It returns false when ctx is done.
//
// A waiter with a stray polls even if it isn't the head. The stray may acquire the lock, and a session would keep it from the head forever.
func (k *lockRequest) sleep(ctx context.Context, w *waiter, pause time.Duration) bool {
	var poll <-chan time.Time
	if head, _, polling := k.c.queues.state(w); head || len(k.strays) > 0 {
		pause = max(pause, time.Duration(polling)*pollGap)
		poll = time.After(pause*3/4 + rand.N(pause/2))
	}
	select {
	case <-w.wake:
	case <-poll:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// askAndWait is like ask, but the request waits in the cluster's queue until ctx is done, for at most most. If there is no connection for
// that, waited is false and the answer is null.
func (k *lockRequest) askAndWait(ctx context.Context, most time.Duration) (a answer, waited bool) {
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

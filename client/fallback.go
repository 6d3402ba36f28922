package client

import (
	"cmp"
	"container/list"
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// fallback has the waiters that can't wait asynchronously. Up to waitsMax of them block a connection each, and the others poll.
//
// A poll never gets a lock that other clients queue for, and standbys may block forever. So the last slots rotate while a name has none:
//
//   - The very last is for first turns, so that a new waiter needn't wait for all standbys.
//   - The others go to the oldest poller. Each turn that a waiter has used up makes its next one longer, until it outlasts any queue. A
//     poller waits for at most cutTurns times its own turn, since those of standbys grow without end.
type fallback struct {
	logged sync.Once

	mu sync.Mutex
	// blocking lists the waiters that block a connection, ordered by slot.
	blocking []*waiter
	// polling holds a *waiter for each waiter that polls, oldest first.
	polling list.List
}

// turn is the state of a waiter in the fallback, whose mutex guards it.
type turn struct {
	// polls is the waiter's element in fallback.polling; it is nil unless the waiter polls.
	polls *list.Element
	// since is when the waiter was admitted, or was last asked to give way.
	since time.Duration
	// heir is the waiter that has asked this one to give way, or nil.
	heir     *waiter
	slot     int
	length   time.Duration
	admitted chan struct{}
}

// warn logs the first reason for the fallback.
func (f *fallback) warn(log *slog.Logger, reason string) {
	f.logged.Do(func() {
		cmp.Or(log, slog.Default()).Warn("redfence: lock waits fall back to blocking and polling", "reason", reason)
	})
}

// enter adds w unless it is there. It reports whether w may block, and the number of waiters.
func (f *fallback) enter(w *waiter) (mayBlock bool, waiters int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if w.heir != nil && w.heir.polls != nil {
		f.remove(w)
	}
	switch {
	case slices.Contains(f.blocking, w):
	case f.admits()(w):
		f.admit(w)
	case w.polls == nil:
		w.polls = f.polling.PushBack(w)
	}
	return w.polls == nil, len(f.blocking) + f.polling.Len()
}

// admits returns the test for a further blocking wait. Only extraWaitsMax go to names that have one already.
func (f *fallback) admits() func(*waiter) bool {
	names := map[string]bool{}
	for _, w := range f.blocking {
		names[w.name] = true
	}
	return func(w *waiter) bool {
		return len(f.blocking) < waitsMax && (!names[w.name] || len(f.blocking)-len(names) < extraWaitsMax)
	}
}

func (f *fallback) admit(w *waiter) {
	f.remove(w)
	for w.slot = 0; w.slot < len(f.blocking) && f.blocking[w.slot].slot == w.slot; {
		w.slot++
	}
	f.blocking, w.since = slices.Insert(f.blocking, w.slot, w), w.c.now()
}

// claim returns the waiter that must give way for w, or nil. The caller cancels its wait.
func (f *fallback) claim(w *waiter) *waiter {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.blocking) < waitsMax || slices.ContainsFunc(f.blocking, func(other *waiter) bool { return other.name == w.name }) {
		return nil
	}
	for _, other := range slices.Backward(f.blocking[waitsMax-sharedWaitsMax:]) {
		used := w.c.now() - other.since
		over := used >= other.length || used/cutTurns >= w.length
		if other.slot == waitsMax-1 {
			over = w.length == firstTurn && used >= firstTurn
		}
		if over {
			other.heir, other.since, other.length = w, w.c.now(), max(other.length, turnGrowth*min(used, other.length))
			return other
		}
	}
	return nil
}

func (f *fallback) leave(w *waiter) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.remove(w)
}

// remove passes the slot of w, if it has one, to the oldest poller that may block. The last slot goes to the heir.
func (f *fallback) remove(w *waiter) {
	if w.polls != nil {
		f.polling.Remove(w.polls)
	}
	i, heir := slices.Index(f.blocking, w), w.heir
	if w.polls, w.heir = nil, nil; i < 0 {
		return
	}
	f.blocking = slices.Delete(f.blocking, i, i+1)
	e, admits := f.polling.Front(), f.admits()
	if w.slot == waitsMax-1 && heir != nil && heir.polls != nil && admits(heir) {
		e = heir.polls
	}
	for ; e != nil; e = e.Next() {
		if next := e.Value.(*waiter); admits(next) {
			f.admit(next)
			notify(next.admitted)
			return
		}
	}
}

// blockOrPoll blocks a connection or, if it gets none within about pause, tries once.
func (w *waiter) blockOrPoll(ctx context.Context, pause time.Duration) answer {
	f := &w.c.fallback
	mayBlock, waiters := f.enter(w)
	w.c.queues.settle(w, nil)
	if w.place != nil && w.place.refusal != "" {
		f.warn(w.c.opt.Logger, w.place.refusal)
	}
	switch {
	case w.place != nil && w.place.full:
	case mayBlock:
		if a, waited := w.askAndWait(ctx); w.decided(a) || waited {
			return a
		}
	default:
		if other := f.claim(w); other != nil {
			other.cancelBlocked()
		}
	}
	pause = max(pause, time.Duration(waiters)*pollGap)
	select {
	case <-w.admitted:
		return answer{}
	case <-time.After(pause*3/4 + rand.N(pause/2)):
	case <-w.queue.released:
	case <-w.ownerHolds:
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		return answer{err: gaveUp(ctx, context.Canceled, w.c.outage(answer{}))}
	}
	return w.ask(ctx)
}

// cancelBlocked makes the blocking waits of the request's owner return null.
func (k *lockRequest) cancelBlocked() {
	k.c.background(func(ctx context.Context) {
		k.c.ask(ctx, k.terms.attemptTimeout(), command("LOCK.CANCEL", slices.Min(k.names), k.owner))
	})
}

// askAndWait is like ask, but the request blocks a connection until ctx is done, for at most waitMax. If there is no connection for
// that, waited is false and the answer is null.
func (w *waiter) askAndWait(ctx context.Context) (a answer, waited bool) {
	most := waitMax
	if w.blocked = true; w.mayBlockItself() {
		most = strayMax
	}
	a = w.c.retry(ctx, waitMax, func() answer {
		return w.c.attempt(ctx, waitMax, func(ctx context.Context, n *node) (any, error) {
			most = max(min(most, timeLeft(ctx), w.patience()), time.Millisecond)
			v, err := n.wait(ctx, most, command(w.args(most)...))
			if waited = !isFull(err); !waited {
				return nil, nil
			}
			return v, err
		})
	})
	return a, waited
}

package client

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"
)

// abandon cleans up after a caller that has given up. Its last request may have been
// granted, may have a reservation, or may still wait in the queue.
func (k *lockRequest) abandon() {
	var cleanUps []<-chan struct{}
	if k.queued {
		release := k.release() // cleanUp changes the fields that it reads
		cleanUps = append(cleanUps, k.c.background(func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, tryMax) // a reservation has expired by then
			defer cancel()
			if !k.place.leftUnserved(probeEvery) {
				k.c.ask(ctx, k.terms.attemptTimeout(), release)
			}
		}))
	}
	if len(k.strays) > 0 || k.last.late != nil {
		cleanUps = append(cleanUps, k.cleanUp())
	}
	if k.waiter != nil {
		go func() {
			awaitAll(k.c.life, probeEvery, cleanUps)
			k.c.queues.forget(k.waiter)
		}()
	}
}

// cleanUp releases the lock in the background, and repeats that while a request without a
// reply is likely to be executed. This only frees the lock sooner: a request that is
// later still gets a lease that expires, or is released by its session.
func (k *lockRequest) cleanUp() (done <-chan struct{}) {
	return k.c.background(func(ctx context.Context) {
		began, pause := k.c.now(), lateFirst
		for k.open(pause) {
			if released := k.c.ask(ctx, k.terms.attemptTimeout(), k.release()); released.err != nil || len(k.strays) > 0 {
				k.orphan()
			}
			for k.silent(ctx) {
				rest(k.c.life, strayEvery)
				began = k.c.now()
			}
			over := k.last.late == nil && (len(k.strays) == 0 || k.c.now()-began >= min(strayMax, k.terms.ttl))
			if over || ctx.Err() != nil || k.c.life.Err() != nil {
				return
			}
			pause = strayEvery
			if k.last.late == nil {
				rest(k.c.life, pause)
			}
		}
	})
}

// orphan leaves the request to its session, if it has one. The session would otherwise keep the lock alive for good, whereas a lease
// of its own expires.
func (k *lockRequest) orphan() {
	if s := k.terms.session; s != nil {
		s.adopt(orphan{k.c, k.names[0], k.owner, k.hold})
	}
}

// open reports whether the request may hold the lock now or later. It waits up to pause
// for the reply that the caller didn't wait for, which usually comes at once.
func (k *lockRequest) open(pause time.Duration) bool {
	if k.last.late == nil {
		return true
	}
	bound := time.NewTimer(pause)
	defer bound.Stop()
	select {
	case r := <-k.last.late:
		k.last.late = nil
		if fateOf(r.err) == unknown {
			k.astray(k.last.from)
		}
		if r.value == waiting && k.place.leftUnserved(pause) {
			r.value = nil
		}
		return r.value != nil || len(k.strays) > 0
	case <-bound.C:
	case <-k.c.life.Done():
	}
	return true
}

// silent reports whether a node with a stray request is unresponsive. When that node
// resumes or rejoins the cluster, it executes the requests that it has read, however old.
func (k *lockRequest) silent(ctx context.Context) bool {
	for _, n := range k.strays {
		err := n.ask(k.c.life, tryMax)
		if fateOf(err) != answered && !errors.Is(err, syscall.ECONNREFUSED) {
			return ctx.Err() == nil && k.c.life.Err() == nil
		}
	}
	return false
}

// astray records nodes on which the outcome of the request is unknown.
func (k *lockRequest) astray(nodes ...*node) {
	for _, n := range nodes {
		if !slices.Contains(k.strays, n) {
			k.strays = append(k.strays, n)
		}
	}
}

// try is ask for a request that doesn't wait, or no longer. The cluster may still have waits that callers of this client have given up,
// and reserve a free lock for those. So it repeats a refused request after their clean-up.
func (k *lockRequest) try(ctx context.Context) answer {
	var abandoned []<-chan struct{}
	if k.waiter == nil {
		abandoned = k.c.queues.abandoned(k.names)
	}
	a := k.ask(ctx)
	if k.decided(a) {
		return a
	}
	k.place.leftUnserved(lateFirst)
	if len(abandoned) > 0 && awaitAll(ctx, timeLeft(ctx)-2*(k.c.now()-a.sent), abandoned) {
		return k.ask(ctx)
	}
	return a
}

// awaitAll reports whether all channels are closed within d, and before ctx is done.
func awaitAll(ctx context.Context, d time.Duration, channels []<-chan struct{}) bool {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	for _, closed := range channels {
		select {
		case <-closed:
		case <-ctx.Done():
			return false
		}
	}
	return ctx.Err() == nil
}

package client

import (
	"context"
	"errors"
	"time"
)

// A Once runs a scheduled job on only one of several machines that start it at about the
// same time, as with cron.
type Once struct{ lock }

// Once returns the job with the given name.
//
// Set [WithAtLeast] to more than the clock skew between the machines plus the delay with
// which they may start the job, and to less than the interval between runs. Set
// [WithAtMost] to limit a job that hangs.
func (c *Client) Once(name string, options ...Option) *Once {
	o := &Once{lock{c: c, names: []string{name}, terms: newTerms(options)}}
	// The lease itself reaches as far, so that it also holds when the process dies.
	if t := &o.terms; t.session == nil && t.atLeast > 0 {
		if t.ttl == 0 {
			t.ttl = DefaultTTL
		}
		t.ttl = max(t.ttl, t.atLeast)
	}
	return o
}

// Do calls f unless the job is running, or was started within the time set by
// [WithAtLeast], and reports whether it did. The context passed to f is canceled when the
// lock is lost, ctx is done, or the limit set by [WithAtMost] passes.
//
// The error joins that of f with any error from the lock. [ErrLost] means that f may have
// overlapped with another run.
func (o *Once) Do(ctx context.Context, f func(ctx context.Context, g *Grant) error) (ran bool, err error) {
	g, err := o.acquire(ctx, false)
	if errors.Is(err, ErrHeld) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	g.endWith(ctx)
	began := o.c.now()
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeMax)
		defer cancel()
		err = errors.Join(err, g.UnlockAfter(ctx, o.terms.atLeast-(o.c.now()-began)))
	}()
	return true, f(g.Context(), g)
}

// UnlockAfter cancels the Grant's context now and has the cluster release the lock after
// d. No client can acquire the lock until then. If the cluster is unreachable, the lock
// expires with its current lease.
//
// UnlockAfter returns the same errors as [Grant.Unlock]. It is equivalent to Unlock if d
// is less than a millisecond, or if the lock uses [WithSession] or [WithOwner].
func (g *Grant) UnlockAfter(ctx context.Context, d time.Duration) error {
	if d < time.Millisecond || g.request.terms.session != nil || g.request.hold != "" {
		return g.Unlock(ctx)
	}
	err := ErrReleased
	g.once.Do(func() { err = g.request.unlockAfter(ctx, g.lease, d) })
	return err
}

// unlockAfter ends the lease for its holder, and sets its end for the cluster.
func (k *lockRequest) unlockAfter(ctx context.Context, l *lease, d time.Duration) error {
	ctx, cancel := l.finish(ctx)
	defer cancel()
	if !k.c.enter() {
		return ErrClosed
	}
	defer k.c.exit()
	a := k.c.ask(ctx, k.terms.attemptTimeout(), k.extension(d))
	switch {
	case a.err != nil:
		return a.err
	case a.value != int64(1), l.lost():
		return ErrLost
	}
	return nil
}

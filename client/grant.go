package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// A Grant is a held lock. Its lease is renewed in the background until it is unlocked or
// lost, its [Client] or [Session] is closed, or the limit set by [WithAtMost] passes. A
// Grant that is dropped without [Grant.Unlock] stays held for as long as the process
// runs.
//
// A Grant is safe for concurrent use by multiple goroutines.
type Grant struct {
	lease   *lease
	request *lockRequest
	tokens  []int64
	ctx     *leaseContext
	once    sync.Once
}

func newGrant(k *lockRequest, l *lease, tokens []int64) *Grant {
	return &Grant{lease: l, request: k, tokens: tokens, ctx: &leaseContext{Context: l.inner, lease: l}}
}

// endWith makes the Grant's context end with the caller's as well. Renewal continues,
// because a function that is told to stop needs the lock until it returns.
func (g *Grant) endWith(caller context.Context) {
	inner, end := context.WithCancelCause(g.lease.inner)
	g.ctx = &leaseContext{inner, g.lease, caller, end}
	stop := context.AfterFunc(caller, func() { end(context.Cause(caller)) })
	context.AfterFunc(g.lease.inner, func() { stop() })
}

// Context returns a context that is canceled when the Grant is unlocked or lost, and
// before its lease can expire in the cluster. [context.Cause] reports why: [ErrReleased],
// [ErrLost], [ErrExpired], [ErrTooLong] or [ErrClosed].
//
// Its Err and Done methods read the clock, so the first call after a pause of the process
// already reports an expired lease. Contexts derived from it are canceled a moment later.
func (g *Grant) Context() context.Context { return g.ctx }

// Token returns the fencing token, which is higher than that of every earlier grant of
// any lock. For a [MultiLock] it returns the highest of the tokens. Pass it with every
// access to the protected resource, beginning with the first read.
func (g *Grant) Token() int64 { return slices.Max(g.tokens) }

// Tokens returns the fencing token of each lock, in the order of [Grant.Names].
func (g *Grant) Tokens() []int64 { return append([]int64(nil), g.tokens...) }

// Names returns the names of the locks: one, or those of a [MultiLock] in their order.
func (g *Grant) Names() []string { return append([]string(nil), g.request.names...) }

// Owner returns the string that identifies the holder to the cluster. It is random unless
// [WithOwner] was used.
func (g *Grant) Owner() string { return g.request.owner }

// Left returns how long the Grant stays valid without another renewal. It returns 0 once
// the Grant's context is done.
func (g *Grant) Left() time.Duration {
	if !g.lease.check() {
		return 0
	}
	return max(0, g.lease.left())
}

// State returns the current state of the lease. It doesn't contact the cluster.
func (g *Grant) State() State { return g.lease.now() }

// Grace returns how long the cluster is certain to keep the lock after the Grant's
// context was canceled with [ErrExpired] or [ErrTooLong]. Work that needs a moment to
// stop can use this time.
//
// The result is at most the margin (see [WithMargin]). It is 0 if another client may
// already hold the lock, as after Unlock, and for a lock in a [Session].
func (g *Grant) Grace() time.Duration {
	margin := g.lease.terms.margin
	if g.lease.check() {
		return margin
	}
	if g.lease.over != nil || errors.Is(context.Cause(g.lease.inner), ErrReleased) || g.lease.lost() {
		return 0
	}
	return min(max(0, g.lease.grace()), margin)
}

// Extend renews the lease now. For a lock in a [Session] it renews the session. It
// returns [ErrLost] if the lock is no longer held, and the cause of the Grant's context
// if that is done. After an error that this package doesn't define, the lease may or may
// not have been renewed.
func (g *Grant) Extend(ctx context.Context) error { return g.lease.extend(ctx) }

// Confirm asks the cluster whether the Grant still holds the lock, without renewing it.
// It detects a loss, such as by LOCK.BREAK, before the next renewal would, and then
// cancels the Grant's context and returns [ErrLost].
//
// If the Grant's context is already done, Confirm returns its cause, regardless of which
// client holds the lock.
func (g *Grant) Confirm(ctx context.Context) error {
	for i, name := range g.request.names {
		if !g.lease.check() {
			break
		}
		v, err := g.request.c.do(ctx, limited, "LOCK.CHECK", name, g.tokens[i])
		if err != nil {
			return err
		}
		if v != int64(1) {
			g.lease.end(ErrLost)
		}
	}
	if !g.lease.check() {
		return context.Cause(g.lease.inner)
	}
	return nil
}

// Unlock cancels the Grant's context and releases the lock. If ctx is done or the lease
// expires before the cluster replies, Unlock returns an error and the release continues
// in the background.
//
// Unlock returns [ErrLost] if the lock was no longer held, in which case the work may
// have overlapped with another holder's. Calls after the first return [ErrReleased].
func (g *Grant) Unlock(ctx context.Context) error {
	err := ErrReleased
	g.once.Do(func() { err = g.request.unlock(ctx, g.lease) })
	return err
}

// Do calls f with the Grant's context, and unlocks the Grant when f returns or panics,
// unless f has already done so. It returns the errors of f and of [Grant.Unlock], joined.
// [ErrLost] means that f may have overlapped with another holder.
func (g *Grant) Do(f func(ctx context.Context) error) (err error) {
	defer func() {
		// The parent may have ended; the release has a bound of its own.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(g.ctx), closeMax)
		defer cancel()
		if unlocked := g.Unlock(ctx); !errors.Is(unlocked, ErrReleased) {
			err = errors.Join(err, unlocked)
		}
	}()
	return f(g.ctx)
}

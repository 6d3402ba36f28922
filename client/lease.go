package client

import (
	"context"
	"errors"
	"sync"
	"time"
)

// State describes the health of a lease, as far as its holder knows.
type State int

const (
	// Safe means that the lease was renewed recently.
	Safe State = iota
	// Jeopardy means that half of the TTL has passed without a renewal. The lock is still
	// held, but long operations should not be started.
	Jeopardy
	// Lost means that the lease has ended or may end at any moment. Work must stop.
	Lost
)

// String returns "safe", "in jeopardy" or "lost".
func (s State) String() string { return [...]string{"safe", "in jeopardy", "lost"}[s] }

// lease is the holder's view of a lease. It never ends later than the cluster's.
type lease struct {
	c     *Client
	terms terms
	// renew renews the lease. It returns 1, or 0 if there is nothing to renew.
	renew call

	// inner ends with the lease; its cause says why.
	inner context.Context
	stop  context.CancelCauseFunc
	// over is the session's lease, with which this one is renewed and ends. It is nil for a lease that is not in a session.
	over *lease
	most time.Duration
	// kept is closed when the background renewal has stopped.
	kept chan struct{}

	mu sync.Mutex
	// sent is when the last successful renewal was sent or, before the first one, the request that was granted.
	sent  time.Duration
	state State
	// untold queues the state changes that have not been passed to onState yet.
	untold  []State
	telling bool
}

// newLease starts a lease that was granted to a request sent at the given time.
func (c *Client) newLease(parent context.Context, t terms, sent time.Duration, renew call) *lease {
	l := &lease{c: c, terms: t, renew: renew, sent: sent, kept: make(chan struct{}), most: -1}
	if t.session != nil {
		l.over = t.session.lease
	}
	if t.atMost > 0 {
		l.most = c.now() + t.atMost
	}
	l.inner, l.stop = context.WithCancelCause(parent)
	l.follow(c.life)
	if l.over != nil {
		l.follow(l.over.inner)
	}
	go l.keep()
	return l
}

// follow ends the lease when ctx is done. The registration is removed when the lease
// ends.
func (l *lease) follow(ctx context.Context) {
	stop := context.AfterFunc(ctx, func() { l.end(context.Cause(ctx)) })
	context.AfterFunc(l.inner, func() { stop() })
}

// runsOut returns the earliest time at which the cluster may expire the lease. The caller
// holds mu.
func (l *lease) runsOut() time.Duration {
	return l.sent + l.terms.ttl - l.terms.ttl*clockRate/1000
}

// until returns the time by which the holder must have stopped. The caller holds mu.
func (l *lease) until() time.Duration {
	end := l.runsOut() - l.terms.margin
	if l.most >= 0 {
		end = min(end, l.most)
	}
	return end
}

// grace returns the remaining time of the lease, including the margin.
func (l *lease) grace() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.runsOut() - l.c.now()
}

// left returns how long the lease is certain to last, or at most 0 if it has ended.
func (l *lease) left() time.Duration {
	if l.inner.Err() != nil {
		return 0
	}
	if l.over != nil {
		return l.atMost(l.over.left())
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.until() - l.c.now()
}

// atMost limits d to the time that WithAtMost leaves.
func (l *lease) atMost(d time.Duration) time.Duration {
	if l.most >= 0 {
		d = min(d, l.most-l.c.now())
	}
	return d
}

// check ends the lease if its time has passed, and reports whether it still lasts. Every
// use of the context calls it, so a process that was paused sees the end first.
func (l *lease) check() bool {
	if l.over != nil {
		l.over.check()
	}
	if l.inner.Err() == nil && l.left() > 0 {
		return true
	}
	switch {
	case l.over != nil && l.over.inner.Err() != nil:
		l.end(context.Cause(l.over.inner))
	case l.most >= 0 && l.c.now() >= l.most:
		l.end(ErrTooLong)
	default:
		l.end(ErrExpired)
	}
	return false
}

// end ends the lease for its holder. The first cause counts.
func (l *lease) end(cause error) {
	l.stop(cause)
	l.become(Lost)
}

// lost reports whether the lease has ended because the cluster no longer had the lock.
func (l *lease) lost() bool {
	cause := context.Cause(l.inner)
	return errors.Is(cause, ErrLost) && !errors.Is(cause, ErrExpired)
}

// finish ends the lease for a release, and returns the context for that release: ctx,
// limited to the rest of the lease, because an exiting program waits for it. If ctx is
// the lease's own context, which finish has just canceled, the cancellation is ignored.
func (l *lease) finish(ctx context.Context) (context.Context, context.CancelFunc) {
	l.check()
	l.end(ErrReleased)
	<-l.kept
	if errors.Is(context.Cause(ctx), ErrReleased) {
		ctx = context.WithoutCancel(ctx)
	}
	lasts := l
	if l.over != nil {
		lasts = l.over
	}
	return context.WithTimeoutCause(ctx, max(lasts.grace(), closeMax), ErrExpired)
}

func (l *lease) become(s State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.state == s || l.state == Lost {
		return
	}
	l.state = s
	if s == Lost && errors.Is(context.Cause(l.inner), ErrReleased) || l.terms.onState == nil {
		return
	}
	l.untold = append(l.untold, s)
	if !l.telling {
		l.telling = true
		go l.tell()
	}
}

// tell calls onState for each pending change.
func (l *lease) tell() {
	for {
		l.mu.Lock()
		if len(l.untold) == 0 {
			l.telling = false
			l.mu.Unlock()
			return
		}
		s := l.untold[0]
		l.untold = l.untold[1:]
		l.mu.Unlock()
		l.terms.onState(s)
	}
}

func (l *lease) now() State {
	l.check()
	if l.over != nil && l.inner.Err() == nil {
		return l.over.now()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state
}

// keep renews the lease until it ends, and ends it when its time has passed.
func (l *lease) keep() {
	defer close(l.kept)
	var renewed chan answer // of the renewal that is on its way
	retry := time.Duration(0)
	for l.check() {
		pause := time.NewTimer(l.nextLook(renewed != nil, retry))
		select {
		case <-l.inner.Done():
		case a := <-renewed:
			renewed = nil
			if l.took(a) != nil {
				// The server refused: asking at once would change nothing.
				retry = l.c.now() + l.terms.attemptTimeout()
			}
		case <-pause.C:
		}
		pause.Stop()
		if l.over != nil || l.inner.Err() != nil {
			continue
		}
		if renewed == nil && !l.terms.noRenewal && l.due(renewPart) && l.c.now() >= retry {
			renewed = make(chan answer, 1)
			go func() { renewed <- l.c.askAs(l.inner, urgent, l.terms.attemptTimeout(), l.renew) }()
		}
		if l.due(jeopardyPart) {
			l.become(Jeopardy)
		}
	}
}

// due reports whether 1/parts of the TTL has passed since the last renewal.
func (l *lease) due(parts time.Duration) bool { return l.dueIn(parts) <= 0 }

func (l *lease) dueIn(parts time.Duration) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sent + l.terms.ttl/parts - l.c.now()
}

// nextLook returns how long keep can sleep.
func (l *lease) nextLook(renewing bool, retry time.Duration) time.Duration {
	d := l.left()
	if l.over != nil {
		return max(d, 0)
	}
	if !renewing && !l.terms.noRenewal {
		d = min(d, max(l.dueIn(renewPart), retry-l.c.now()))
	}
	if in := l.dueIn(jeopardyPart); in > 0 {
		d = min(d, in)
	}
	return max(d, 0)
}

// took applies the result of a renewal.
func (l *lease) took(a answer) error {
	switch {
	case a.err != nil:
		return a.err
	case a.value != int64(1):
		l.end(ErrLost)
		return ErrLost
	}
	if !l.check() {
		// The answer came too late: whoever works under this lease may have seen its end.
		return context.Cause(l.inner)
	}
	l.mu.Lock()
	l.sent = max(l.sent, a.sent)
	l.mu.Unlock()
	if !l.due(jeopardyPart) {
		l.become(Safe)
	}
	return nil
}

// extend renews the lease now.
func (l *lease) extend(ctx context.Context) error {
	if !l.check() {
		return context.Cause(l.inner)
	}
	if l.over != nil {
		if err := l.over.extend(ctx); err != nil {
			return err
		}
		if !l.check() {
			return context.Cause(l.inner)
		}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(l.inner, func() { cancel(context.Cause(l.inner)) })()
	err := l.took(l.c.askAs(ctx, urgent, l.terms.attemptTimeout(), l.renew))
	if err != nil && l.inner.Err() != nil { // the lease has ended meanwhile
		return context.Cause(l.inner)
	}
	return err
}

// leaseContext reads the clock on every call. With only a timer, a process that was
// paused would continue for a moment before the timer fires.
type leaseContext struct {
	context.Context
	lease *lease

	// caller is the caller's context, whose end also ends this one. It is nil if the grant outlives its caller.
	caller context.Context
	end    context.CancelCauseFunc
}

// look ends the context if the lease or the caller's context has ended.
func (c *leaseContext) look() {
	c.lease.check()
	if c.caller != nil && c.caller.Err() != nil {
		c.end(context.Cause(c.caller))
	}
}

// Deadline returns the caller's deadline. That of the lease moves with each renewal.
func (c *leaseContext) Deadline() (time.Time, bool) {
	if c.caller != nil {
		return c.caller.Deadline()
	}
	return c.Context.Deadline()
}

// Err is nil while the lease runs and the caller's context lasts.
func (c *leaseContext) Err() error {
	c.look()
	err := c.Context.Err()
	if err != nil && c.caller != nil && c.caller.Err() != nil && context.Cause(c.Context) == context.Cause(c.caller) {
		return c.caller.Err() // may be DeadlineExceeded
	}
	return err
}

// Done is closed when either has ended.
func (c *leaseContext) Done() <-chan struct{} {
	c.look()
	return c.Context.Done()
}

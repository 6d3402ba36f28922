package client

import (
	"context"
	"errors"
	"sync"
)

// A Session is one lease for up to 10,000 locks, renewed by a single command. Locks join
// it through [WithSession]. When the session ends, all of its locks end at once.
//
// Each renewal also verifies the session's locks. If one was lost, its Grant's context is
// canceled with [ErrLost], and the session and its other locks continue.
//
// If the reply to a lock request is lost, the request may still be executed after the
// lock was released. The session remembers such requests, and releases their locks within
// two renewals. It ends with ErrLost if there are more than 100,000 of them.
//
// A Session is safe for concurrent use by multiple goroutines.
type Session struct {
	c     *Client
	id    int64
	lease *lease
	ctx   *leaseContext
	once  sync.Once
	// releaseDue triggers releaseOrphans.
	releaseDue chan struct{}
	// locks is a pointer so that Session stays comparable.
	locks *sessionLocks
}

// OpenSession opens a session, which outlives ctx. The options [WithTTL], [WithMargin],
// [WithState], [WithAtMost] and [WithoutRenewal] apply to its lease, and [WithNote] sets
// its name.
//
// If a reply is lost, OpenSession retries and may leave an empty session behind, which
// expires.
func (c *Client) OpenSession(ctx context.Context, options ...Option) (*Session, error) {
	t := newTerms(options)
	t.session = nil
	if err := t.validate(); err != nil {
		return nil, err
	}
	args := []any{"SESSION.OPEN", millis(t.ttl)}
	if t.note != "" {
		args = append(args, "NAME", t.note)
	}
	bound, cancel := c.untilClosed(ctx)
	defer cancel()
	a := c.ask(bound, t.attemptTimeout(), command(args...))
	if a.err != nil {
		return nil, a.err
	}
	id, ok := a.value.(int64)
	if !ok {
		return nil, errReply
	}
	s := &Session{
		c: c, id: id, locks: &sessionLocks{members: map[*lease]int64{}, orphans: map[orphan]bool{}},
		releaseDue: make(chan struct{}, 1),
	}
	s.lease = c.newLease(context.WithoutCancel(ctx), t, a.sent, s.keepAlive)
	s.ctx = &leaseContext{Context: s.lease.inner, lease: s.lease}
	go s.releaseWhenDue()
	return s, nil
}

// ID returns the session's id, as shown by SESSION.LIST.
func (s *Session) ID() int64 { return s.id }

// Context returns a context that is canceled when the session ends, and before its lease
// can expire in the cluster. The loss of a single lock doesn't cancel it, so work under a
// lock should use [Grant.Context].
func (s *Session) Context() context.Context { return s.ctx }

// State returns the current state of the session's lease. It doesn't contact the cluster.
func (s *Session) State() State { return s.lease.now() }

// Extend renews the session now. It returns the same errors as [Grant.Extend], and
// [ErrClosed] after Close.
func (s *Session) Extend(ctx context.Context) error { return sessionError(s.lease.extend(ctx)) }

// sessionError returns ErrClosed for the cause of a lease that Close has ended, and
// otherwise err.
func sessionError(err error) error {
	if errors.Is(err, ErrReleased) {
		return ErrClosed
	}
	return err
}

// Close cancels the contexts of the session and its Grants, then releases all of its
// locks at once. If ctx is done before the cluster replies, Close returns an error and
// continues in the background.
//
// Close returns [ErrLost] if the session had already ended in the cluster. Calls after
// the first return [ErrClosed].
func (s *Session) Close(ctx context.Context) error {
	err := ErrClosed
	s.once.Do(func() {
		ctx, cancel := s.lease.finish(ctx)
		defer cancel()
		if !s.c.enter() {
			return
		}
		defer s.c.exit()
		shut := command("SESSION.CLOSE", s.id)
		a := s.c.ask(ctx, s.lease.terms.attemptTimeout(), shut)
		switch {
		case a.err != nil:
			s.c.background(func(ctx context.Context) { s.c.ask(ctx, s.lease.terms.attemptTimeout(), shut) })
			err = a.err
		case a.value != int64(1) && len(a.strays) == 0:
			err = ErrLost
		default:
			err = nil
		}
	})
	return err
}

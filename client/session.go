package client

import (
	"context"
	"errors"
	"sync"
)

// Session is one lease over many locks, renewed by one command. When it ends, all
// its locks end at once.
type Session struct {
	c     *Client
	id    int64
	lease *lease
	ctx   *leaseContext
	once  sync.Once
	// checkDue and releaseDue start checkMembers and releaseOrphans.
	checkDue, releaseDue chan struct{}

	mu        sync.Mutex
	members   map[*lease]member
	orphans   map[orphan]bool
	unclaimed map[int64]bool // tokens in the last keep-alive's reply that belonged to no member
}

// OpenSession opens one. WithTTL, WithMargin, WithState, WithAtMost, WithNote (its
// name) and WithoutRenewal are for it. A session of which the first reply was lost
// has no locks, and runs out.
func (c *Client) OpenSession(ctx context.Context, options ...Option) (*Session, error) {
	t := newTerms(options)
	t.session = nil
	if err := t.settle(); err != nil {
		return nil, err
	}
	args := []any{"SESSION.OPEN", millis(t.ttl)}
	if t.note != "" {
		args = append(args, "NAME", t.note)
	}
	bound, cancel := c.untilClosed(ctx)
	defer cancel()
	a := c.ask(bound, t.try(), command(args...))
	if a.err != nil {
		return nil, a.err
	}
	id, ok := a.value.(int64)
	if !ok {
		return nil, errReply
	}
	s := &Session{
		c: c, id: id, members: map[*lease]member{}, orphans: map[orphan]bool{},
		checkDue: make(chan struct{}, 1), releaseDue: make(chan struct{}, 1),
	}
	s.lease = c.newLease(context.WithoutCancel(ctx), t, a.sent, s.keepAlive)
	s.ctx = &leaseContext{Context: s.lease.inner, lease: s.lease}
	go s.whenDue(s.checkDue, s.checkMembers)
	go s.whenDue(s.releaseDue, s.releaseOrphans)
	return s, nil
}

// ID is how SESSION.LIST shows it.
func (s *Session) ID() int64 { return s.id }

// Context ends before the cluster can give away a lock of the session.
func (s *Session) Context() context.Context { return s.ctx }

// State is how its lease stands.
func (s *Session) State() State { return s.lease.now() }

// Extend renews the session now; its errors are those of Grant.Extend.
func (s *Session) Extend(ctx context.Context) error { return sessionError(s.lease.extend(ctx)) }

// sessionError is err, or ErrClosed for what a lease says that Close has ended.
func sessionError(err error) error {
	if errors.Is(err, ErrReleased) {
		return ErrClosed
	}
	return err
}

// Close ends the session: its locks are released all at once, and their Contexts
// end first. ErrLost says that it had ended before. When ctx ends before the
// cluster has answered, closing goes on in the background.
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
		a := s.c.ask(ctx, s.lease.terms.try(), shut)
		switch {
		case a.err != nil:
			s.c.background(func(ctx context.Context) { s.c.ask(ctx, s.lease.terms.try(), shut) })
			err = a.err
		case a.value != int64(1) && len(a.strays) == 0:
			err = ErrLost
		default:
			err = nil
		}
	})
	return err
}

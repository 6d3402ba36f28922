package client

import (
	"context"
	"errors"
)

// lock holds the names and options that all kinds of lock share. It is immutable: each
// acquisition is a separate lock request.
type lock struct {
	c       *Client
	names   []string
	terms   terms
	shared  bool
	all     bool
	counted bool
	permits int
	barrier bool
	// together is the number of a barrier's participants.
	together int
}

func (l *lock) newRequest() (*lockRequest, error) {
	if err := checkNames(l.names...); err != nil {
		return nil, err
	}
	var err error
	switch {
	case l.counted && l.permits < 1:
		err = errors.New("client: a semaphore has at least one permit")
	case l.all:
		err = l.terms.checkGroup("MultiLock")
	case l.barrier:
		err = l.checkBarrier()
	}
	if err != nil {
		return nil, err
	}
	k := l.c.newLockRequest(l.terms, l.names...)
	k.shared, k.permits, k.all, k.together = l.shared, l.permits, l.all, l.together
	return k, nil
}

// acquire acquires the lock. The Grant outlives ctx and keeps its values.
func (l *lock) acquire(ctx context.Context, wait bool) (*Grant, error) {
	k, err := l.newRequest()
	if err != nil {
		return nil, err
	}
	return k.acquire(ctx, wait)
}

func (l *lock) do(ctx context.Context, f func(ctx context.Context, g *Grant) error) error {
	g, err := l.acquire(ctx, true)
	if err != nil {
		return err
	}
	g.endWith(ctx)
	return g.Do(func(ctx context.Context) error { return f(ctx, g) })
}

package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"
)

// A keep-alive renews whatever locks the cluster has in a session, and these can differ from the Grants of the client in two ways:
//
//   - A Grant has no lock, because the lock was broken, deleted or flushed. The Grant must end.
//   - A lock has no Grant, because a request was executed after its release, or the release failed. The lock must be released.
//
// SESSION.KEEPALIVE TOKENS shows both.

// sessionLocks is the client's record of the locks in a session.
type sessionLocks struct {
	mu sync.Mutex
	// members holds the token of each Grant.
	members map[*lease]int64
	orphans map[orphan]bool
	// unclaimed holds the tokens in the last keep-alive's reply that belonged to no member.
	unclaimed map[int64]bool
}

// orphan is a lock request that its caller is done with, but that may hold the lock now or at any later time. Its owner or its hold is
// unique, so releasing it is always safe. Releasing a lock by its unknown token would not be: another process may use the session.
type orphan struct {
	c                 *Client
	name, owner, hold string
}

var errOrphans = fmt.Errorf("%w: the session has more than %d requests with an unknown outcome", ErrLost, orphansMax)

// join makes the keep-alives verify a Grant until its lease ends.
func (s *Session) join(k *lockRequest, l *lease, token int64) {
	s.locks.mu.Lock()
	defer s.locks.mu.Unlock()
	s.locks.members[l] = token
	context.AfterFunc(l.inner, func() {
		if l.lost() && len(k.strays) > 0 { // the caller need not unlock a lost Grant
			k.orphan()
		}
		s.locks.mu.Lock()
		defer s.locks.mu.Unlock()
		delete(s.locks.members, l)
	})
}

// adopt remembers an orphan for as long as the session lasts, since nothing bounds the delay of a request. At orphansMax it ends the
// session, which ends the locks of all orphans.
func (s *Session) adopt(o orphan) {
	s.locks.mu.Lock()
	defer s.locks.mu.Unlock()
	if len(s.locks.orphans) < orphansMax {
		s.locks.orphans[o] = true
	} else if !s.locks.orphans[o] {
		s.lease.end(errOrphans)
	}
}

func (s *Session) copyMembers() map[*lease]int64 {
	s.locks.mu.Lock()
	defer s.locks.mu.Unlock()
	return maps.Clone(s.locks.members)
}

// keepAlive is the call that renews the session. It returns 1, or 0 if the session has ended.
func (s *Session) keepAlive(ctx context.Context, send sender) (any, error) {
	members := s.copyMembers() // before the command is sent: the reply need not have a later Grant
	tokens, err := send(ctx, []any{"SESSION.KEEPALIVE", s.id, "TOKENS"})[0].Int64Slice()
	switch {
	case err == nil:
		s.compare(members, tokens)
		return int64(1), nil
	case errors.Is(err, redis.Nil):
		return int64(0), nil
	}
	return nil, err
}

// compare ends the members that are not among tokens. It has the orphans released if a token belongs to no member for the second time in
// a row: once is usual for a lock that is being acquired or released.
func (s *Session) compare(members map[*lease]int64, tokens []int64) {
	unclaimed := make(map[int64]bool, len(tokens))
	for _, token := range tokens {
		unclaimed[token] = true
	}
	for l, token := range members {
		if !unclaimed[token] {
			l.end(ErrLost)
		}
	}
	for _, token := range members { // in a loop of its own, because re-entrant Grants share a token
		delete(unclaimed, token)
	}
	s.locks.mu.Lock()
	defer s.locks.mu.Unlock()
	for token := range unclaimed {
		if s.locks.unclaimed[token] {
			notify(s.releaseDue)
		}
	}
	s.locks.unclaimed = unclaimed
}

// notify wakes the receiver of a channel of capacity 1. Notifications that it has not yet received count as one.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// releaseWhenDue releases the orphans after each notification until the session ends. Keep-alives don't wait for it, since it may send
// thousands of commands.
func (s *Session) releaseWhenDue() {
	for {
		select {
		case <-s.releaseDue:
			s.releaseOrphans()
		case <-s.lease.inner.Done():
			return
		}
	}
}

// releaseOrphans releases the locks that orphans hold.
func (s *Session) releaseOrphans() {
	s.locks.mu.Lock()
	orphans := slices.Collect(maps.Keys(s.locks.orphans))
	s.locks.mu.Unlock()
	b := batch{ctx: s.lease.inner}
	for _, o := range orphans {
		b.add(o.c, len(o.name)+len(o.owner), withHold(o.hold, "LOCK.RELEASE", o.name, o.owner))
	}
	b.flush()
}

// batch sends commands in pipelines of bounded size. A command that the server refuses is left to the next keep-alive.
type batch struct {
	ctx context.Context
	// c is the client that sends the queued commands. A lock may have a different Client than its session, and so a different database.
	c        *Client
	commands [][]any
	bytes    int
}

// add queues a command of about size bytes.
func (b *batch) add(c *Client, size int, command []any) {
	if c != b.c || len(b.commands) == batchMax || b.bytes+size > batchBytes {
		b.flush()
	}
	b.c, b.commands, b.bytes = c, append(b.commands, command), b.bytes+size
}

// flush sends the queued commands and waits for their replies.
func (b *batch) flush() {
	commands := b.commands
	b.commands, b.bytes = nil, 0
	if len(commands) == 0 || b.ctx.Err() != nil {
		return
	}
	ctx, cancel := b.c.untilClosed(b.ctx)
	defer cancel()
	b.c.ask(ctx, tryMax, func(ctx context.Context, send sender) (any, error) {
		return nil, unanswered(send(ctx, commands...))
	})
}

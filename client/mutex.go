package client

import "context"

// A Mutex is an exclusive lock. It keeps no state of its own: each acquisition has a new
// owner, so goroutines that share a Mutex exclude one another as processes do.
// [WithOwner] makes it re-entrant.
type Mutex struct{ lock }

// Mutex returns the exclusive lock with the given name. It doesn't contact the cluster;
// invalid options are reported when the lock is acquired.
func (c *Client) Mutex(name string, options ...Option) *Mutex {
	return &Mutex{lock{c: c, names: []string{name}, terms: newTerms(options)}}
}

// Lock blocks until the lock is acquired or ctx is done. Waiters are served
// in order of arrival: see Waiting in the package documentation.
// ctx limits only the wait: the Grant outlives it.
func (m *Mutex) Lock(ctx context.Context) (*Grant, error) { return m.acquire(ctx, true) }

// TryLock acquires the lock if it is free, and returns [ErrHeld] otherwise.
func (m *Mutex) TryLock(ctx context.Context) (*Grant, error) { return m.acquire(ctx, false) }

// Do acquires the lock as [Mutex.Lock] does, calls f, and unlocks when f returns or
// panics. The context passed to f is canceled when the lock is lost or ctx is done.
// Errors are joined as by [Grant.Do].
func (m *Mutex) Do(ctx context.Context, f func(ctx context.Context, g *Grant) error) error {
	return m.do(ctx, f)
}

// An RWMutex is a reader/writer lock. It can be held by one writer or by any number of
// readers. Readers that arrive after a waiting writer don't overtake it, unless the writer
// polls: see Waiting in the package documentation.
//
// Each reader has its own token, so a fence that rejects older tokens doesn't suit read
// locks.
type RWMutex struct{ write, read lock }

// RWMutex returns the reader/writer lock with the given name. A [Mutex] of the same name
// is its write lock.
func (c *Client) RWMutex(name string, options ...Option) *RWMutex {
	l := lock{c: c, names: []string{name}, terms: newTerms(options)}
	r := l
	r.shared = true
	return &RWMutex{write: l, read: r}
}

// Lock blocks until the lock is acquired for writing or ctx is done.
func (m *RWMutex) Lock(ctx context.Context) (*Grant, error) { return m.write.acquire(ctx, true) }

// TryLock acquires the lock for writing without waiting. It returns [ErrHeld] if a reader
// or a writer holds the lock.
func (m *RWMutex) TryLock(ctx context.Context) (*Grant, error) { return m.write.acquire(ctx, false) }

// RLock blocks until the lock is acquired for reading or ctx is done.
func (m *RWMutex) RLock(ctx context.Context) (*Grant, error) { return m.read.acquire(ctx, true) }

// TryRLock acquires the lock for reading without waiting. It returns [ErrHeld] if a
// writer holds the lock or waits in the cluster's queue.
func (m *RWMutex) TryRLock(ctx context.Context) (*Grant, error) { return m.read.acquire(ctx, false) }

// A Semaphore is a lock with a limited number of concurrent holders.
//
// Each holder has its own token, so a fence that rejects older tokens doesn't suit a
// Semaphore.
type Semaphore struct{ lock }

// Semaphore returns the semaphore with the given name. permits must be at least 1, and
// the same for all clients that use the name.
func (c *Client) Semaphore(name string, permits int, options ...Option) *Semaphore {
	return &Semaphore{lock{c: c, names: []string{name}, terms: newTerms(options), permits: permits, counted: true}}
}

// Acquire blocks until a permit is acquired or ctx is done. [Grant.Unlock] returns the
// permit.
func (s *Semaphore) Acquire(ctx context.Context) (*Grant, error) { return s.acquire(ctx, true) }

// TryAcquire acquires a permit without waiting. It returns [ErrHeld] if none is free.
func (s *Semaphore) TryAcquire(ctx context.Context) (*Grant, error) { return s.acquire(ctx, false) }

// Do acquires a permit, calls f, and returns the permit when f returns or panics. The
// context passed to f is canceled when the permit is lost or ctx is done. Errors are
// joined as by [Grant.Do].
func (s *Semaphore) Do(ctx context.Context, f func(ctx context.Context, g *Grant) error) error {
	return s.do(ctx, f)
}

// A MultiLock is a set of exclusive locks that are acquired atomically: all or none. Its
// Grant is lost if any of them is.
type MultiLock struct{ lock }

// MultiLock returns the lock over the given names, which must be distinct. MultiLocks
// that list the same names in different orders can't deadlock. [WithSession],
// [WithDelay], [WithNote] and [WithOwner] are not supported.
func (c *Client) MultiLock(names []string, options ...Option) *MultiLock {
	return &MultiLock{lock{c: c, names: append([]string(nil), names...), terms: newTerms(options), all: true}}
}

// Lock blocks until all locks are acquired or ctx is done.
func (m *MultiLock) Lock(ctx context.Context) (*Grant, error) { return m.acquire(ctx, true) }

// TryLock acquires all locks without waiting. It returns [ErrHeld], and acquires none, if
// any of them is held.
func (m *MultiLock) TryLock(ctx context.Context) (*Grant, error) { return m.acquire(ctx, false) }

// Do acquires all locks, calls f, and unlocks when f returns or panics. The context
// passed to f is canceled when a lock is lost or ctx is done. Errors are joined as by
// [Grant.Do].
func (m *MultiLock) Do(ctx context.Context, f func(ctx context.Context, g *Grant) error) error {
	return m.do(ctx, f)
}

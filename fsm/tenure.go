package fsm

import "strings"

// What a node needs of the state to find the waiters of locks. Replicas may differ in it, so no command may use it. It may run beside Read.

// tokenMin is the length from which a value looks like the random owner of a lock.
const tokenMin = 16

// Tenure describes the present grant of a key. Its times are on the lease clock.
type Tenure struct {
	Since int64
	// Leased is when the lease was last set: 0 if that is unknown, and the highest time if there is no lease.
	Leased int64
	// IsLock says that the key is a native lock, a string with a long value that is no number or time, or a collection with a lease.
	IsLock bool
}

// TenureOf returns the grant of a name, and false if it is free.
func (s *State) TenureOf(db uint8, name string) (t Tenure, held bool) {
	shared := s.db(SharedSpace, db)
	r := s.get(shared, name)
	if r == nil {
		r = s.other(shared, name)
	}
	if r == nil {
		return t, false
	}
	t.Since = r.since
	switch {
	case r.deadline == never:
		t.Leased = never
	case r.ttl > 0:
		t.Leased = r.deadline - int64(r.ttl)*1000
	}
	switch {
	case r.native() || r.source == fromAcquire:
		t.IsLock = true
	case isString(r):
		t.IsLock = len(r.str) >= tokenMin && strings.Trim(r.str, "0123456789+-.: TZ") != ""
	default:
		t.IsLock = r.leased() && len(r.owners()) > 0
	}
	return t, true
}

// EachLockQueue calls visit for each lock with waiters, in no order. since is the lease time at which the first one arrived, or that of the
// snapshot that had it.
func (s *State) EachLockQueue(visit func(db uint8, name string, waiters int, since int64)) {
	for id, q := range s.waiters.queues {
		if _, w, ok := q.Min(); ok && id.kind == lockQueue {
			visit(uint8(id.db), id.key, q.Len(), w.since)
		}
	}
}

// EachListWaiter calls visit for each command that waits for a list of the shared port whose name has a prefix, in no order.
func (s *State) EachListWaiter(prefix string, visit func(db uint8, key string, client *Client)) {
	for id, q := range s.waiters.queues {
		if id.kind == listKind && id.db < Databases && strings.HasPrefix(id.key, prefix) {
			q.Scan(func(_ uint64, w *waiter) bool {
				visit(uint8(id.db), id.key, &w.client)
				return true
			})
		}
	}
}

package fsm

import "strings"

// What a node needs of the state to find the waiters of locks. Replicas may differ in it, so no command may use it. It may run beside Read.

const (
	// renewalMin is how many microseconds after its grant a lease must have been set to count as renewed. EXPIRE may follow SETNX.
	renewalMin = 1_000_000
	// tokenMin is the length from which a value looks like the random owner of a lock.
	tokenMin = 16
)

// Tenure describes the present grant of a lock.
type Tenure struct {
	Since int64 // lease time of the grant
	// Endless says that the lock has no lease, or a renewed one. So its expiry may never come.
	Endless bool
}

// TenureOf returns the grant of a name. It returns false if the name is free, or its key looks like data or a throttle: a number, a
// collection without a lease, or a short string whose lease has never been renewed.
func (s *State) TenureOf(db uint8, name string) (t Tenure, isLock bool) {
	shared := s.db(SharedSpace, db)
	r := s.get(shared, name)
	if r == nil {
		r = s.other(shared, name)
	}
	if r == nil {
		return t, false
	}
	renewed := r.ttl > 0 && r.deadline-int64(r.ttl)*1000 > r.since+renewalMin
	t = Tenure{Since: r.since, Endless: r.deadline == never || renewed}
	switch {
	case r.native() || r.source == fromAcquire:
		return t, true
	case isString(r):
		return t, strings.Trim(r.str, "-.0123456789") != "" && (t.Endless || len(r.str) >= tokenMin)
	}
	return t, r.leased() && len(r.owners()) > 0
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

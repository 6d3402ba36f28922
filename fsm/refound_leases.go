package fsm

import (
	"fmt"
	"iter"
	"math"
)

// leaseMicrosMax fits into a time.Duration.
const leaseMicrosMax = math.MaxInt64 / 1000

// Lease has the bounds of a lease's length, including its lock's delay. They differ if only its deadline is known: snapshots don't store
// when a lease was last renewed.
type Lease struct {
	Name     string // such as `key "door" in database 0`
	Min, Max int64  // microseconds, at most leaseMicrosMax
}

// Leases yields the longest recent lease, if the state remembers one, and the leases of all sessions, keys, hash fields and lock holders,
// in all keyspaces. Replicas may differ in them, as in LeaseTTL.
func (s *State) Leases() iter.Seq[Lease] {
	return func(yield func(Lease) bool) {
		if l := s.recentLeases.longest(); l.length > 0 && !yield(Lease{"a recent lease of " + l.name, l.length, l.length}) {
			return
		}
		for _, x := range s.sessions.byID.Values() {
			ttl := min(x.ttl, leaseMicrosMax)
			if !yield(Lease{fmt.Sprint("session ", x.id), ttl, ttl}) {
				return
			}
		}
		more := true
		for _, d := range s.databases {
			d.keys.Each(0, func(_ uint64, r *record) bool {
				if l := s.longestLease(r); more && l.Max > 0 {
					l.Name = describeKey(uint64(d.order), r.key)
					more = yield(l)
				}
				return more
			})
		}
	}
}

// longestLease returns the bounds of the longest lease in a record, which are 0 if it has none.
func (s *State) longestLease(r *record) (l Lease) {
	add := func(x *holder) {
		least := s.ttlOf(x.ttl, x.options) * 1000
		most := least
		if least == 0 && x.deadline != never {
			least, most = x.deadline-s.clock.now, x.deadline-x.since
		}
		delay := x.options.delayMicros()
		l.Min = max(l.Min, min(least, leaseMicrosMax-delay)+delay)
		l.Max = max(l.Max, min(most, leaseMicrosMax-delay)+delay)
	}
	add(&holder{since: r.since, deadline: r.deadline, ttl: r.ttl, options: r.options})
	for _, x := range lockOf(r).all() {
		add(x)
	}
	if h := hashIn(r); h != nil && h.Leased() > 0 {
		add(&holder{since: r.since, deadline: h.LastExpired(never)})
	}
	return l
}

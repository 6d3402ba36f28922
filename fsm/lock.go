package fsm

import "github.com/redfence/redfence/fsm/internal/rule"

// lock is a record read as a lock. The record is all that is stored: lockOf finds the state in it.
//
//	free       The name has no record.
//	exclusive  One owner holds the lock. The record is a string with the owner as its value, so that GET, SET, DEL and
//	           the scripts of lock libraries work on it. Without options only its source differs from one that SET NX made.
//	shared     Several owners hold the lock: any number (SHARED), or up to a limit (PERMITS).
//	reserved   For up to ReservationKept the lock is kept for the first client in the queue, which wants it exclusively. That
//	           client's node takes it with an entry of its own, which starts the lease.
//	delayed    Nobody holds the lock, and nobody gets it until the DELAY after an expired lease has passed.
//
// A place among the holders of a shared lock can be reserved, too. A lock changes its state as follows:
//
//	from       to         by
//	free       exclusive  LOCK.ACQUIRE, SET, or any other command that creates the record
//	free       shared     LOCK.ACQUIRE with SHARED or PERMITS, also for the first client in the queue
//	free       reserved   whatever frees the lock while a client waits that wants it exclusively
//	reserved   exclusive  the client takes the lock
//	reserved   free       ReservationKept has passed, LOCK.RELEASE, LOCK.CANCEL, DEL: the next client in the queue has its turn
//	exclusive  free       LOCK.RELEASE, DEL, the end of the lease or its session
//	exclusive  delayed    the end of the lease or its session, with DELAY
//	shared     free       the last holder's LOCK.RELEASE, or the end of its lease or session
//	shared     delayed    the same end, if DELAY keeps the lock from new holders
//	delayed    free       the delay has passed
//	any state  free       LOCK.BREAK, DEL, FLUSHDB, FLUSHALL
//
// lock_change.go has a function for each of these changes. They all end in State.replace or State.drop, which keep every index in
// step: deadlines, memory, clients, sessions and queues.
//
// An exclusive lock has at most one holder at each point of the log (promise 1). Every grant is made while an entry is applied, by a
// deterministic function of the entries before it. A key has one record, and SET NX or LOCK.ACQUIRE checks and creates it in one step. A
// shared lock is also one record, of a type that no ordinary command changes. It has no more holders than permits, and none beside an
// exclusive holder. An owner that requests a lock which it already holds gets the same token, so a retry is not a second grant.
// native_model_test.go compares all this with a small model.
type lock struct {
	state   lockState
	record  *record  // nil if the lock is free
	holders *holders // the record's value if the lock is shared, reserved or delayed, else nil
}

// lockState is a state of a lock. See lock.
type lockState uint8

const (
	lockFree lockState = iota
	lockExclusive
	lockShared
	lockReserved
	lockDelayed
)

// lockOf returns the lock that r is, a free one for nil. A hash or another value that a library's scripts made counts as held
// exclusively, by an owner that only the scripts know.
func lockOf(r *record) lock {
	if r == nil {
		return lock{}
	}
	h, ok := r.obj.(*holders)
	switch {
	case !ok:
		return lock{lockExclusive, r, nil}
	case h.Len() == 0:
		return lock{lockDelayed, r, h}
	case h.exclusive:
		return lock{lockReserved, r, h}
	}
	return lock{lockShared, r, h}
}

// lock returns the lock with a name in the command's database. Each seat (a keyspace for Redlock clients) has its own databases, and
// so has the port for all other clients.
func (c *call) lock(name string) lock { return lockOf(c.find(name)) }

// holder returns the holder whose owner is owner. It may have only a reservation, and its lease may have passed its end.
func (l lock) holder(owner string) (x holder, ok bool) {
	if l.holders != nil {
		if x, ok := l.holders.byOwner.Get(owner); ok {
			return *x, true
		}
		return holder{}, false
	}
	r := l.record
	if r == nil || !isString(r) || r.str != owner {
		return holder{}, false
	}
	return holder{owner: r.str, token: r.token, since: r.since, deadline: r.deadline, options: r.options, client: r.client}, true
}

// all returns the holders of a lock by owner, none if it is free or held exclusively.
func (l lock) all() []*holder {
	if l.holders == nil {
		return nil
	}
	return l.holders.byOwner.Values()
}

// holder returns the holder whose owner is owner if its lease or its reservation runs.
func (s *State) holder(l lock, owner string) (x holder, ok bool) {
	x, ok = l.holder(owner)
	return x, ok && s.endOfHolder(&x) > s.clock.now
}

// endOf returns when a record's lease ends, its own or its session's. For a lock with several holders this is the last end, or
// that of the delay. The holders that it looks at count towards the limit of the command's work.
func (c *call) endOf(r *record) int64 {
	l := lockOf(r)
	if l.holders == nil {
		return c.s.endOfRecord(r)
	}
	end := l.holders.delayedUntil
	if c.s.has(rule.SessionEndsSearched) {
		return c.lastSessionEnd(l, c.lastOwnEnd(l, end))
	}
	l.holders.byEnd.Reverse(func(x *holder) bool {
		c.Visit(c.ByRule(0, 1))
		end = max(end, c.s.endOfHolder(x))
		return c.s.mayEndEarly(x) && !c.Exhausted()
	})
	return end
}

// firstInSession sorts before the holders whose lease is a session's in holders.byEnd, and behind all others.
var firstInSession = &holder{deadline: never}

// lastOwnEnd returns the last end among the holders and reservations that have a deadline of their own, or end if that is later.
func (c *call) lastOwnEnd(l lock, end int64) int64 {
	l.holders.byEnd.Descend(firstInSession, func(x *holder) bool {
		c.Visit(1)
		end = max(end, c.s.endOfHolder(x))
		return x.deadline > end && !c.Exhausted()
	})
	return end
}

// lastSessionEnd returns the last end among the holders whose lease is a session's, or end if that is later.
//
// A lock has no index by the ends of sessions, since a keep-alive would have to update that of each of its locks. So two searches take
// turns until one is complete: through the holders, and through all sessions from the last end down to the first session that holds the
// lock. The more holders there are, the sooner the second one is.
func (c *call) lastSessionEnd(l lock, end int64) int64 {
	if x, ok := l.holders.byEnd.Max(); !ok || x.deadline != never {
		return end
	}
	sessions := c.s.sessions.ends.Iter()
	defer sessions.Release()
	more := sessions.Last()
	l.holders.byEnd.Ascend(firstInSession, func(x *holder) bool {
		c.Visit(2)
		end = max(end, c.s.endOfHolder(x))
		if !more || sessions.Item().deadline <= end {
			return false
		}
		if last := sessions.Item(); c.s.sessions.holds(last.id, l.record) {
			end = last.deadline
			return false
		}
		more = sessions.Prev()
		return !c.Exhausted()
	})
	return end
}

// endOfRecord returns when the lease of a record with one owner ends.
func (s *State) endOfRecord(r *record) int64 { return s.leaseEnd(r.deadline, r.options) }

// endOfHolder returns when a holder's lease or reservation ends.
func (s *State) endOfHolder(x *holder) int64 { return s.leaseEnd(x.deadline, x.options) }

func (s *State) leaseEnd(deadline int64, o *lockOptions) int64 {
	if id := o.sessionID(); id != 0 {
		return min(deadline, s.sessions.end(id))
	}
	return deadline
}

// mayEndEarly reports whether a holder's lease may end before its deadline: with its session.
func (s *State) mayEndEarly(x *holder) bool {
	if !s.has(rule.SessionEndsReservations) { // entries of version 3 knew such leases by a deadline of never
		return x.deadline == never
	}
	return x.options.sessionID() != 0
}

// held reports whether a lock that has a record has a holder or a reservation whose lease runs.
func (s *State) held(l lock) bool {
	if l.holders == nil {
		return s.endOfRecord(l.record) > s.clock.now
	}
	if s.sessions.overdue(s.clock.now) {
		return scanOnce(s, &s.scans.held, l.holders, func() bool { return s.anyLeaseRuns(l.holders) })
	}
	return s.anyLeaseRuns(l.holders)
}

func (s *State) anyLeaseRuns(h *holders) (found bool) {
	h.byEnd.Reverse(func(x *holder) bool {
		found = s.endOfHolder(x) > s.clock.now
		return !found && s.mayEndEarly(x)
	})
	return found
}

// delayEnd returns the time until which a lock that has a record is kept from new holders, 0 for no delay. The delays of all leases
// that have passed their end count, also of those that no entry has removed yet.
func (s *State) delayEnd(l lock) int64 {
	if l.holders == nil {
		return l.record.options.delayAfter(s.endOfRecord(l.record))
	}
	return scanOnce(s, &s.scans.delayEnd, l.holders, func() int64 {
		until := l.holders.delayedUntil
		l.holders.byEnd.Scan(func(x *holder) bool {
			end := s.endOfHolder(x)
			if end <= s.clock.now && !x.reserved {
				until = max(until, x.options.delayAfter(end))
			}
			return true
		})
		return until
	})
}

// seen returns the record of a native lock (one that LOCK.ACQUIRE made) as commands see it, nil if it has ended. A record whose lease has run out, but which no
// entry has removed yet (see ExpirePerEntry), is seen as what it will become: a delayed lock, or nothing.
func (s *State) seen(r *record) *record {
	l := lockOf(r)
	if s.held(l) {
		return r
	}
	until := s.delayEnd(l)
	if until <= s.clock.now {
		return nil
	}
	return r.withHolders(delayed(until))
}

// gone reports whether commands no longer see a record.
func (s *State) gone(r *record) bool {
	if r.native() {
		return s.seen(r) == nil
	}
	return r.gone(s.clock.now)
}

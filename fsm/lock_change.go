package fsm

import (
	"strings"

	"github.com/redfence/redfence/fsm/internal/rule"
)

// The changes of a lock's state. The doc comment of lock lists them.

// grantExclusive gives a free lock to x alone. Its record is like that of SET NX: see call.put.
func (c *call) grantExclusive(name string, x holder) lock {
	r := &record{key: strings.Clone(name), str: x.owner, kind: stringKind, deadline: x.deadline, options: x.options}
	if c.s.has(rule.NativeLocksMarked) {
		r.source = fromAcquire
	}
	c.put(r)
	c.event('n', "new", name)
	c.event('$', "set", name)
	if x.deadline != never {
		c.event('g', "expire", name)
	}
	c.event(lockClass, "lock.grant", name)
	return lockOf(r)
}

// grantReserved gives a reserved lock to x, for which it was reserved.
func (c *call) grantReserved(l lock, x holder) lock {
	c.s.drop(c.db, l.record)
	return c.grantExclusive(l.record.key, x)
}

// join adds x to the holders of a lock, in the place of its reservation if it has one. If the lock is free, l has no record yet, only the
// empty holders with which join makes one.
func (c *call) join(l lock, name string, x holder) lock {
	x.since, x.client = c.s.clock.now, c.s.clientInfo(c.client)
	if !x.reserved {
		c.s.tokens++
		x.token = c.s.tokens
		c.s.forgetRelease(c.db, name, x.owner, plainHold)
	}
	var r record
	if l.record != nil {
		r = *l.record
	} else {
		r = record{key: strings.Clone(name), since: x.since, client: x.client}
	}
	r.token = max(r.token, x.token)
	c.s.replaceHolder(c.db, r, l.holders, x)
	if l.record == nil {
		c.event('n', "new", name)
	}
	if !x.reserved {
		c.s.tellHolder(c.db.num, "grant", name, &x).Shared = true
		c.s.keyEvent(c.db, lockClass, "lock.grant", name)
	}
	return c.lock(name)
}

// renewHolder gives x, a holder of l, another lease or other options. It keeps its token.
func (c *call) renewHolder(l lock, x holder) lock {
	if x.client.payer != c.client.User {
		if before, _ := l.holder(x.owner); x.bytes() > before.bytes() {
			x.client = c.takeOver(x.client)
		}
	}
	if l.holders != nil {
		return lockOf(c.s.replaceHolder(c.db, *l.record, l.holders, x))
	}
	r := *l.record
	r.deadline, r.options, r.client = x.deadline, x.options, c.adopt(x.client)
	c.s.putNew(c.db, &r)
	return lockOf(&r)
}

// replaceHolder puts r with the holders h and x, which takes the place of the holder with the same owner if there is one.
func (s *State) replaceHolder(d *database, r record, h *holders, x holder) *record {
	before, renewed := h.byOwner.Get(x.owner)
	if !renewed || before.deadline != x.deadline {
		x.ttl = s.ttlUntil(x.deadline)
	}
	s.noteLease(d, r.key, x.deadline, x.options)
	var diff *holderDiff
	if r.kind == lockKind {
		diff = &holderDiff{joined: []*holder{&x}}
		if renewed {
			diff.left = []*holder{before}
		}
	}
	h = h.copy()
	h.put(&x)
	return s.setHolders(d, r, h, diff)
}

// endDue ends what has passed its end of a record: its leases, its delay, or fields of a hash. It returns the number of leases.
func (s *State) endDue(d *database, r *record) int {
	l := lockOf(r)
	if h := hashIn(r); h != nil && r.deadline > s.clock.now {
		return s.endFields(d, r, h)
	}
	switch {
	case l.state == lockExclusive:
		s.endExclusive(d, r, true)
		return 1
	case l.state == lockDelayed:
		s.drop(d, r)
		s.nativeEvent(d, "free", r.key, "", r.token)
		return 1
	case l.holders.delayedUntil > 0 && l.holders.delayedUntil <= s.clock.now:
		h := l.holders.copy()
		h.delayedUntil = 0
		s.setHolders(d, *r, h, &holderDiff{})
		if !s.has(rule.SessionEndsReservations) {
			return 1
		}
		return 1 + s.endOverdue(d, lockOf(d.keys.Get(r.key)))
	}
	return s.endOverdue(d, l)
}

// endHolder ends the lease of one holder, or its reservation. It does nothing if there is no such holder.
func (s *State) endHolder(d *database, l lock, owner string, expired bool) {
	switch {
	case l.holders != nil:
		if x, ok := l.holders.byOwner.Get(owner); ok {
			s.endHolders(d, l, []*holder{x}, expired)
		}
	case l.state == lockExclusive:
		s.endExclusive(d, l.record, expired)
	}
}

// endExclusive ends the lease of a record with one owner. The lock is free or, if the lease has expired, delayed.
func (s *State) endExclusive(d *database, r *record, expired bool) {
	if until := s.delayEnd(lockOf(r)); expired && until > s.clock.now {
		s.setHolders(d, *r, delayed(until), nil)
	} else {
		s.drop(d, r)
	}
	if expired {
		s.keyEvent(d, 'x', "expired", r.key)
	} else {
		s.keyEvent(d, 'g', "del", r.key)
	}
	s.endEvent(d, r, ended(expired))
	if r.native() {
		s.keyEvent(d, lockClass, "lock."+ended(expired), r.key)
	}
}

// endOverdue ends the leases of a lock with several holders that have passed their end, and returns their number.
func (s *State) endOverdue(d *database, l lock) int {
	overdue := s.sessions.overdueSince(l.holders.sweptAt, s.clock.now) // holders with such a session are later in the order
	var due []*holder
	l.holders.byEnd.Scan(func(x *holder) bool {
		if s.endOfHolder(x) <= s.clock.now {
			due = append(due, x)
		}
		return x.deadline <= s.clock.now || overdue
	})
	if len(due) > 0 {
		s.endHolders(d, l, due, true)
	} else {
		l.holders.sweptAt = s.clock.now
	}
	return len(due)
}

// endHolders removes holders from a lock in one step. To copy the holders for each of very many would take seconds.
func (s *State) endHolders(d *database, l lock, ending []*holder, expired bool) {
	h := l.holders.copy()
	for _, x := range ending {
		if expired && !x.reserved {
			h.delayedUntil = max(h.delayedUntil, x.options.delayAfter(s.endOfHolder(x)))
		}
		h.remove(x.owner)
	}
	if h.Len() == 0 && h.delayedUntil <= s.clock.now {
		s.drop(d, l.record)
	} else {
		s.setHolders(d, *l.record, h, &holderDiff{left: ending})
	}
	for _, x := range ending {
		if x.reserved { // no grant has ended, but the name existed
			s.keyEvent(d, lockClass, "lock.free", l.record.key)
		} else {
			s.tellHolder(d.num, ended(expired), l.record.key, x)
			if expired {
				s.observeExpiry(d.num, l.record.key, x, h.permits == 0, x.owner)
			}
			s.keyEvent(d, lockClass, "lock."+ended(expired), l.record.key)
		}
	}
}

func ended(expired bool) string {
	if expired {
		return "expire"
	}
	return "release"
}

// delayed returns the value of a lock that is delayed.
func delayed(until int64) *holders {
	h := newHolders(0)
	h.delayedUntil = until
	return h
}

// setHolders puts a record with the value h. r is the record before, or what is known of a new one.
func (s *State) setHolders(d *database, r record, h *holders, diff *holderDiff) *record {
	if r.kind == lockKind {
		s.noteFreed(d, r.key) // there may be a place for another holder
	}
	next := r.withHolders(h)
	s.version++
	next.version = s.version
	s.replace(d, next, diff)
	return next
}

// withHolders returns a copy of r with the value h.
func (r record) withHolders(h *holders) *record {
	r.kind, r.str, r.obj, r.options, r.deadline = lockKind, "", h, nil, h.lastDeadline()
	return &r
}

package fsm

import (
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

var lockAllRows = []row{
	{run: runLockAcquireAll, want: wantLocks, Spec: &Spec{
		Name: "lock.acquireall", Arity: -5, Flags: Write | DenyOOM | MovableKeys | Blocking,
		Group: "lock", Since: "redfence", Args: "owner ttl-ms numnames name [name ...] [WAIT ms] [ASYNC id] [EPHEMERAL]",
		Summary: "Takes several locks in one step, all or none, and waits for them if WAIT says so. Returns the fencing tokens and the lease, or null if another owner holds one of the locks",
	}},
	{run: runLockTakeAll, Spec: &Spec{
		Name: "_takeall", Arity: -5, Flags: Write | MovableKeys,
		Group: "lock", Since: "redfence", Args: "owner ttl-ms numnames name [name ...] [WAIT ms]",
		Summary: "For the server: takes the locks that are reserved for a client that waited for several",
	}},
}

// acquisitions has the arguments of LOCK.ACQUIREALL.
type acquisitions struct {
	owner, ttl string
	names      []string
	wait       int64  // milliseconds, -1 if not given
	connection uint64 // of EPHEMERAL, 0 if not given
	plain      bool   // the entry at hand is older than EPHEMERAL
}

// parse reads the arguments as far as that needs no state.
func (a *acquisitions) parse(args []string) reply.Value {
	n, ok := ParseInt(args[3])
	if !ok {
		return errNotInteger
	}
	if n < 1 || n > LockNamesMax || n > int64(len(args)-4) {
		return errLockNames
	}
	a.owner, a.ttl, a.names = args[1], args[2], args[4:4+n]
	a.wait = -1
	rest := args[4+n:]
	if a.plain && len(rest) > 2 {
		return errSyntax
	}
	for ; len(rest) > 1; rest = rest[2:] {
		if bad := a.parseOption(rest[0], rest[1]); bad.IsError() {
			return bad
		}
	}
	if len(rest) > 0 {
		return errSyntax
	}
	return reply.Value{}
}

// parseOption reads an option, each once.
func (a *acquisitions) parseOption(word, value string) (bad reply.Value) {
	switch {
	case ascii.Is(word, "wait") && a.wait < 0:
		n, ok := ParseInt(value)
		if !ok || n < 0 || n > LeaseMillisMax {
			return errLockWait
		}
		a.wait = n
	case ascii.Is(word, "ephemeral") && a.connection == 0 && !a.plain:
		a.connection, bad = parseConnection(value)
	default:
		return errSyntax
	}
	return bad
}

func wantLocks(args []string) (want, reply.Value) {
	var a acquisitions
	bad := a.parse(args)
	return want{keys: a.names, kind: lockQueue}, bad
}

// each returns the acquisitions one by one, or the error for the client.
func (a *acquisitions) each(c *call) ([]acquisition, reply.Value) {
	if bad := c.lockNames(a.owner, a.names...); bad.IsError() {
		return nil, bad
	}
	ttl, bad := c.lockMillis(a.ttl)
	if bad.IsError() {
		return nil, bad
	}
	bad = c.checkConnection(a.connection, a.owner, a.names...)
	if bad.IsError() {
		return nil, bad
	}
	all := make([]acquisition, len(a.names))
	for i, name := range a.names {
		all[i] = acquisition{name: name, owner: a.owner, ttl: ttl, delay: -1, connection: a.connection, deadline: c.s.clock.deadlineAfter(ttl)}
	}
	return all, reply.Value{}
}

func runLockAcquireAll(c *call) reply.Value {
	a := acquisitions{plain: !c.s.has(rule.HoldsNamed)}
	if bad := a.parse(c.args); bad.IsError() {
		return bad
	}
	all, bad := a.each(c)
	if bad.IsError() {
		return bad
	}
	v := c.acquireAll(all)
	if v.IsNull() && a.wait > 0 && c.mayWait() {
		w, _ := wantLocks(c.args)
		return c.waitFor(w)
	}
	return v
}

// acquireAll acquires the locks one after the other, in one entry. If one can't be had, it takes back those before.
func (c *call) acquireAll(all []acquisition) reply.Value {
	start := c.s.savepoint()
	tokens, end := make([]reply.Value, len(all)), int64(never)
	for i := range all {
		l, bad := c.acquire(&all[i])
		if bad.IsError() || l.state == lockFree {
			c.s.rollback(start)
			if bad.IsError() {
				return bad
			}
			return reply.NullArray
		}
		tokens[i] = reply.Integer(int64(l.record.token))
		end = min(end, c.endOf(l.record))
	}
	return reply.List(reply.List(tokens...), reply.Integer(c.grantedUntil(end)))
}

// reserveAll reserves all locks that a waiter wants, once it is the first in the queue of each and each can be had. Until then a
// free lock stays out of reach for others, which are behind the waiter in its queue. It reports whether the wait has ended.
func (s *State) reserveAll(w *waiter) bool {
	if s.has(rule.BlockedWaitersSkipped) && s.blocked(w) {
		s.countServed(callCost, 0)
		return false
	}
	for i, name := range w.want.keys {
		if !s.isFirst(w, name) {
			meter := s.newMeter()
			s.countReservations(callCost*meter.ByRule(0, i+1), 0)
			return false
		}
		// What is overdue ends first, outside of the attempt below, which may be rolled back.
		if r := w.db.keys.Get(name); r != nil && s.gone(r) {
			s.endDue(w.db, r)
		} else if l := lockOf(r); l.holders != nil {
			s.endOverdue(w.db, l)
		}
	}
	var c call
	c.reset(s, w.db, &w.client)
	c.spec, c.args = byName["lock.acquireall"], w.args
	start, served := s.savepoint(), false
	v := c.runAtomic(func(c *call) (bad reply.Value) {
		bad = c.refused(c.spec, c.args)
		if bad.IsError() {
			return bad
		}
		served, bad = c.reserveEach()
		return bad
	})
	s.countReservations(c.Steps+callCost*len(w.want.keys), v.Size())
	if v.IsError() || !served {
		s.rollback(start)
	}
	switch {
	case v.IsError():
		s.wake(w, Answer{Value: v})
	case served:
		s.wake(w, Answer{Value: Reserved})
	}
	s.commit()
	return v.IsError() || served
}

// blocked reports whether one of a waiter's names is out of its reach. It is called for each name that becomes free, so it resumes at the
// name that blocked the waiter last: all calls for one handover then pass each name twice, in any order of the releases.
func (s *State) blocked(w *waiter) bool {
	for range w.want.keys {
		name := w.want.keys[w.blockedAt]
		if !s.isFirst(w, name) || s.keptFrom(w.db, name, ownerOfWait(w)) {
			return true
		}
		w.blockedAt = (w.blockedAt + 1) % len(w.want.keys)
	}
	return false
}

// isFirst reports whether w is the first in the queue of one of its names.
func (s *State) isFirst(w *waiter, name string) bool {
	_, first, _ := s.waiters.queues[queueID{place{w.db.order, name}, lockQueue}].Min()
	return first == w
}

// keptFrom reports whether a name is in use on either kind of port, and owner is not among its holders.
func (s *State) keptFrom(d *database, name, owner string) bool {
	r := s.get(d, name)
	if r == nil {
		return s.other(d, name) != nil
	}
	_, holds := s.holder(lockOf(r), owner)
	return !holds
}

// countReservations charges the entry for an attempt to reserve several locks. Without rule.FullCosts the attempt doesn't count as a
// served command.
func (s *State) countReservations(steps, reply int) {
	if s.has(rule.FullCosts) {
		s.countServed(int64(steps), reply)
	} else {
		s.spent += int64(steps)
	}
}

// reserveEach reserves the locks of the command at hand until one can't be had.
func (c *call) reserveEach() (served bool, bad reply.Value) {
	a := acquisitions{plain: !c.s.has(rule.HoldsNamed)}
	if bad := a.parse(c.args); bad.IsError() {
		return false, bad
	}
	all, bad := a.each(c)
	if bad.IsError() {
		return false, bad
	}
	for i := range all {
		all[i].reserve = true
		l, bad := c.acquire(&all[i])
		if l.state == lockFree {
			return false, bad
		}
	}
	return true, reply.Value{}
}

// runLockTakeAll grants the locks that are reserved for an owner. If one of them is lost, it hands over the others.
func runLockTakeAll(c *call) reply.Value {
	a := acquisitions{plain: !c.s.has(rule.HoldsNamed)}
	if bad := a.parse(c.args); bad.IsError() {
		return bad
	}
	all, bad := a.each(c)
	if bad.IsError() {
		return bad
	}
	v := reply.NullArray
	if c.holdsEach(&a) {
		v = c.acquireAll(all)
	}
	if !v.IsNull() && !v.IsError() {
		return v
	}
	for _, name := range a.names {
		c.handOver(c.lock(name), a.owner)
	}
	if v.IsError() {
		return v
	}
	return errOfferLost
}

// holdsEach reports whether the owner holds each lock or has it reserved.
func (c *call) holdsEach(a *acquisitions) bool {
	for _, name := range a.names {
		if _, holds := c.lock(name).holder(a.owner); !holds {
			return false
		}
	}
	return true
}

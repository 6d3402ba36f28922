package fsm

import (
	"slices"

	"github.com/redfence/redfence/fsm/reply"
)

// Clients wait for a lock in a replicated queue, in order of arrival. The entry that frees a lock reserves it for the first waiter. If
// very many locks are freed at once, a later entry does that: see serve.
//
// A reserved name exists for every command and is granted to no other client, but it has no token yet. The node with the waiter's
// connection, or after an asynchronous wait the client, takes the lock by another entry, which starts the lease. Otherwise the
// reservation expires after ReservationKept. So a late or lost reply is not a grant, and a partitioned node takes no lock.

var lockWaitRows = []row{
	{run: runLockCancel, Spec: &Spec{
		Name: "lock.cancel", Arity: 3, Flags: Write, First: 1, Last: 1, Step: 1,
		Group: "lock", Since: "redfence", Args: "name owner",
		Summary: "Ends an owner's wait for a lock, which returns null, and hands a reservation to the next waiter. Returns 1, or 0 if the owner had neither",
	}},
	{run: runLockTake, Spec: &Spec{
		Name: "_take", Arity: -4, Flags: Write, First: 1, Last: 1, Step: 1,
		Group: "lock", Since: "redfence", Args: "name owner ttl-ms [options]",
		Summary: "For the server: takes the lock that is reserved for a client that waited",
	}},
}

// lockQueue is the kind of the queues of locks. No value has it.
const lockQueue valueKind = 255

// Reserved is the answer to a wait when the lock is reserved: the node takes the lock by TakeArgs. No client gets this answer.
var Reserved = reply.Simple("OFFERED")

// IsReserved reports whether an answer is Offered.
func IsReserved(a *Answer) bool { return a.Value.Kind == Reserved.Kind && a.Value.Str == Reserved.Str }

// TakeArgs returns the command that takes the locks that are reserved for a command that waited.
func TakeArgs(args []string) []string {
	if args[0] == "lock.acquireall" {
		return append([]string{"_takeall"}, args[1:]...)
	}
	return append([]string{"_take"}, args[1:]...)
}

// MayWait reports whether a command may wait. It requires that Resolve has accepted the command.
func MayWait(spec *Spec, args []string) bool {
	return spec.Has(Blocking) && (spec.Group != "lock" || lockWait(spec.Name, args) > 0)
}

// CutAsync returns the arguments of LOCK.ACQUIRE or LOCK.ACQUIREALL without the option ASYNC, which only the client's node knows, and
// that option's id. It requires that Resolve has accepted the command, and must precede BindLock.
func CutAsync(args []string) (rest []string, id string, found bool) {
	at := lockOptionAt(args, "async")
	if at == 0 || at+1 == len(args) {
		return args, "", false
	}
	return slices.Concat(args[:at], args[at+2:]), args[at+1], true
}

// lockWait returns for how many milliseconds a LOCK command waits at most, 0 if it doesn't wait.
func lockWait(name string, args []string) int64 {
	if name == "lock.acquireall" {
		var all acquisitions
		if bad := all.parse(args); bad.IsError() {
			return 0
		}
		return max(0, all.wait)
	}
	var a acquisition
	if bad := a.parseOptions(args); bad.IsError() {
		return 0
	}
	return max(0, a.wait)
}

func wantLock(args []string) (want, reply.Value) {
	var a acquisition
	bad := a.parseOptions(args)
	w := want{keys: args[1:2], kind: lockQueue}
	if a.sessionGiven {
		id, _ := ParseInt(a.sessionID)
		w.session = uint64(max(0, id))
	}
	return w, bad
}

// awaited reports whether a client waits for a lock.
func (c *call) awaited(name string) bool {
	ws := &c.s.waiters
	return ws.kinds[lockQueue] > 0 && ws.queues[queueID{place{uint16(c.db.num), name}, lockQueue}] != nil
}

// taken reports whether a name is out of reach for a command that requires a free one (NX): either kind of port has a record, or a
// client waits for the lock.
func (c *call) taken(name string) bool { return c.findAny(name) != nil || c.awaited(name) }

// noteFreed remembers that a lock may have become free, or have a free place, if a client waits for it.
func (s *State) noteFreed(d *database, name string) {
	ws := &s.waiters
	if ws.kinds[lockQueue] == 0 {
		return
	}
	p := place{uint16(d.num), name} // also when a seat's record ends
	if ws.queues[queueID{p, lockQueue}] != nil && !ws.isFreed[p] {
		ws.freed = append(ws.freed, p)
		ws.isFreed[p] = true
	}
}

// serveLocks reserves locks that may have become free for the clients that wait for them, in the order in which they were freed, as
// far as the entry has room: see serve.
func (s *State) serveLocks() {
	s.endWaits()
	ws, done := &s.waiters, 0
	for ; done < len(ws.freed) && s.servesMore(); done++ {
		p := ws.freed[done]
		delete(ws.isFreed, p)
		for s.servesMore() && s.reserveNext(p) {
		}
		if !s.servesMore() && ws.queues[queueID{p, lockQueue}] != nil && !ws.isFreed[p] {
			ws.freed = append(ws.freed, p)
			ws.isFreed[p] = true
		}
	}
	ws.freed = slices.Delete(ws.freed, 0, done)
}

// reserveNext reserves a lock for the first waiter in its queue. It reports whether that waiter's wait has ended. While the first one
// can't have the lock, no other gets it.
func (s *State) reserveNext(p place) bool {
	q := s.waiters.queues[queueID{p, lockQueue}]
	if q == nil {
		return false
	}
	_, w, _ := q.Min()
	if w.args[0] == "lock.acquireall" {
		return s.reserveAll(w)
	}
	var c call
	c.reset(s, w.db, &w.client)
	c.spec, c.args = byName["lock.acquire"], w.args
	start, served := s.savepoint(), false
	v := c.runAtomic(func(c *call) reply.Value {
		if bad := c.refused(c.spec, c.args); bad.IsError() {
			return bad
		}
		a := acquisition{reserve: true}
		if bad := a.parse(c); bad.IsError() {
			return bad
		}
		l, bad := c.acquire(&a)
		served = l.state != lockFree
		return bad
	})
	s.countServed(int64(c.Steps+callCost), v.Size())
	switch {
	case v.IsError():
		s.rollback(start)
		s.wake(w, Answer{Value: v})
	case !served:
		return false
	default:
		s.wake(w, Answer{Value: Reserved})
	}
	s.commit()
	return true
}

// runLockTake grants a reserved lock. If its owner has taken it meanwhile by asking again, the reply is the same.
func runLockTake(c *call) reply.Value {
	var a acquisition
	if bad := a.parse(c); bad.IsError() {
		return bad
	}
	if _, holds := c.lock(a.name).holder(a.owner); !holds {
		return errOfferLost
	}
	l, bad := c.acquire(&a)
	switch {
	case bad.IsError():
		return bad
	case l.state == lockFree:
		return errOfferLost
	}
	return c.grantReply(l, a.owner)
}

// ownerOfWait returns the owner for which a command waits.
func ownerOfWait(w *waiter) string {
	if w.args[0] == "lock.acquireall" {
		return w.args[1]
	}
	return w.args[2]
}

// handOver ends the reservation that an owner has, if any, so that the next client in the queue gets the lock. It reports whether
// there was one.
func (c *call) handOver(l lock, owner string) bool {
	x, ok := c.s.holder(l, owner)
	if !ok || !x.reserved {
		return false
	}
	c.s.endHolder(c.db, l, owner, false)
	return true
}

// handOverReserved ends the reservation of a lock that is in the state reserved.
func (c *call) handOverReserved(l lock) bool {
	return l.state == lockReserved && c.handOver(l, l.all()[0].owner)
}

func runLockCancel(c *call) reply.Value {
	name, owner := c.args[1], c.args[2]
	if c.db.space != SharedSpace {
		return ErrLockOnSeat
	}
	var waits []*waiter
	if q := c.s.waiters.queues[queueID{place{c.db.order, name}, lockQueue}]; q != nil {
		q.Scan(func(_ uint64, w *waiter) bool {
			c.Visit(1)
			if ownerOfWait(w) == owner {
				waits = append(waits, w)
			}
			return !c.Exhausted()
		})
	}
	if c.Exhausted() {
		return errTooFar
	}
	reserved := c.handOver(c.lock(name), owner)
	for _, w := range waits {
		c.s.endWait(w, reply.NullArray)
	}
	return reply.Truth(reserved || len(waits) > 0)
}

// endSessionWaits ends the waits for locks that a session was to have.
func (s *State) endSessionWaits(id uint64) {
	q := s.waiters.bySession[id]
	if q == nil {
		return
	}
	for _, w := range q.Values() {
		s.endWait(w, errNoSession)
	}
}

// endedWait is a wait that ends once the command at hand has succeeded.
type endedWait struct {
	waiter *waiter
	value  reply.Value
}

func (s *State) endWait(w *waiter, v reply.Value) {
	s.waiters.ended = append(s.waiters.ended, endedWait{w, v})
}

// endWaits answers the waits that the command before has ended.
func (s *State) endWaits() {
	ws := &s.waiters
	for _, e := range ws.ended {
		if w, waits := ws.all.Get(e.waiter.arrival); waits && w == e.waiter {
			s.wake(w, Answer{Value: e.value})
		}
	}
	clear(ws.ended)
	ws.ended = ws.ended[:0]
}

// waitersInfo returns how many clients wait for a lock, and describes the first of them.
func (c *call) waitersInfo(name string) []reply.Value {
	n, list := 0, []reply.Value{}
	if q := c.s.waiters.queues[queueID{place{uint16(c.db.num), name}, lockQueue}]; q != nil {
		n = q.Len()
		q.Scan(func(_ uint64, w *waiter) bool {
			c.Visit(1)
			info := []reply.Value{
				reply.String("owner"), c.ownerText(ownerOfWait(w)),
				reply.String("client-name"), reply.String(w.client.Name),
				reply.String("client-addr"), reply.String(w.client.Addr),
				reply.String("node"), reply.String(w.client.Node),
			}
			if c.outsideLog { // an entry must reply as on nodes of older releases
				info = append(info, reply.String("user"), reply.String(userName(w.client.User)))
			}
			if c.outsideLog && w.want.session != 0 {
				info = append(info, reply.String("session"), reply.Integer(int64(w.want.session)))
			}
			if c.outsideLog && w.timed {
				info = append(info, reply.String("waited-ms"), reply.Integer((c.now-w.since)/1000))
			}
			list = append(list, reply.Pairs(c.appendOrigin(info, &w.client)...))
			return len(list) < WaitersShown && c.shownBytes < TextsShown && !c.Exhausted()
		})
	}
	c.shown += len(list)
	return []reply.Value{reply.String("waiting"), reply.Integer(int64(n)), reply.String("waiters"), reply.List(list...)}
}

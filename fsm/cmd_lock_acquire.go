package fsm

import (
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/datatype"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that acquire, extend and release locks. See lock for the states of a lock.

var acquireRows = []row{
	{run: runLockAcquire, want: wantLock, Spec: &Spec{
		Name: "lock.acquire", Arity: -4, Flags: Write | DenyOOM | Blocking, First: 1, Last: 1, Step: 1,
		Group: "lock", Since: "redfence", Args: "name owner ttl-ms [WAIT ms] [ASYNC id] [SHARED | PERMITS n] [SESSION id] [DELAY ms] [NOTE text] [REENTRANT | HOLD id | EPHEMERAL]",
		Summary: "Takes a lock, and waits for it if WAIT says so. Returns the fencing token and the lease, or null if another owner holds the lock. An owner that asks again gets the same token. With ASYNC it returns WAITING instead of blocking",
	}},
	{run: runLockExtend, Spec: &Spec{
		Name: "lock.extend", Arity: -4, Widened: rule.HoldsNamed, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "lock", Since: "redfence", Args: "name owner ttl-ms [HOLD id]",
		Summary: "Makes the owner's lease end ttl-ms from now. Returns 1, or 0 if the owner does not hold the lock",
	}},
	{run: runLockRelease, Spec: &Spec{
		Name: "lock.release", Arity: -3, Widened: rule.HoldsNamed, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "lock", Since: "redfence", Args: "name owner [HOLD id | FINAL]",
		Summary: "Releases a lock. Returns 1, or 0 if the owner does not hold it. Repeated within a minute it returns the same. After FINAL the owner can't acquire the name for an hour",
	}},
}

// acquisition has the arguments of LOCK.ACQUIRE.
type acquisition struct {
	name, owner      string
	ttl              int64 // milliseconds, 0 for the session's
	wait             int64 // milliseconds to wait for, -1 if not given
	reserve          bool  // for a client in the queue: reserve the lock instead of granting it
	shared           bool
	permits          int64 // 0 for none
	session          *session
	delay            int64 // microseconds, -1 if not given
	note             *string
	hold             string // plainHold if not given
	reentrant        bool   // each grant is another hold
	connection       uint64 // of EPHEMERAL, 0 if not given
	noHolds          bool   // the entry at hand is older than HOLD and EPHEMERAL
	deadline         int64  // never if the lease is the session's
	sessionGiven     bool
	sessionID, ttlIn string
}

// several reports whether the lock may have several holders.
func (a *acquisition) several() bool { return a.shared || a.permits > 0 }

// parse reads the arguments. Options come in any order, each once. It returns the error for the client if one is wrong.
func (a *acquisition) parse(c *call) reply.Value {
	a.noHolds = !c.s.has(rule.HoldsNamed)
	if bad := a.parseOptions(c.args); bad.IsError() {
		return bad
	}
	return a.check(c)
}

// parseOptions reads the arguments as far as that needs no state.
func (a *acquisition) parseOptions(args []string) reply.Value {
	a.name, a.owner, a.ttlIn, a.delay, a.wait = args[1], args[2], args[3], -1, -1
	for i := 4; i < len(args); i++ {
		if ascii.Is(args[i], "shared") && !a.several() {
			a.shared = true
			continue
		}
		if ascii.Is(args[i], "reentrant") && !a.reentrant && a.hold == plainHold && !a.noHolds {
			a.reentrant = true
			continue
		}
		if i+1 == len(args) {
			return errSyntax
		}
		if bad := a.parseOption(args[i], args[i+1]); bad.IsError() {
			return bad
		}
		i++
	}
	return reply.Value{}
}

// parseOption reads an option that has a value.
func (a *acquisition) parseOption(word, value string) reply.Value {
	switch {
	case ascii.Is(word, "wait") && a.wait < 0:
		n, ok := ParseInt(value)
		if !ok || n < 0 || n > LeaseMillisMax {
			return errLockWait
		}
		a.wait = n
	case ascii.Is(word, "permits") && !a.several():
		n, ok := ParseInt(value)
		if !ok || n < 1 || n > PermitsMax {
			return errPermits
		}
		a.permits = n
	case ascii.Is(word, "session") && !a.sessionGiven:
		a.sessionGiven, a.sessionID = true, value
	case ascii.Is(word, "delay") && a.delay < 0:
		n, ok := ParseInt(value)
		if !ok || n < 0 || n > LockDelayMax {
			return errLockDelay
		}
		a.delay = n * 1000
	case ascii.Is(word, "note") && a.note == nil:
		if len(value) > NoteMax {
			return errNoteTooLong
		}
		a.note = &value
	case ascii.Is(word, "hold") && a.hold == plainHold && !a.reentrant && !a.noHolds:
		a.hold = value
		return checkHold(value)
	case ascii.Is(word, "ephemeral") && a.connection == 0 && !a.noHolds:
		var bad reply.Value
		a.connection, bad = parseConnection(value)
		return bad
	default:
		return errSyntax
	}
	return reply.Value{}
}

// check reads the lease and checks the arguments together.
func (a *acquisition) check(c *call) reply.Value {
	if bad := c.lockNames(a.owner, a.name); bad.IsError() {
		return bad
	}
	if a.connection != 0 && (a.reentrant || a.hold != plainHold) {
		return errEphemeralHold
	}
	bad := c.checkConnection(a.connection, a.owner, a.name)
	if bad.IsError() {
		return bad
	}
	if a.sessionGiven {
		return a.checkSession(c)
	}
	a.ttl, bad = c.lockMillis(a.ttlIn)
	if bad.IsError() {
		return bad
	}
	a.deadline = c.s.clock.deadlineAfter(a.ttl)
	return reply.Value{}
}

func (a *acquisition) checkSession(c *call) reply.Value {
	if a.ttlIn != "0" {
		return errSessionTTL
	}
	var bad reply.Value
	a.session, bad = c.session(a.sessionID)
	a.deadline = never
	return bad
}

// lockNames checks the owner and the names that a LOCK command has as arguments.
func (c *call) lockNames(owner string, names ...string) reply.Value {
	if c.db.space != SharedSpace {
		return ErrLockOnSeat
	}
	if owner == "" {
		return errNoOwner
	}
	if len(owner) > OwnerMax {
		return errOwnerTooLong
	}
	for _, name := range names {
		if bad := datatype.CheckSize(name, 0); bad.IsError() {
			return bad
		}
	}
	return reply.Value{}
}

// lockMillis reads the lease of a lock or a session in milliseconds.
func (c *call) lockMillis(text string) (int64, reply.Value) {
	n, ok := ParseInt(text)
	if !ok {
		return 0, errNotInteger
	}
	if n <= 0 || n > LeaseMillisMax {
		return 0, command.InvalidExpire(c.spec.Name)
	}
	return n, reply.Value{}
}

// lockOptions returns the options of a grant. An owner that asks again keeps the options before that it does not name anew.
func (a *acquisition) lockOptions(before *lockOptions) *lockOptions {
	o := lockOptions{session: before.sessionID(), delay: before.delayMicros(), note: before.noteText()}
	if a.session != nil {
		o.session = a.session.id
	}
	if a.delay >= 0 {
		o.delay = a.delay
	}
	if a.note != nil {
		o.note = strings.Clone(*a.note)
	}
	if before != nil {
		o.holds, o.connection = before.holds, before.connection
	}
	if a.connection != 0 {
		o.connection = a.connection
	}
	return o.orNil()
}

// newHolder returns the holder that the owner becomes. The caller gives it its token.
func (a *acquisition) newHolder(c *call) holder {
	x := holder{owner: strings.Clone(a.owner), deadline: a.deadline, options: a.lockOptions(nil)}
	if id := a.holdID(); id != plainHold {
		x.options = x.options.withHolds([]string{strings.Clone(id)})
		c.s.forgetRelease(c.db, a.name, a.owner, a.hold)
	}
	if a.reserve {
		x.reserved, x.deadline = true, c.s.clock.now+ReservationKept
	}
	return x
}

// holdID returns the id of the hold that the owner gets.
func (a *acquisition) holdID() string {
	if a.reentrant {
		return countedHold
	}
	return a.hold
}

// renewed returns x with the options that its owner asks for again, and a lease at least as long.
func (a *acquisition) renewed(c *call, x holder) holder {
	x.deadline, x.options = max(x.deadline, a.deadline), a.lockOptions(x.options)
	if a.reentrant || !x.options.hasHold(a.hold) {
		x.options = x.options.withHolds(append(slices.Clone(x.options.holdIDs()), strings.Clone(a.holdID())))
		c.s.forgetRelease(c.db, a.name, a.owner, a.hold)
	}
	return x
}

// sameSession reports whether the owner of a lock asks for it with the session that it has it by. With another one its lease might
// end early.
func (a *acquisition) sameSession(o *lockOptions) bool {
	if a.session == nil {
		return o.sessionID() == 0
	}
	return o.sessionID() == a.session.id
}

// sessionFull reports whether the session can't have another lock.
func (a *acquisition) sessionFull(c *call) bool {
	if a.session == nil {
		return false
	}
	x, ok := c.s.sessions.find(a.session.id)
	return ok && x.locks >= SessionLocksMax
}

func runLockAcquire(c *call) reply.Value {
	var a acquisition
	if bad := a.parse(c); bad.IsError() {
		return bad
	}
	l, bad := c.acquire(&a)
	switch {
	case bad.IsError():
		return bad
	case l.state == lockFree && a.wait > 0 && c.mayWait():
		w, _ := wantLock(c.args)
		return c.waitFor(w)
	case l.state == lockFree:
		return reply.NullArray
	}
	return c.grantReply(l, a.owner)
}

// grantReply returns the reply to the owner of a lock: its token and its lease.
func (c *call) grantReply(l lock, owner string) reply.Value {
	x, _ := l.holder(owner)
	return reply.List(reply.Integer(int64(x.token)), reply.Integer(c.grantedUntil(c.s.endOfHolder(&x))))
}

// grantedUntil returns the lease in a reply that grants a lock, -1 for one without end. It notes the lease, so that the node doesn't
// send the reply once the lease has run out.
func (c *call) grantedUntil(end int64) int64 {
	if end == never {
		return -1
	}
	left := lease.MillisLeft(end, c.s.clock.now)
	c.granted(left)
	return left
}

// acquire grants a lock, or reserves it. It returns a free lock if the owner can't have it now.
func (c *call) acquire(a *acquisition) (lock, reply.Value) {
	if c.s.finals.find(c.db.order, a.name, a.owner, finalHold, c.s.clock.now) {
		return lock{}, errOwnerFinal
	}
	l := c.lock(a.name)
	if l.holders != nil {
		c.Visit(c.s.endOverdue(c.db, l))
		l = c.lock(a.name)
		if l.holders == nil {
			return c.acquire(a)
		}
	}
	switch l.state {
	case lockFree:
		return c.acquireFree(a)
	case lockExclusive:
		return c.acquireExclusive(a, l)
	case lockShared:
		return c.acquireShared(a, l)
	case lockReserved:
		return c.acquireReserved(a, l)
	}
	return lock{}, reply.Value{} // delayed
}

// acquireFree acquires a lock that has no record on the shared port.
func (c *call) acquireFree(a *acquisition) (lock, reply.Value) {
	if c.findAny(a.name) != nil || !a.reserve && c.awaited(a.name) {
		return lock{}, reply.Value{}
	}
	if a.sessionFull(c) {
		return lock{}, errSessionFull
	}
	// A record that has passed its end but that no entry has ended yet goes first: its sessions and holders are not the new grant's.
	if r := c.db.keys.Get(a.name); r != nil {
		c.Visit(c.s.endDue(c.db, r))
	}
	if !a.several() && !a.reserve {
		return c.grantExclusive(a.name, a.newHolder(c)), reply.Value{}
	}
	h := newHolders(a.permits)
	h.exclusive = !a.several()
	return c.join(lock{holders: h}, a.name, a.newHolder(c)), reply.Value{}
}

// acquireExclusive acquires a lock with one owner. If that owner asks again it keeps its token.
func (c *call) acquireExclusive(a *acquisition, l lock) (lock, reply.Value) {
	x, holds := l.holder(a.owner)
	switch {
	case !holds:
		return lock{}, reply.Value{}
	case a.several():
		return lock{}, errOtherMode
	case !a.sameSession(x.options):
		return lock{}, errOtherSession
	case a.reserve:
		return l, reply.Value{} // its node will take the lock by another entry
	case a.holdsFull(x.options):
		return lock{}, errHoldsMax
	}
	fresh := a.renewed(c, x)
	l = c.renewHolder(l, fresh)
	if fresh.deadline != x.deadline {
		c.event('g', "expire", a.name)
	}
	return l, reply.Value{}
}

// acquireReserved acquires a lock that is reserved for one client, which alone can have it.
func (c *call) acquireReserved(a *acquisition, l lock) (lock, reply.Value) {
	_, holds := l.holder(a.owner)
	switch {
	case !holds:
		return lock{}, reply.Value{}
	case a.several():
		return lock{}, errOtherMode
	case a.reserve:
		return l, reply.Value{}
	}
	return c.grantReserved(l, a.newHolder(c)), reply.Value{}
}

// acquireShared acquires a lock that has holders, or places that are reserved for some. If a holder asks again it keeps its token.
func (c *call) acquireShared(a *acquisition, l lock) (lock, reply.Value) {
	h := l.holders
	x, holds := l.holder(a.owner)
	switch {
	case !a.several() && !holds:
		return lock{}, reply.Value{}
	case !a.several():
		return lock{}, errOtherMode
	case a.permits != h.permits && holds && (a.reserve || x.reserved):
		return lock{}, errOtherMode
	case a.permits != h.permits && h.permits == 0:
		return lock{}, errHeldAsShared
	case a.permits != h.permits && c.s.has(rule.PermitsReported):
		return lock{}, limited("%s: it has %d", errHeldAsPermits.Str, h.permits)
	case a.permits != h.permits:
		return lock{}, errHeldAsPermits
	case holds && a.reserve:
		return l, reply.Value{}
	case holds && x.reserved:
		return c.join(l, a.name, a.newHolder(c)), reply.Value{}
	case holds && !a.sameSession(x.options):
		return lock{}, errOtherSession
	case holds && a.holdsFull(x.options):
		return lock{}, errHoldsMax
	case holds:
		c.renewHolder(l, a.renewed(c, x))
		c.event(lockClass, "lock.extend", a.name)
		return c.lock(a.name), reply.Value{}
	case !a.reserve && c.awaited(a.name):
		return lock{}, reply.Value{}
	case h.delayedUntil > c.s.clock.now, h.permits > 0 && int64(h.Len()) >= h.permits:
		return lock{}, reply.Value{}
	case a.sessionFull(c):
		return lock{}, errSessionFull
	case h.Len() >= HoldersMax:
		return lock{}, errHoldersMax
	}
	return c.join(l, a.name, a.newHolder(c)), reply.Value{}
}

func runLockExtend(c *call) reply.Value {
	name, owner := c.args[1], c.args[2]
	if c.db.space != SharedSpace {
		return ErrLockOnSeat
	}
	ttl, bad := c.lockMillis(c.args[3])
	if bad.IsError() {
		return bad
	}
	hold, bad := parseHold(c.args[4:])
	if bad.IsError() {
		return bad
	}
	l := c.lock(name)
	x, ok := c.s.holder(l, owner)
	switch {
	case !ok || x.reserved || hold != plainHold && !x.options.hasHold(hold):
		return reply.Integer(0)
	case x.options.sessionID() != 0:
		return errExtendSession
	}
	end := c.s.clock.deadlineAfter(ttl)
	if x.options.isReentrant() {
		end = max(end, x.deadline) // another hold may rely on the lease as it is
	}
	x.deadline = end
	c.renewHolder(l, x)
	if l.state == lockExclusive {
		c.event('g', "expire", name)
	} else {
		c.event(lockClass, "lock.extend", name)
	}
	return reply.Integer(1)
}

// runLockRelease ends a hold of a lock's holder, or its reservation. An owner that asks again gets the same reply, since the first
// one may have been lost.
func runLockRelease(c *call) reply.Value {
	name, owner := c.args[1], c.args[2]
	if c.db.space != SharedSpace {
		return ErrLockOnSeat
	}
	options := c.args[3:]
	if isFinal(options) && c.s.has(rule.ReleasesFinal) {
		if bad := c.lockNames(owner, name); bad.IsError() {
			return bad
		}
		options = nil
		c.s.keepRelease(c.db, name, owner, finalHold)
	}
	hold, bad := parseHold(options)
	if bad.IsError() {
		return bad
	}
	l := c.lock(name)
	x, ok := c.s.holder(l, owner)
	if !ok || !c.releaseHold(l, x, x.options.endedBy(hold)) {
		return reply.Truth(c.s.released.find(c.db.order, name, owner, hold, c.s.clock.now))
	}
	if len(owner) <= OwnerMax {
		c.s.keepRelease(c.db, name, owner, hold)
	}
	return reply.Integer(1)
}

func isFinal(options []string) bool { return len(options) == 1 && ascii.Is(options[0], "final") }

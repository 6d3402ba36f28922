package fsm

import (
	"slices"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/reply"
)

// Locks are re-entrant by request: an owner may hold a lock several times, and keeps it until its last hold has ended. By HOLD it gives each
// hold an id, so that a command whose reply was lost can be repeated, and holds can end in any order. By REENTRANT they are only counted.
// Commands without either have one hold together, the plain one.

const (
	// plainHold is the id of the plain hold.
	plainHold = ""
	// countedHold is the id of each hold by REENTRANT. HOLD can't name it.
	countedHold = "\x00"
)

// holdBytes is what a hold counts for in memory, beside its id.
const holdBytes = 32

var onlyPlain, onlyCounted = []string{plainHold}, []string{countedHold}

// holdIDs returns the ids of the holds that an owner has, in the order in which it got them. An owner that never used HOLD has the plain one.
func (o *lockOptions) holdIDs() []string {
	if o == nil || o.holds == nil {
		return onlyPlain
	}
	return o.holds
}

func (o *lockOptions) hasHold(id string) bool { return slices.Contains(o.holdIDs(), id) }

// isReentrant reports whether the owner has several holds, or one with an id.
func (o *lockOptions) isReentrant() bool {
	return o != nil && o.holds != nil && !slices.Equal(o.holds, onlyCounted)
}

// endedBy returns the id of the hold that LOCK.RELEASE ends. Without HOLD those by REENTRANT end before the plain one, which may be that of
// a connection.
func (o *lockOptions) endedBy(hold string) string {
	if hold == plainHold && o.hasHold(countedHold) {
		return countedHold
	}
	return hold
}

// withHolds returns the options with other holds, at least one.
func (o *lockOptions) withHolds(ids []string) *lockOptions {
	fresh := lockOptions{session: o.sessionID(), delay: o.delayMicros(), note: o.noteText()}
	if !slices.Equal(ids, onlyPlain) {
		fresh.holds = ids
	}
	if slices.Contains(ids, plainHold) {
		fresh.connection = o.connectionID()
	}
	return fresh.orNil()
}

// holdsFull reports whether an owner with options can't have the hold that it asks for, since it has too many.
func (a *acquisition) holdsFull(options *lockOptions) bool {
	return len(options.holdIDs()) >= HoldsMax && (a.reentrant || !options.hasHold(a.hold))
}

// parseHold reads the option HOLD of LOCK.RELEASE and LOCK.EXTEND, which stands behind their other arguments.
func parseHold(args []string) (id string, bad reply.Value) {
	if len(args) == 0 {
		return plainHold, bad
	}
	if len(args) != 2 || !ascii.Is(args[0], "hold") {
		return "", errSyntax
	}
	return args[1], checkHold(args[1])
}

func checkHold(id string) reply.Value {
	if id == plainHold || id == countedHold || len(id) > HoldIDMax {
		return errHoldID
	}
	return reply.Value{}
}

// releaseHold ends one hold of x, a holder of l. It reports whether x had it. The last one frees the lock.
func (c *call) releaseHold(l lock, x holder, id string) bool {
	ids := x.options.holdIDs()
	i := slices.Index(ids, id)
	switch {
	case i < 0:
		return false
	case len(ids) > 1:
		x.options = x.options.withHolds(slices.Delete(slices.Clone(ids), i, i+1))
		c.renewHolder(l, x)
	case l.state == lockExclusive:
		c.remove(l.record)
		c.event(lockClass, "lock.release", l.record.key)
	default:
		c.s.endHolder(c.db, l, x.owner, false)
	}
	return true
}

// holdPairs describes what only LOCK.INFO of an owner has that used HOLD or EPHEMERAL.
func (c *call) holdPairs(o *lockOptions) (pairs []reply.Value) {
	if o.connectionID() != 0 {
		pairs = []reply.Value{reply.String("ephemeral"), reply.Integer(1)}
	}
	if !o.isReentrant() {
		return pairs
	}
	ids := slices.Repeat([]reply.Value{reply.String("")}, len(o.holds))
	for i, id := range o.holds {
		c.Visit(1)
		if id != countedHold {
			ids[i] = c.ownerText(id)
		}
	}
	return append(pairs, reply.String("holds"), reply.List(ids...))
}

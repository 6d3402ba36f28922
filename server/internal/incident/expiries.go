package incident

import (
	"hash/maphash"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/fsm"
)

// expiry is a grant that has expired. Its holder may still be working.
type expiry struct {
	id, session uint64
	name        string   // only with a session, whose commands name no lock
	owners      []uint64 // hashes; nil after remove
	holder      *fsm.Client
	token       uint64
	held, lease int64
	overdue     int64 // from the deadline to the entry that expired it
	at          instant
	next        *successor
	reported    position // of the first late command
	lateSeats   uint16   // bit i: seat i has got a late command
	db          uint8
	plain       bool // see fsm.Observation.PlainAcquire
	reader      bool
	overlapped  bool // reported with a successor
}

// successor is the first grant after an expiry.
type successor struct {
	client            *fsm.Client
	token             uint64
	granted, released instant
	grants            int64 // this one and all later ones
}

// isLateOnMajority notes a late command, and reports whether it completes a late request. Redlock clients send each to all seats, and one
// that is delayed on its way to a single seat proves nothing.
func (x *expiry) isLateOnMajority(space uint8, majority int) bool {
	x.lateSeats |= 1 << space
	if space != fsm.SharedSpace && bits.OnesCount16(x.lateSeats) < majority {
		return false
	}
	x.lateSeats = 0
	return true
}

// mayHaveWaited reports whether a late command may have arrived in time, and has overlapped with no rival. The leader proposes an entry at
// each deadline unless earlier ones are stuck, so an overdue expiry means that commands were queued. They follow within a few entries.
func (x *expiry) mayHaveWaited(now instant) bool {
	return now.lease-x.at.lease < x.overdue+min(x.overdue, backlogMax.Microseconds()) && (x.next == nil || x.next.granted == now)
}

// stallOf returns model.Incident.Stall for an expiry that was overdue by some microseconds.
func stallOf(overdue int64) time.Duration {
	if micros(overdue) < stallMin {
		return 0
	}
	return micros(overdue)
}

// isRenewedBy reports whether a script that can acquire the lock is the holder's late renewal, after a rival's turn. A client that reuses
// its owner for a new acquire sends the same command as for the expired grant.
func (x *expiry) isRenewedBy(o *fsm.Observation) bool {
	return x.next != nil && x.plain && o.MayRenew && o.Client.Name == x.holder.Name && o.Client.Library == x.holder.Library
}

// expiries is the table of recent expiries. Most keys that expire are never used again, so they can't push out the contested ones.
type expiries struct {
	byID              map[uint64][]*expiry // by nameID and by session id, oldest first
	recent, contested []*expiry            // oldest first
}

func (t *expiries) add(id uint64, o *fsm.Observation, at instant) {
	x := &expiry{id: id, holder: o.Client, token: o.Token, held: o.Held, lease: o.Lease, overdue: o.Overdue, at: at, db: o.DB, plain: o.PlainAcquire, reader: o.Reader}
	for _, owner := range o.Owners {
		if !isCounter(owner) {
			x.owners = append(x.owners, maphash.String(seed, owner))
		}
	}
	if x.owners == nil {
		return
	}
	if list := t.byID[id]; len(list) == expiriesPerName {
		t.remove(list[0])
	}
	t.byID[id] = append(t.byID[id], x)
	if o.Session != 0 && len(t.byID[o.Session]) < expiriesPerName && len(o.Key) <= sessionNameMax {
		x.session, x.name = o.Session, strings.Clone(o.Key)
		t.byID[x.session] = append(t.byID[x.session], x)
	}
	old := push(&t.recent, x, expiriesKept)
	if old != nil && old.owners != nil && old.next != nil {
		old = push(&t.contested, old, contestedKept)
	}
	if old != nil {
		t.remove(old)
	}
}

// sessionNameMax bounds the names that the table stores.
const sessionNameMax = 256

// isCounter reports whether a value is empty or a number below 1000. Scripts have such arguments by chance, so it identifies no owner.
func isCounter(value string) bool { return len(value) <= 3 && strings.Trim(value, "-0123456789") == "" }

// push appends x to a queue. If that exceeds limit, it removes the oldest element and returns it.
func push[T any](queue *[]*T, x *T, limit int) (oldest *T) {
	q := append(*queue, x)
	if len(q) > limit {
		oldest, q[0], q = q[0], nil, q[1:]
	}
	*queue = q
	return oldest
}

func (t *expiries) remove(x *expiry) {
	x.owners = nil
	for _, id := range [...]uint64{x.id, x.session} {
		if list := slices.DeleteFunc(t.byID[id], func(y *expiry) bool { return y == x }); len(list) > 0 {
			t.byID[id] = list
		} else {
			delete(t.byID, id)
		}
	}
}

// find returns the latest expiry of a lock whose owner is among args, or nil.
func (t *expiries) find(id uint64, args []string) *expiry {
	list := t.byID[id]
	if list == nil {
		return nil
	}
	for _, arg := range args {
		if len(arg) > fsm.OwnerMax {
			continue
		}
		owner := maphash.String(seed, arg)
		for _, x := range slices.Backward(list) {
			if slices.Contains(x.owners, owner) {
				return x
			}
		}
	}
	return nil
}

// forget removes the expiries of an owner that acquires the lock again, or tries to. Its next release belongs to that attempt.
func (t *expiries) forget(id uint64, args []string) {
	for x := t.find(id, args); x != nil; x = t.find(id, args) {
		t.remove(x)
	}
}

func (t *expiries) granted(id uint64, e *fsm.Event, now instant) {
	for _, x := range t.byID[id] {
		if x.reader && e.Shared {
			continue
		}
		if x.next == nil {
			x.next = &successor{client: e.Holder, token: e.Token, granted: now}
		}
		x.next.grants++
	}
}

// ended notes a successor's own release. After any other end of its grant it may still be working.
func (t *expiries) ended(id uint64, e *fsm.Event, now instant) {
	if e.Name != "release" || e.By != nil {
		return
	}
	for _, x := range t.byID[id] {
		if x.next != nil && x.next.token == e.Token {
			x.next.released = now
		}
	}
}

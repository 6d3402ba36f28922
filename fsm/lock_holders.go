package fsm

import (
	"math"
	"sync/atomic"

	"github.com/tidwall/btree"
)

// holder is one holder of a lock: an owner with its lease. It never changes: a new lease makes a new holder.
type holder struct {
	owner    string
	token    uint64 // the fencing token, 0 while reserved
	since    int64
	deadline int64  // end of its own lease, never if the lease is a session's
	reserved bool   // its place is kept for it until deadline; it has not taken the lock yet
	ttl      uint32 // see State.LeaseTTL
	options  *lockOptions
	client   *clientInfo
}

// holderBytes is what a holder counts for in memory, beside its texts.
const holderBytes = 250

func (x *holder) bytes() int64 { return holderBytes + int64(len(x.owner)) + x.options.bytes() }

// holders is the value of a record that is a lock in the state shared, reserved or delayed. A record's holders
// never change: a command changes a copy, which takes constant time.
type holders struct {
	permits      int64 // most holders at a time, 0 for any number (SHARED)
	exclusive    bool  // the lock is reserved for its only holder, which wants it exclusively
	delayedUntil int64 // lease clock until which nobody joins the holders, 0 for no delay
	byOwner      *btree.Map[string, *holder]
	byEnd        *btree.BTreeG[*holder] // by deadline and owner
	byToken      *btree.Map[uint64, *holder]
	size         int64

	// An entry ends a limited number of leases. While others are overdue, these caches save each command a scan of all holders. They
	// change no effect or charge.
	sweptAt  int64 // lease clock at which endOverdue last found no overdue holder
	held     atInstant[bool]
	delayEnd atInstant[int64]
}

// atInstant caches a value for one time of the lease clock. It is safe for concurrent use, as by reads.
type atInstant[T any] struct{ last atomic.Pointer[timedValue[T]] }

type timedValue[T any] struct {
	at    int64
	value T
}

func (c *atInstant[T]) get(now int64, compute func() T) T {
	v := c.last.Load()
	if v == nil || v.at != now {
		v = &timedValue[T]{now, compute()}
		c.last.Store(v)
	}
	return v.value
}

func newHolders(permits int64) *holders {
	return &holders{
		permits: permits,
		byOwner: new(btree.Map[string, *holder]),
		byToken: new(btree.Map[uint64, *holder]),
		byEnd:   btree.NewBTreeGOptions(endsBefore, btree.Options{NoLocks: true}),
	}
}

func endsBefore(a, b *holder) bool {
	if a.deadline != b.deadline {
		return a.deadline < b.deadline
	}
	return a.owner < b.owner
}

func (h *holders) Len() int     { return h.byOwner.Len() }
func (h *holders) Bytes() int64 { return h.size }

func (h *holders) copy() *holders {
	return &holders{
		permits: h.permits, exclusive: h.exclusive, delayedUntil: h.delayedUntil, size: h.size, sweptAt: h.sweptAt,
		byOwner: h.byOwner.Copy(), byEnd: h.byEnd.Copy(), byToken: h.byToken.Copy(),
	}
}

// put adds x, in the place of the holder with the same owner if there is one.
func (h *holders) put(x *holder) {
	h.remove(x.owner)
	h.byOwner.Set(x.owner, x)
	h.byEnd.Set(x)
	if !x.reserved {
		h.byToken.Set(x.token, x)
	}
	h.size += x.bytes()
}

func (h *holders) remove(owner string) {
	if x, ok := h.byOwner.Delete(owner); ok {
		h.byEnd.Delete(x)
		if !x.reserved {
			h.byToken.Delete(x.token)
		}
		h.size -= x.bytes()
	}
}

// nextDeadline returns when the lock changes next by itself: a holder's own lease ends, or the delay.
func (h *holders) nextDeadline() int64 {
	x, ok := h.byEnd.Min()
	switch {
	case !ok:
		return h.delayedUntil
	case h.delayedUntil > 0:
		return min(x.deadline, h.delayedUntil)
	}
	return x.deadline
}

// lastDeadline returns the end of the last lease or of the delay, which is the record's deadline. It is never
// while one of the leases is a session's.
func (h *holders) lastDeadline() int64 {
	if x, ok := h.byEnd.Max(); ok {
		return max(x.deadline, h.delayedUntil)
	}
	return h.delayedUntil
}

func (h *holders) write(sw *snapshotWriter) {
	sw.uint(uint64(h.permits))
	sw.flag(h.exclusive)
	sw.int(h.delayedUntil)
	sw.uint(uint64(h.Len()))
	h.byOwner.Scan(func(_ string, x *holder) bool {
		sw.text(x.owner)
		sw.flag(x.reserved)
		sw.uint(x.token)
		sw.int(x.since)
		sw.int(x.deadline)
		x.options.write(sw)
		sw.client(x.client)
		return sw.err == nil
	})
}

// readHolders reads what write wrote.
func (s *State) readHolders(sr *snapshotReader) *holders {
	h := newHolders(0)
	permits := sr.uint()
	h.permits, h.exclusive, h.delayedUntil = int64(min(permits, math.MaxInt32)), sr.uint() == 1, sr.int()
	n := sr.uint()
	if n == 0 && h.delayedUntil == 0 {
		sr.reject("the lock has neither holders nor a delay")
	}
	for ; n > 0 && sr.err == nil; n-- {
		x := &holder{owner: sr.text(), reserved: sr.uint() == 1, token: sr.uint(), since: sr.int(), deadline: sr.int()}
		x.options, x.client = s.readLockOptions(sr), sr.client()
		if sr.stores() {
			h.put(x)
		}
	}
	return h
}

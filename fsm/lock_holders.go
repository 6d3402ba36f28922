package fsm

import (
	"math"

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
	// sweptAt is the lease clock at which endOverdue last found no overdue holder. It is a cache that only entries use, and may change.
	sweptAt int64
}

// holderScans has the results of held and delayEnd during one entry, in which the lease clock stands still. An entry ends a limited number
// of leases, and while others are overdue each command would scan all holders. It changes no effect or charge.
type holderScans struct {
	active   bool // false between entries, when reads run concurrently
	held     map[*holders]bool
	delayEnd map[*holders]int64
}

// scanOnce returns the result of scan, which it calls once an entry for a large lock.
func scanOnce[T any](s *State, results *map[*holders]T, h *holders, scan func() T) T {
	if !s.scans.active || h.Len() < scannedHoldersMin {
		return scan()
	}
	v, known := (*results)[h]
	if !known {
		v = scan()
		if len(*results)%scansKept == 0 {
			*results = map[*holders]T{}
		}
		(*results)[h] = v
	}
	return v
}

// Each change of a lock makes new holders, so an entry keeps only scansKept results.
const scannedHoldersMin, scansKept = 64, 1024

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
	c := *h
	c.byOwner, c.byEnd, c.byToken = h.byOwner.Copy(), h.byEnd.Copy(), h.byToken.Copy()
	return &c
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

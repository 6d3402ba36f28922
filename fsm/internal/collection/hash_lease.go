package collection

import (
	"math"
	"sort"

	"github.com/tidwall/btree"

	"github.com/redfence/redfence/fsm/internal/lease"
)

// A field of a hash can have a lease (HEXPIRE). An expired field stays until RemoveExpired removes it.

// leaseBefore orders fields by deadline.
func leaseBefore(a, b *hashField) bool {
	if a.deadline != b.deadline {
		return a.deadline < b.deadline
	}
	return a.position < b.position
}

// indexLease adds a field to h.leases if it has a lease.
func (h *Hash) indexLease(f *hashField) {
	if f.deadline == lease.Never {
		return
	}
	if h.leases == nil {
		h.leases = btree.NewBTreeGOptions(leaseBefore, btree.Options{NoLocks: true})
	}
	h.leases.Set(f)
}

func (h *Hash) unindexLease(f *hashField) {
	if f.deadline != lease.Never {
		h.leases.Delete(f)
	}
}

// Deadline returns the deadline of a field, and whether the field exists. h may be nil.
func (h *Hash) Deadline(name string) (int64, bool) {
	if f := h.field(name); f != nil {
		return f.deadline, true
	}
	return 0, false
}

// SetDeadline changes the deadline of an existing field.
func (h *Hash) SetDeadline(name string, deadline int64) {
	old, _ := h.fields.Get(name)
	fresh := *old
	fresh.deadline = deadline
	h.replace(old, &fresh)
}

// View returns a read-only hash whose Len, Get, Deadline and Each hide the fields that have expired at now. Unlike Clone it doesn't
// write to h.
func (h *Hash) View(now int64) *Hash {
	view := *h
	view.viewed = now
	return &view
}

// EachDeadline visits the fields that have a lease, by rank, until visit returns false.
func (h *Hash) EachDeadline(visit func(rank int, deadline int64) bool) {
	rank := -1
	h.order.Scan(func(_ uint64, f *hashField) bool {
		rank++
		return f.deadline == lease.Never || visit(rank, f.deadline)
	})
}

// field returns a field, or nil. h may be nil.
func (h *Hash) field(name string) *hashField {
	if h == nil {
		return nil
	}
	f, ok := h.fields.Get(name)
	if !ok || f.deadline <= h.viewed {
		return nil
	}
	return f
}

// Leased returns the number of fields with a lease.
func (h *Hash) Leased() int {
	if h.leases == nil {
		return 0
	}
	return h.leases.Len()
}

// NextDeadline returns the earliest deadline of a field, or lease.Never.
func (h *Hash) NextDeadline() int64 {
	if h.Leased() == 0 {
		return lease.Never
	}
	f, _ := h.leases.Min()
	return f.deadline
}

// AllExpired reports whether every field has expired at now.
func (h *Hash) AllExpired(now int64) bool {
	if n := h.Leased(); n == 0 || n < h.Len() {
		return false
	}
	f, _ := h.leases.Max()
	return f.deadline <= now
}

// LastExpired returns the latest deadline of a field up to now, or 0.
func (h *Hash) LastExpired(now int64) (deadline int64) {
	if h.NextDeadline() <= now {
		h.leases.Descend(&hashField{deadline: now, position: math.MaxUint64}, func(f *hashField) bool {
			deadline = f.deadline
			return false
		})
	}
	return deadline
}

// countExpired returns the number of fields that have expired at now.
func (h *Hash) countExpired(now int64) int {
	if h.NextDeadline() > now {
		return 0
	}
	return sort.Search(h.leases.Len(), func(i int) bool {
		f, _ := h.leases.GetAt(i)
		return f.deadline > now
	})
}

// RemoveExpired removes up to n fields that have expired at now, and returns their number.
func (h *Hash) RemoveExpired(now int64, n int) (ended int) {
	for ; ended < n && h.NextDeadline() <= now; ended++ {
		f, _ := h.leases.Min()
		h.Remove(f.name)
	}
	return ended
}

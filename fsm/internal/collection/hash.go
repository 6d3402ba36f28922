package collection

import (
	"strings"

	"github.com/tidwall/btree"

	"github.com/redfence/redfence/fsm/internal/lease"
)

// Hash maps fields to values. Its order is that of insertion, as in a small hash of Redis.
type Hash struct {
	fields *btree.Map[string, *hashField]
	order  *btree.Map[uint64, *hashField]
	leases *btree.BTreeG[*hashField] // the fields with a lease, by deadline; nil until there is one
	next   uint64                    // the position of the next new field
	size   int64
	viewed int64 // of a View: the time at which it hides expired fields; else 0
}

// hashField is immutable: a new value is a new hashField.
type hashField struct {
	name, value string
	position    uint64
	deadline    int64  // on the lease clock; lease.Never if the field has no lease
	token       uint64 // see Fenced
}

// NewHash returns an empty hash.
func NewHash() *Hash {
	return &Hash{fields: new(btree.Map[string, *hashField]), order: new(btree.Map[uint64, *hashField])}
}

// Len implements Collection.
func (h *Hash) Len() int {
	if h == nil {
		return 0
	}
	return h.fields.Len() - h.countExpired(h.viewed)
}

// Bytes implements Collection.
func (h *Hash) Bytes() int64 { return h.size }

// Clone returns a copy that can be changed.
func (h *Hash) Clone() *Hash {
	if h == nil {
		return NewHash()
	}
	c := &Hash{fields: h.fields.Copy(), order: h.order.Copy(), next: h.next, size: h.size}
	if h.leases != nil {
		c.leases = h.leases.Copy()
	}
	return c
}

func (f *hashField) cost() int64 {
	n := 2*ElementBytes + int64(len(f.name)+len(f.value))
	if f.deadline != lease.Never {
		n += ElementBytes
	}
	return n
}

// Get returns the value of a field, and whether it exists. h may be nil.
func (h *Hash) Get(name string) (string, bool) {
	f := h.field(name)
	if f == nil {
		return "", false
	}
	return f.value, true
}

// Set gives a field a value and a deadline, which may be lease.Keep. An existing field keeps its rank and its token, and a new one gets its
// token from in.
func (h *Hash) Set(name, value string, deadline int64, in Issuer) {
	old, ok := h.fields.Get(name)
	f := &hashField{value: strings.Clone(value), position: h.next, deadline: deadline}
	if ok {
		f.name, f.position, f.token = old.name, old.position, old.token
	} else {
		f.name, f.token = strings.Clone(name), issue(in, name)
		h.next++
	}
	if deadline == lease.Keep {
		f.deadline = lease.Never
		if ok {
			f.deadline = old.deadline
		}
	}
	h.replace(old, f)
}

// replace stores f instead of old, which is nil for a new field.
func (h *Hash) replace(old, f *hashField) {
	if old != nil {
		h.size -= old.cost()
		h.unindexLease(old)
	}
	h.fields.Set(f.name, f)
	h.order.Set(f.position, f)
	h.size += f.cost()
	h.indexLease(f)
}

// Remove removes a field and reports whether it existed.
func (h *Hash) Remove(name string) bool {
	f, ok := h.fields.Delete(name)
	if ok {
		h.order.Delete(f.position)
		h.size -= f.cost()
		h.unindexLease(f)
	}
	return ok
}

// Each visits the fields in order until visit returns false. h may be nil.
func (h *Hash) Each(visit func(name, value string) bool) {
	if h != nil {
		h.order.Scan(func(_ uint64, f *hashField) bool { return f.deadline <= h.viewed || visit(f.name, f.value) })
	}
}

// At returns the field at a rank.
func (h *Hash) At(i int) (name, value string) {
	_, f, _ := h.order.GetAt(i)
	return f.name, f.value
}

// Token implements Fenced.
func (h *Hash) Token(name string, now int64) (uint64, bool) {
	f := h.field(name)
	if f == nil || f.deadline <= now {
		return 0, false
	}
	return f.token, true
}

// EachToken implements Fenced.
func (h *Hash) EachToken(visit func(name string, stored uint64) bool) {
	h.order.Scan(func(_ uint64, f *hashField) bool { return visit(f.name, f.token) })
}

// SetTokenAt implements Fenced.
func (h *Hash) SetTokenAt(rank int, token uint64) {
	_, old, _ := h.order.GetAt(rank)
	fresh := *old
	fresh.token = token
	h.replace(old, &fresh)
}

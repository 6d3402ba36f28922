package fsm

import (
	"strings"

	"github.com/tidwall/btree"

	"github.com/redfence/redfence/fsm/internal/lease"
)

// hash is fields with values, in the order in which the fields came, which is
// the order in which a small hash of Redis answers. hash_lease.go has the leases of fields.
type hash struct {
	fields *btree.Map[string, *hashField]
	order  *btree.Map[uint64, *hashField]
	leases *btree.BTreeG[*hashField] // the fields with a lease, by its end; nil until there is one
	next   uint64                    // the place of the next new field
	size   int64
	viewed int64 // of a view: the lease clock, by which it leaves out fields whose lease has ended; else 0
}

// hashField never changes: another value is another hashField.
type hashField struct {
	name, value string
	place       uint64
	deadline    int64  // on the lease clock; never if the field has no lease
	token       uint64 // see record.resolve
}

func newHash() *hash {
	return &hash{fields: new(btree.Map[string, *hashField]), order: new(btree.Map[uint64, *hashField])}
}

func (h *hash) len() int     { return h.fields.Len() - h.countEnded(h.viewed) }
func (h *hash) bytes() int64 { return h.size }

func (h *hash) clone() object {
	c := &hash{fields: h.fields.Copy(), order: h.order.Copy(), next: h.next, size: h.size}
	if h.leases != nil {
		c.leases = h.leases.Copy()
	}
	return c
}

func (f *hashField) cost() int64 {
	n := 2*elementCost + int64(len(f.name)+len(f.value))
	if f.deadline != never {
		n += elementCost
	}
	return n
}

// get reads a field. It may be asked of no hash.
func (h *hash) get(name string) (string, bool) {
	f := h.field(name)
	if f == nil {
		return "", false
	}
	return f.value, true
}

// set gives a field a value, and a lease until deadline. A field that is there keeps its place and its token, and its lease if the deadline
// is keptEnd. A new field gets its token from in.
func (h *hash) set(name, value string, deadline int64, in *issuer) {
	old, ok := h.fields.Get(name)
	f := &hashField{value: strings.Clone(value), place: h.next, deadline: deadline}
	if ok {
		f.name, f.place, f.token = old.name, old.place, old.token
	} else {
		f.name, f.token = strings.Clone(name), in.token(name)
		h.next++
	}
	if deadline == lease.Keep {
		if f.deadline = never; ok {
			f.deadline = old.deadline
		}
	}
	h.replace(old, f)
}

// replace puts a field in the place of old, which is nil if it is new.
func (h *hash) replace(old, f *hashField) {
	if old != nil {
		h.size -= old.cost()
		h.unlease(old)
	}
	h.fields.Set(f.name, f)
	h.order.Set(f.place, f)
	h.size += f.cost()
	h.lease(f)
}

func (h *hash) remove(name string) bool {
	f, ok := h.fields.Delete(name)
	if ok {
		h.order.Delete(f.place)
		h.size -= f.cost()
		h.unlease(f)
	}
	return ok
}

// each visits the fields in their order until visit answers false. It may be
// asked of no hash.
func (h *hash) each(visit func(name, value string) bool) {
	if h != nil {
		h.order.Scan(func(_ uint64, f *hashField) bool { return f.deadline <= h.viewed || visit(f.name, f.value) })
	}
}

// at is the field at a rank of the order.
func (h *hash) at(i int) (name, value string) {
	_, f, _ := h.order.GetAt(i)
	return f.name, f.value
}

func (h *hash) storedToken(name string, now int64) (uint64, bool) {
	f := h.field(name)
	if f == nil || f.deadline <= now {
		return 0, false
	}
	return f.token, true
}

func (h *hash) eachToken(visit func(name string, stored uint64) bool) {
	h.order.Scan(func(_ uint64, f *hashField) bool { return visit(f.name, f.token) })
}

func (h *hash) setTokenAt(rank int, token uint64) {
	_, old, _ := h.order.GetAt(rank)
	fresh := *old
	fresh.token = token
	h.replace(old, &fresh)
}

func (h *hash) write(sw *snapshotWriter) {
	sw.uint(uint64(h.len()))
	h.each(func(name, value string) bool {
		sw.text(name)
		sw.text(value)
		return sw.err == nil
	})
	h.writeLeases(sw)
}

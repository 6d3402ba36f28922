package fsm

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/tidwall/btree"
)

// nameTree holds the records of one database in the order of their names' hashes,
// which is the same on all nodes. To compare two hashes touches no text: among a
// million names, to search in the order of the texts takes three times as long. It is
// also what SCAN's cursors count in. Two names with one hash are rare, unless somebody
// seeks them.
type nameTree struct {
	first *btree.Map[uint64, *record] // by hash, the least name that has it
	twins *btree.Map[string, *record] // all others, by twinID
}

func newNameTree() nameTree {
	return nameTree{new(btree.Map[uint64, *record]), new(btree.Map[string, *record])}
}

// hashedEnd is how much of each end of a long name is hashed. A command costs the same
// whatever it names, also what is too long to be there.
const hashedEnd = 512

// hashOf is FNV-1a, of a long name's length and ends. Snapshots are written in its order,
// so it can't change.
func hashOf(name string) uint64 {
	h := uint64(14695981039346656037)
	if len(name) > 2*hashedEnd {
		h = fnv(h^uint64(len(name)), name[:hashedEnd])
		name = name[len(name)-hashedEnd:]
	}
	return fnv(h, name)
}

func fnv(h uint64, s string) uint64 {
	for i := 0; i < len(s); i++ {
		h = (h ^ uint64(s[i])) * 1099511628211
	}
	return h
}

// twinID sorts by hash and name.
func twinID(hash uint64, name string) string {
	return string(binary.BigEndian.AppendUint64(nil, hash)) + name
}

// copy shares everything until one side changes.
func (n nameTree) copy() nameTree { return nameTree{n.first.Copy(), n.twins.Copy()} }

func (n nameTree) len() int { return n.first.Len() + n.twins.Len() }

// get finds the record of a name, nil if there is none.
func (n nameTree) get(name string) *record { return n.find(hashOf(name), name) }

func (n nameTree) find(hash uint64, name string) *record {
	r, ok := n.first.Get(hash)
	if ok && r.key != name {
		r, _ = n.twins.Get(twinID(hash, name))
	}
	return r
}

// insert makes r the record of its name and gives back the one it replaces, if any.
func (n nameTree) insert(hash uint64, r *record) *record {
	old, replaced := n.first.Set(hash, r)
	if !replaced || old.key == r.key {
		return old
	}
	twin := old
	if old.key < r.key {
		n.first.Set(hash, old)
		twin = r
	}
	old, _ = n.twins.Set(twinID(hash, twin.key), twin)
	return old
}

// remove removes the record of a name.
func (n nameTree) remove(hash uint64, name string) {
	r, ok := n.first.Delete(hash)
	switch {
	case !ok:
	case r.key != name:
		n.first.Set(hash, r)
		n.twins.Delete(twinID(hash, name))
	default:
		n.twinsFrom(hash, "", func(next *record) bool {
			n.twins.Delete(twinID(hash, next.key))
			n.first.Set(hash, next)
			return false
		})
	}
}

// twinsFrom visits the records of a hash but the first, from a name on, while visit says
// so, and then says whether it always did.
func (n nameTree) twinsFrom(hash uint64, name string, visit func(*record) bool) bool {
	if n.twins.Len() == 0 {
		return true
	}
	more, of := true, twinID(hash, "")
	n.twins.Ascend(of+name, func(id string, r *record) bool {
		if !strings.HasPrefix(id, of) {
			return false
		}
		more = visit(r)
		return more
	})
	return more
}

// each visits the records in order, from those whose hash is at least this, while
// visit says so.
func (n nameTree) each(from uint64, visit func(hash uint64, r *record) bool) {
	n.first.Ascend(from, func(hash uint64, r *record) bool {
		return visit(hash, r) && n.twinsFrom(hash, "", func(r *record) bool { return visit(hash, r) })
	})
}

// next is the first record behind a name, whether that is there or not; nil at the end.
func (n nameTree) next(name string) *record { return n.behind(hashOf(name), name) }

func (n nameTree) behind(hash uint64, name string) (out *record) {
	if r, ok := n.first.Get(hash); ok && r.key > name {
		return r
	}
	n.twinsFrom(hash, name, func(r *record) bool {
		if r.key != name {
			out = r
		}
		return out == nil
	})
	if out == nil && hash < math.MaxUint64 {
		n.first.Ascend(hash+1, func(_ uint64, r *record) bool {
			out = r
			return false
		})
	}
	return out
}

// at is one of the records: each has a place from 0 to len()-1.
func (n nameTree) at(i int) *record {
	_, r, ok := n.first.GetAt(i)
	if !ok {
		_, r, _ = n.twins.GetAt(i - n.first.Len())
	}
	return r
}

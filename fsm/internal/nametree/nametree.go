// Package nametree has the ordered map in which a database keeps its keys.
//
// The order is that of the names' hashes, and of the names where hashes collide. It is the same on all nodes, and snapshots and SCAN's
// cursors depend on it. Comparing hashes reads no string: among a million names, a search in the order of the strings takes three times as
// long. Collisions are rare unless a client seeks them, and then cost logarithmic time.
//
// The hash is SCAN's cursor, so a cursor stays valid on every node and through every change. In return, KEYS, SCAN and LOCK.LIST return
// names in no useful order, as in Redis. Names that collide share one page of SCAN, which fails if that page is too large. A hash table
// beside the tree would not save the search for each write, and a hash table alone has no cheap copy for snapshots.
//
// Reads may run concurrently. Copy counts as a write.
package nametree

import (
	"encoding/binary"
	"math"
	"strings"

	"github.com/tidwall/btree"
)

// Named is an item of a Tree.
type Named interface{ Name() string }

// Tree maps names to items. Methods that take a hash require that it is the Hash of the name.
type Tree[T Named] struct {
	first      *btree.Map[uint64, T] // by hash, the least name that has it
	collisions *btree.Map[string, T] // all others, by collisionID
}

// New returns an empty tree.
func New[T Named]() Tree[T] {
	return Tree[T]{new(btree.Map[uint64, T]), new(btree.Map[string, T])}
}

// HashedEnd is how many bytes of each end of a long name are hashed. So a command costs the same for any name, also one that is too long to
// exist.
const HashedEnd = 512

// Hash returns the FNV-1a hash of a name, or of a long name's length and ends. Snapshots are written in its order, so it can't change.
func Hash(name string) uint64 {
	h := uint64(14695981039346656037)
	if len(name) > 2*HashedEnd {
		h = fnv(h^uint64(len(name)), name[:HashedEnd])
		name = name[len(name)-HashedEnd:]
	}
	return fnv(h, name)
}

func fnv(h uint64, s string) uint64 {
	for i := 0; i < len(s); i++ {
		h = (h ^ uint64(s[i])) * 1099511628211
	}
	return h
}

// collisionID returns a string that sorts by hash and name.
func collisionID(hash uint64, name string) string {
	return string(binary.BigEndian.AppendUint64(nil, hash)) + name
}

// Copy returns a copy in constant time. Both trees share their nodes until one changes.
func (n Tree[T]) Copy() Tree[T] { return Tree[T]{n.first.Copy(), n.collisions.Copy()} }

// Len returns the number of items.
func (n Tree[T]) Len() int { return n.first.Len() + n.collisions.Len() }

// Get returns the item with a name, or the zero T.
func (n Tree[T]) Get(name string) T { return n.Find(Hash(name), name) }

// Find is Get for a caller that has the hash.
func (n Tree[T]) Find(hash uint64, name string) T {
	r, ok := n.first.Get(hash)
	if ok && r.Name() != name {
		r, _ = n.collisions.Get(collisionID(hash, name))
	}
	return r
}

// Insert stores r under its name, and returns the item that it replaces, or the zero T.
func (n Tree[T]) Insert(hash uint64, r T) T {
	old, replaced := n.first.Set(hash, r)
	if !replaced || old.Name() == r.Name() {
		return old
	}
	collision := old
	if old.Name() < r.Name() {
		n.first.Set(hash, old)
		collision = r
	}
	old, _ = n.collisions.Set(collisionID(hash, collision.Name()), collision)
	return old
}

// Remove removes the item with a name, if there is one.
func (n Tree[T]) Remove(hash uint64, name string) {
	r, ok := n.first.Delete(hash)
	switch {
	case !ok:
	case r.Name() != name:
		n.first.Set(hash, r)
		n.collisions.Delete(collisionID(hash, name))
	default:
		n.collisionsFrom(hash, "", func(next T) bool {
			n.collisions.Delete(collisionID(hash, next.Name()))
			n.first.Set(hash, next)
			return false
		})
	}
}

// collisionsFrom visits the items of a hash except the first, from a name on, until visit returns false. It reports whether it reached
// their end.
func (n Tree[T]) collisionsFrom(hash uint64, name string, visit func(T) bool) bool {
	if n.collisions.Len() == 0 {
		return true
	}
	more, of := true, collisionID(hash, "")
	n.collisions.Ascend(of+name, func(id string, r T) bool {
		if !strings.HasPrefix(id, of) {
			return false
		}
		more = visit(r)
		return more
	})
	return more
}

// Each visits the items in order, from the hash from on, until visit returns false.
func (n Tree[T]) Each(from uint64, visit func(hash uint64, r T) bool) {
	n.first.Ascend(from, func(hash uint64, r T) bool {
		return visit(hash, r) && n.collisionsFrom(hash, "", func(r T) bool { return visit(hash, r) })
	})
}

// Next returns the first item after a name, which need not exist, or the zero T.
func (n Tree[T]) Next(name string) T { return n.after(Hash(name), name) }

func (n Tree[T]) after(hash uint64, name string) (out T) {
	if r, ok := n.first.Get(hash); ok && r.Name() > name {
		return r
	}
	exhausted := n.collisionsFrom(hash, name, func(r T) bool {
		if r.Name() == name {
			return true
		}
		out = r
		return false
	})
	if exhausted && hash < math.MaxUint64 {
		return n.From(hash + 1)
	}
	return out
}

// From returns the first item whose hash is at least hash, or the zero T.
func (n Tree[T]) From(hash uint64) (out T) {
	n.first.Ascend(hash, func(_ uint64, r T) bool {
		out = r
		return false
	})
	return out
}

// At returns the item with an index from 0 to Len()-1. Indexes don't follow the order of Each.
func (n Tree[T]) At(i int) T {
	_, r, ok := n.first.GetAt(i)
	if !ok {
		_, r, _ = n.collisions.GetAt(i - n.first.Len())
	}
	return r
}

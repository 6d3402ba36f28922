package collection

import (
	"strconv"
	"strings"

	"github.com/tidwall/btree"

	"github.com/redfence/redfence/fsm/internal/number"
)

// Set is a set of strings. Integers come first and by value, as in a small set of integers in Redis, then all other members by their bytes.
type Set struct {
	ints   *btree.Map[int64, struct{}]
	others *btree.Map[string, struct{}]
	size   int64
}

// NewSet returns an empty set.
func NewSet() *Set {
	return &Set{ints: new(btree.Map[int64, struct{}]), others: new(btree.Map[string, struct{}])}
}

// Len implements Collection.
func (s *Set) Len() int {
	if s == nil {
		return 0
	}
	return s.ints.Len() + s.others.Len()
}

// Bytes implements Collection.
func (s *Set) Bytes() int64 { return s.size }

// Clone returns a copy that can be changed.
func (s *Set) Clone() *Set {
	if s == nil {
		return NewSet()
	}
	return &Set{ints: s.ints.Copy(), others: s.others.Copy(), size: s.size}
}

// Has reports whether the set contains member. s may be nil.
func (s *Set) Has(member string) bool {
	if s == nil {
		return false
	}
	if n, ok := number.ParseInt(member); ok {
		_, ok = s.ints.Get(n)
		return ok
	}
	_, ok := s.others.Get(member)
	return ok
}

// Add adds a member and reports whether it is new.
func (s *Set) Add(member string) bool {
	if s.Has(member) {
		return false
	}
	if n, ok := number.ParseInt(member); ok {
		s.ints.Set(n, struct{}{})
	} else {
		s.others.Set(strings.Clone(member), struct{}{})
	}
	s.size += stringBytes(member)
	return true
}

// Remove removes a member and reports whether it existed.
func (s *Set) Remove(member string) bool {
	if !s.Has(member) {
		return false
	}
	if n, ok := number.ParseInt(member); ok {
		s.ints.Delete(n)
	} else {
		s.others.Delete(member)
	}
	s.size -= stringBytes(member)
	return true
}

// At returns the member at a rank.
func (s *Set) At(i int) string {
	if i < s.ints.Len() {
		n, _, _ := s.ints.GetAt(i)
		return strconv.FormatInt(n, 10)
	}
	member, _, _ := s.others.GetAt(i - s.ints.Len())
	return member
}

// Each visits the members in order until visit returns false. s may be nil.
func (s *Set) Each(visit func(member string) bool) {
	if s == nil {
		return
	}
	ended := false
	s.ints.Scan(func(n int64, _ struct{}) bool {
		ended = !visit(strconv.FormatInt(n, 10))
		return !ended
	})
	if !ended {
		s.others.Scan(func(member string, _ struct{}) bool { return visit(member) })
	}
}

// OnlyIntegers reports whether every member is an integer.
func (s *Set) OnlyIntegers() bool { return s.others.Len() == 0 }

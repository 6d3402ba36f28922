package collection

import (
	"sort"
	"strings"

	"github.com/tidwall/btree"
)

// SortedSet is a set of members with scores. A member's rank is its index in the order of (score, name).
type SortedSet struct {
	scores *btree.Map[string, scored]
	order  *btree.BTreeG[Member]
	size   int64
	// KeepNegativeZero is for a result that is not stored. It may show the score -0, which Redis's small sorted sets store as 0.
	KeepNegativeZero bool
}

// scored holds the score and the token of a member.
type scored struct {
	score float64
	token uint64 // see Fenced
}

// Member is an element of a SortedSet.
type Member struct {
	Score float64
	Name  string
}

// memberBefore orders members. No score is NaN; -0 and 0 are the same score.
func memberBefore(a, b Member) bool {
	if a.Score != b.Score {
		return a.Score < b.Score
	}
	return a.Name < b.Name
}

// NewSortedSet returns an empty sorted set.
func NewSortedSet() *SortedSet {
	return &SortedSet{
		scores: new(btree.Map[string, scored]),
		order:  btree.NewBTreeGOptions(memberBefore, btree.Options{NoLocks: true}),
	}
}

// Len implements Collection.
func (z *SortedSet) Len() int {
	if z == nil {
		return 0
	}
	return z.scores.Len()
}

// Bytes implements Collection.
func (z *SortedSet) Bytes() int64 { return z.size }

// Clone returns a copy that can be changed.
func (z *SortedSet) Clone() *SortedSet {
	if z == nil {
		return NewSortedSet()
	}
	return &SortedSet{scores: z.scores.Copy(), order: z.order.Copy(), size: z.size}
}

func memberBytes(member string) int64 { return 2*ElementBytes + int64(len(member)) }

// Score returns the score of a member, and whether it exists. z may be nil.
func (z *SortedSet) Score(member string) (float64, bool) {
	if z == nil {
		return 0, false
	}
	e, ok := z.scores.Get(member)
	return e.score, ok
}

// Set gives a member a score, which must not be NaN. An existing member keeps its token, and a new one gets it from in.
func (z *SortedSet) Set(member string, score float64, in Issuer) {
	e, ok := z.scores.Get(member)
	if ok {
		z.order.Delete(Member{e.score, member})
	} else {
		e.token = issue(in, member)
		z.size += memberBytes(member)
	}
	if !z.KeepNegativeZero {
		score += 0 // makes 0 of -0
	}
	member = strings.Clone(member)
	z.scores.Set(member, scored{score, e.token})
	z.order.Set(Member{score, member})
}

// Remove removes a member and reports whether it existed.
func (z *SortedSet) Remove(member string) bool {
	e, ok := z.scores.Delete(member)
	if ok {
		z.order.Delete(Member{e.score, member})
		z.size -= memberBytes(member)
	}
	return ok
}

// At returns the member at a rank.
func (z *SortedSet) At(i int) Member {
	m, _ := z.order.GetAt(i)
	return m
}

// Search returns the lowest rank for which f is true, or Len. It requires that f is false up to some rank and true from there on.
func (z *SortedSet) Search(f func(Member) bool) int {
	return sort.Search(z.Len(), func(i int) bool { return f(z.At(i)) })
}

// Rank returns the rank of an existing member.
func (z *SortedSet) Rank(m Member) int {
	return z.Search(func(x Member) bool { return !memberBefore(x, m) })
}

// Range returns the members with the ranks [from, to).
func (z *SortedSet) Range(from, to int) []Member {
	out := make([]Member, 0, max(0, to-from))
	if from >= to {
		return out
	}
	z.order.Ascend(z.At(from), func(m Member) bool {
		out = append(out, m)
		return len(out) < to-from
	})
	return out
}

// Token implements Fenced.
func (z *SortedSet) Token(member string, _ int64) (uint64, bool) {
	e, ok := z.scores.Get(member)
	return e.token, ok
}

// EachToken implements Fenced.
func (z *SortedSet) EachToken(visit func(member string, stored uint64) bool) {
	z.scores.Scan(func(member string, e scored) bool { return visit(member, e.token) })
}

// SetTokenAt implements Fenced.
func (z *SortedSet) SetTokenAt(rank int, token uint64) {
	member, e, _ := z.scores.GetAt(rank)
	z.scores.Set(member, scored{e.score, token})
}

// Each visits the members by rank until visit returns false.
func (z *SortedSet) Each(visit func(Member) bool) { z.order.Scan(visit) }

// EachByName visits the members in the order of their names, as EachToken does, until visit returns false.
func (z *SortedSet) EachByName(visit func(Member) bool) {
	z.scores.Scan(func(name string, e scored) bool { return visit(Member{e.score, name}) })
}

// NameAt returns the member at a rank of the order of names.
func (z *SortedSet) NameAt(rank int) string {
	name, _, _ := z.scores.GetAt(rank)
	return name
}

package collection

import (
	"slices"
	"strconv"
	"testing"

	"github.com/redfence/redfence/fsm/internal/lease"
)

// counter issues the tokens 1, 2, 3, ...
type counter uint64

func (c *counter) Token(string) uint64 {
	*c++
	return uint64(*c)
}

// TestCloneLeavesTheOriginal: snapshots and rollbacks keep the original while a command changes the clone.
func TestCloneLeavesTheOriginal(t *testing.T) {
	h, l, s, z := (*Hash)(nil).Clone(), (*List)(nil).Clone(), (*Set)(nil).Clone(), (*SortedSet)(nil).Clone()
	h.Set("a", "1", 5, nil)
	l.Push("a", false)
	s.Add("a")
	z.Set("a", 1, nil)
	h2, l2, s2, z2 := h.Clone(), l.Clone(), s.Clone(), z.Clone()
	h2.RemoveExpired(5, 1)
	l2.Pop(true)
	s2.Remove("a")
	z2.Remove("a")
	for _, pair := range [][2]Collection{{h, h2}, {l, l2}, {s, s2}, {z, z2}} {
		if original, clone := pair[0], pair[1]; original.Len() != 1 || original.Bytes() == 0 || clone.Len() != 0 || clone.Bytes() != 0 {
			t.Errorf("%T: the original has %d elements and %d bytes, the clone %d and %d", original, original.Len(), original.Bytes(), clone.Len(), clone.Bytes())
		}
	}
	if h.NextDeadline() != 5 || h2.NextDeadline() != lease.Never {
		t.Errorf("the next deadlines are %d and %d", h.NextDeadline(), h2.NextDeadline())
	}
}

// TestOnlyNewMembersGetTokens: a member keeps its token through a change of its value or score.
func TestOnlyNewMembersGetTokens(t *testing.T) {
	h, z := NewHash(), NewSortedSet()
	var forHash, forSet counter
	for i, name := range []string{"a", "b", "a"} {
		h.Set(name, strconv.Itoa(i), lease.Never, &forHash)
		z.Set(name, float64(i), &forSet)
	}
	for _, v := range []Fenced{h, z} {
		a, _ := v.Token("a", 0)
		b, _ := v.Token("b", 0)
		if a != 1 || b != 2 || forHash != 2 || forSet != 2 {
			t.Errorf("%T: the tokens are %d and %d, and %d and %d were issued", v, a, b, forHash, forSet)
		}
	}
}

func TestViewHidesExpiredFields(t *testing.T) {
	h := NewHash()
	h.Set("early", "1", 5, nil)
	h.Set("late", "2", 6, nil)
	view := h.View(5)
	var names []string
	view.Each(func(name, _ string) bool {
		names = append(names, name)
		return true
	})
	if _, ok := view.Get("early"); ok || view.Len() != 1 || !slices.Equal(names, []string{"late"}) || h.Len() != 2 {
		t.Errorf("the view has %q and the length %d, the hash the length %d", names, view.Len(), h.Len())
	}
}

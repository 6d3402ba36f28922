package collection

import (
	"strings"

	"github.com/tidwall/btree"
)

// List is a sequence of strings. Each has a position, a number that grows from head to tail and has gaps where an element was removed.
type List struct {
	items *btree.Map[int64, string]
	size  int64
}

// NewList returns an empty list.
func NewList() *List { return &List{items: new(btree.Map[int64, string])} }

// Len implements Collection.
func (l *List) Len() int {
	if l == nil {
		return 0
	}
	return l.items.Len()
}

// Bytes implements Collection.
func (l *List) Bytes() int64 { return l.size }

// Clone returns a copy that can be changed.
func (l *List) Clone() *List {
	if l == nil {
		return NewList()
	}
	return &List{items: l.items.Copy(), size: l.size}
}

// Push adds an element at the head or the tail.
func (l *List) Push(element string, head bool) { l.PushOwned(strings.Clone(element), head) }

// PushOwned is Push without the copy, for a string that the state machine owns already. An element that moves between lists is stored once,
// however often it moves.
func (l *List) PushOwned(element string, head bool) {
	position := int64(0)
	if head {
		if first, _, ok := l.items.Min(); ok {
			position = first - 1
		}
	} else if last, _, ok := l.items.Max(); ok {
		position = last + 1
	}
	l.items.Set(position, element)
	l.size += stringBytes(element)
}

// Pop removes and returns the element at the head or the tail. It requires that the list is not empty.
func (l *List) Pop(head bool) string {
	take := l.items.PopMax
	if head {
		take = l.items.PopMin
	}
	_, element, _ := take()
	l.size -= stringBytes(element)
	return element
}

// At returns the element at an index; a negative one counts from the tail. l may be nil.
func (l *List) At(i int64) (string, bool) {
	if i < 0 {
		i += int64(l.Len())
	}
	if i < 0 || i >= int64(l.Len()) {
		return "", false
	}
	_, element, _ := l.items.GetAt(int(i))
	return element, true
}

// SetAt replaces the element at an index, which must exist.
func (l *List) SetAt(i int, element string) {
	position, old, _ := l.items.GetAt(i)
	l.items.Set(position, strings.Clone(element))
	l.size += stringBytes(element) - stringBytes(old)
}

// RemoveAt removes n elements from index i on.
func (l *List) RemoveAt(i, n int) {
	for range n {
		_, element, _ := l.items.DeleteAt(i)
		l.size -= stringBytes(element)
	}
}

// InsertAt inserts an element at an index from 0 to Len. The elements on its shorter side move by one position.
func (l *List) InsertAt(i int, element string) {
	if i > l.Len()/2 {
		after := l.Range(i, l.Len())
		l.RemoveAt(i, len(after))
		l.Push(element, false)
		for _, t := range after {
			l.PushOwned(t, false)
		}
		return
	}
	before := l.Range(0, i)
	l.RemoveAt(0, i)
	l.Push(element, true)
	for k := len(before) - 1; k >= 0; k-- {
		l.PushOwned(before[k], true)
	}
}

// Range returns the elements with the indexes [from, to).
func (l *List) Range(from, to int) []string {
	out := make([]string, 0, max(0, to-from))
	if from >= to {
		return out
	}
	first, _, _ := l.items.GetAt(from)
	l.items.Ascend(first, func(_ int64, element string) bool {
		out = append(out, element)
		return len(out) < to-from
	})
	return out
}

// Each visits the elements from the head, or from the tail, until visit returns false.
func (l *List) Each(fromTail bool, visit func(i int, element string) bool) {
	i := 0
	if fromTail {
		i = l.Len() - 1
		l.items.Reverse(func(_ int64, element string) bool {
			i--
			return visit(i+1, element)
		})
		return
	}
	l.items.Scan(func(_ int64, element string) bool {
		i++
		return visit(i-1, element)
	})
}

package fsm

import (
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/rule"
)

// writeValue writes the elements of a record that is no string. Two values that give the same replies have the same bytes.
func (sw *snapshotWriter) writeValue(v collection.Collection) {
	if h, ok := v.(*holders); ok {
		h.write(sw)
		return
	}
	sw.uint(uint64(v.Len()))
	text := func(s string) bool {
		sw.text(s)
		return sw.err == nil
	}
	switch v := v.(type) {
	case *collection.Hash:
		v.Each(func(name, value string) bool { return text(name) && text(value) })
		sw.writeFieldLeases(v)
	case *collection.List:
		v.Each(false, func(_ int, element string) bool { return text(element) })
	case *collection.Set:
		v.Each(text)
	case *collection.SortedSet:
		v.EachByName(func(m collection.Member) bool {
			sw.text(m.Name)
			sw.float(m.Score)
			return sw.err == nil
		})
	}
}

// readCollection reads the n elements that writeValue wrote for a hash, list, set or sorted set.
func (sr *snapshotReader) readCollection(kind valueKind, n uint64) collection.Collection {
	var c collection.Collection
	var add func(element, value string, score float64)
	switch kind {
	case hashKind:
		h := collection.NewHash()
		c, add = h, func(field, value string, _ float64) { h.Set(field, value, never, nil) }
	case listKind:
		l := collection.NewList()
		c, add = l, func(element, _ string, _ float64) { l.PushOwned(element, false) }
	case setKind:
		s := collection.NewSet()
		c, add = s, func(member, _ string, _ float64) { s.Add(member) }
	default:
		z := collection.NewSortedSet()
		c, add = z, func(member, _ string, score float64) { z.Set(member, score, nil) }
	}
	for i := uint64(0); i < n && sr.err == nil; i++ {
		element, value, score := sr.text(), "", 0.0
		switch kind {
		case hashKind:
			value = sr.text()
		case zsetKind:
			score = sr.float()
		}
		if sr.stores() {
			add(element, value, score)
		}
	}
	if n == 0 {
		sr.reject("it has no elements")
	} else if sr.stores() && uint64(c.Len()) != n { // only in damaged bytes: writeValue can't repeat an element
		sr.reject("it has an element twice")
	}
	if h, ok := c.(*collection.Hash); ok {
		sr.readFieldLeases(h, n)
	}
	return c
}

// writeFieldLeases writes the leases of a hash's fields. Snapshots of older feature levels have none.
func (sw *snapshotWriter) writeFieldLeases(h *collection.Hash) {
	if sw.format < byte(rule.FieldsLeased) {
		return
	}
	sw.uint(uint64(h.Leased()))
	if h.Leased() > 0 {
		h.EachDeadline(func(rank int, deadline int64) bool {
			sw.uint(uint64(rank))
			sw.int(deadline)
			return sw.err == nil
		})
	}
}

// readFieldLeases reads what writeFieldLeases wrote.
func (sr *snapshotReader) readFieldLeases(h *collection.Hash, fields uint64) {
	if !rule.FieldsLeased.In(sr.format) {
		return
	}
	next := uint64(0)
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		rank, deadline := sr.uint(), sr.int()
		if rank < next || rank >= fields || deadline <= 0 || deadline == never {
			sr.reject("the TTL of a field is invalid")
		}
		if sr.stores() {
			name, _ := h.At(int(rank))
			h.SetDeadline(name, deadline)
		}
		next = rank + 1
	}
}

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

// readCollection reads what writeValue wrote for a hash, list, set or sorted set.
func (sr *snapshotReader) readCollection(kind valueKind) collection.Collection {
	n := sr.uint()
	if sr.err == nil && (n == 0 || n > ElementsMax) {
		sr.fail("a value without elements or with too many")
	}
	each := func(read func()) {
		for ; n > 0 && sr.err == nil; n-- {
			read()
		}
	}
	switch kind {
	case hashKind:
		h := collection.NewHash()
		each(func() { h.Set(sr.text(), sr.text(), never, nil) })
		sr.readFieldLeases(h)
		return h
	case listKind:
		l := collection.NewList()
		each(func() { l.PushOwned(sr.text(), false) })
		return l
	case setKind:
		s := collection.NewSet()
		each(func() { s.Add(sr.text()) })
		return s
	}
	z := collection.NewSortedSet()
	each(func() { z.Set(sr.text(), sr.float(), nil) })
	return z
}

// writeFieldLeases writes the leases of a hash's fields. Snapshots of older feature levels have none.
func (sw *snapshotWriter) writeFieldLeases(h *collection.Hash) {
	if sw.format < byte(rule.FieldsLeased) {
		return
	}
	if sw.uint(uint64(h.Leased())); h.Leased() > 0 {
		h.EachDeadline(func(rank int, deadline int64) bool {
			sw.uint(uint64(rank))
			sw.int(deadline)
			return sw.err == nil
		})
	}
}

// readFieldLeases reads what writeFieldLeases wrote.
func (sr *snapshotReader) readFieldLeases(h *collection.Hash) {
	if !rule.FieldsLeased.In(sr.format) {
		return
	}
	next := uint64(0)
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		rank, deadline := sr.uint(), sr.int()
		if sr.err == nil && (rank < next || rank >= uint64(h.Len()) || deadline <= 0 || deadline == never) {
			sr.fail("a lease of a field that isn't there")
		}
		if sr.err == nil {
			name, _ := h.At(int(rank))
			h.SetDeadline(name, deadline)
		}
		next = rank + 1
	}
}

package fsm

import (
	"encoding/binary"
	"slices"

	"github.com/redfence/redfence/fsm/internal/nametree"
	"github.com/redfence/redfence/fsm/internal/rule"
)

// WATCH gets a version for each key, and EXEC runs only if no key has changed since. A key that exists has its version in its record. For
// a name that is absent on both kinds of port, the version is the number of removals so far, and EXEC searches the later ones for a key
// that came and went. It fails without a change if there were more than watchedRemovals, or if the hash of another name collides.

// removals remembers which keys were removed.
type removals struct {
	count uint64
	// recent has the marks of the last watchedRemovals removals. That of removal n, counted from 0, is at n % watchedRemovals.
	recent []uint32
	// buckets serves in place of both before rule.RemovalsListed: see oldVersionOf.
	buckets []uint64
}

const (
	// absentVersion is added to twice the number of removals. No version from before rule.RemovalsListed is mistaken for such a sum.
	absentVersion = 1 << 63
	// spaceBits masks the keyspace in the mark of a removal. The other bits are a hash of the database number and the name.
	spaceBits = 15
	// marksPerStep is how many marks EXEC compares in one step.
	marksPerStep = 16
)

const _ = uint(spaceBits - SeatsMax) // every keyspace fits

func (r *removals) copy() removals {
	return removals{r.count, slices.Clone(r.recent), slices.Clone(r.buckets)}
}

func removalMark(d *database, key string) uint32 {
	return uint32(mix(nametree.Hash(key), uint64(d.num))>>32)&^spaceBits | uint32(d.space)
}

// removedAt notes that key was removed.
func (s *State) removedAt(d *database, key string) {
	s.version++
	r := &s.removed
	switch {
	case !rule.RemovalsListed.In(s.format):
		r.buckets[bucketOf(d, key)] = s.version
		return
	case r.count < watchedRemovals:
		r.recent = append(r.recent, removalMark(d, key))
	default:
		r.recent[r.count%watchedRemovals] = removalMark(d, key)
	}
	r.count++
}

// eachSide visits the databases whose key of the same name a client of d sees: d and those of the other kind of port.
func (s *State) eachSide(d *database, visit func(*database)) {
	visit(d)
	if d.space != SharedSpace {
		visit(s.db(SharedSpace, d.num))
		return
	}
	for seat := uint8(1); seat <= s.cluster.Seats; seat++ {
		visit(s.db(seat, d.num))
	}
}

// watchVersion returns the version for WATCH. That of a key which exists is odd.
func (s *State) watchVersion(d *database, key string) uint64 {
	if !rule.RemovalsListed.In(s.format) {
		return s.oldVersionOf(d, key)
	}
	v, exists := uint64(0), false
	s.eachSide(d, func(side *database) {
		if r := s.get(side, key); r != nil {
			v, exists = mix(v, s.versionOf(r)), true
		}
	})
	if exists {
		return v | 1
	}
	return absentVersion | s.removed.count<<1
}

// versionOf returns a number that changes with every change of a record.
func (s *State) versionOf(r *record) uint64 {
	v := r.version<<1 | 1
	if h := hashIn(r); h != nil {
		if last := h.LastExpired(s.clock.now); last > 0 { // no entry has removed those fields yet
			v = mix(v, uint64(last))
		}
	}
	return v
}

// unchanged reports whether a key is as it was when watchVersion returned version.
func (c *call) unchanged(d *database, key string, version uint64) bool {
	s := c.s
	if !rule.RemovalsListed.In(s.format) || version&1 != 0 {
		return s.watchVersion(d, key) == version
	}
	stored := false // also if its lease has ended, and no entry has removed it yet
	s.eachSide(d, func(side *database) { stored = stored || side.keys.Get(key) != nil })
	from := (version ^ absentVersion) >> 1
	if stored || from > s.removed.count || s.removed.count-from > watchedRemovals {
		return false
	}
	c.Steps += int(s.removed.count-from) / marksPerStep
	own := removalMark(d, key)
	for n := from; n < s.removed.count; n++ {
		mark := s.removed.recent[n%watchedRemovals]
		if mark^own <= spaceBits && (mark == own || d.space == SharedSpace || mark&spaceBits == SharedSpace) {
			return false
		}
	}
	return true
}

// oldVersionOf is watchVersion before rule.RemovalsListed. An absent key has the version at which a key of its bucket was last removed.
func (s *State) oldVersionOf(d *database, key string) (v uint64) {
	s.eachSide(d, func(side *database) {
		own := s.removed.buckets[bucketOf(side, key)] << 1
		if r := s.get(side, key); r != nil {
			own = s.versionOf(r)
		}
		if side != d {
			own = mix(v, own)
		}
		v = own
	})
	return v
}

func bucketOf(d *database, key string) uint32 {
	h := uint32(2166136261) ^ uint32(d.order)*16777619
	for i := 0; i < len(key); i++ {
		h = (h ^ uint32(key[i])) * 16777619
	}
	return h % WatchBuckets
}

// mix returns a number that changes when one of two versions changes.
func mix(a, b uint64) uint64 { return (a ^ b>>32 ^ b<<32) * 0x9E3779B97F4A7C15 }

func (r *removals) write(sw *snapshotWriter) {
	if !rule.RemovalsListed.In(sw.format) {
		for _, v := range r.buckets {
			sw.uint(v)
		}
		return
	}
	sw.uint(r.count)
	for _, mark := range r.recent {
		sw.buf = binary.BigEndian.AppendUint32(sw.buf, mark)
		sw.filled()
	}
}

func (r *removals) read(sr *snapshotReader) {
	if !rule.RemovalsListed.In(sr.format) {
		for i := range r.buckets {
			r.buckets[i] = sr.uint()
		}
		return
	}
	r.count = sr.uint()
	for marks := []byte(sr.raw(4 * int(min(r.count, watchedRemovals)))); len(marks) >= 4; marks = marks[4:] {
		r.recent = append(r.recent, binary.BigEndian.Uint32(marks))
	}
}

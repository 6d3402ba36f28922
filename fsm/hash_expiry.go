package fsm

import "github.com/redfence/redfence/fsm/internal/collection"

// An entry ends a limited number of the leases of hash fields (HEXPIRE). Fields that are left over stay in the record, and no command
// sees them.

// hashIn returns the fields of a record, nil if it is no hash.
func hashIn(r *record) *collection.Hash {
	if r == nil || r.kind != hashKind {
		return nil
	}
	return r.obj.(*collection.Hash)
}

// endFields ends the leases of a hash's fields that have passed their end. One call ends at most ExpirePerEntry fields of a hash that has
// others, and returns their number. With its last field the hash ends.
func (s *State) endFields(d *database, r *record, h *collection.Hash) int {
	s.keyEvent(d, 'h', "hexpired", r.key)
	if h.AllExpired(s.clock.now) {
		s.drop(d, r)
		s.keyEvent(d, 'g', "del", r.key)
		s.endEvent(d, r, ended(true))
		return 1
	}
	left := h.Clone()
	n := left.RemoveExpired(s.clock.now, ExpirePerEntry)
	fresh := *r
	fresh.obj = left
	s.putNew(d, &fresh)
	return n
}

// trimStep is how many fields current removes between two looks at the limit of the command's work.
const trimStep = 1024

// current returns a hash as commands see it: without the fields whose lease has ended. Reads get a view. They may run beside one another, and
// a clone changes the original.
func (c *call) current(h *collection.Hash) *collection.Hash {
	if h == nil || h.NextDeadline() > c.s.clock.now {
		return h
	}
	if c.spec.Has(Read) {
		return h.View(c.s.clock.now)
	}
	seen := h.Clone()
	for !c.Exhausted() {
		n := seen.RemoveExpired(c.s.clock.now, trimStep)
		c.Visit(2 * n)
		if n < trimStep {
			break
		}
	}
	return seen
}

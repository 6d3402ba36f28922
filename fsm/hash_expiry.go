package fsm

import "github.com/redfence/redfence/fsm/internal/collection"

// An entry ends a limited number of the leases of hash fields (HEXPIRE). Fields that are left over stay in the record, and no command
// sees them.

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

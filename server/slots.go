package server

import (
	"container/list"
	"maps"
	"slices"
	"sync"
)

// slots counts the connections of a node. A connection takes one of the maxclients slots, and counts for its user, when it logs in. Until
// then, and if it gets none, it waits: see admission.go for what it may do meanwhile. It is safe for concurrent use.
type slots struct {
	mu        sync.Mutex
	taken     int
	byUser    map[string]int        // of the taken slots, without those of Sentinel clients
	waiting   map[string]*list.List // of *connection by their source, the oldest first
	unplaced  int                   // connections in waiting
	operators []*connection         // in the reserve
}

// slotState is what a connection has of slots. slots.mu guards it.
type slotState struct {
	taken   bool
	user    string        // that the slot counts for
	waiting *list.Element // nil unless it waits
	evicted bool          // it gets no place any more
}

// shortage says why a connection got no slot.
type shortage int

const (
	noShortage shortage = iota
	nodeFull            // maxclients is reached
	userFull            // the user's quota is
)

// wait makes a connection wait, if it doesn't. It frees its slot.
func (s *slots) wait(c *connection) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.slot.waiting != nil || c.slot.evicted {
		return
	}
	s.removeLocked(c)
	if s.waiting == nil {
		s.waiting = map[string]*list.List{}
	}
	source := c.source()
	if s.waiting[source] == nil {
		s.waiting[source] = list.New()
	}
	c.slot.waiting = s.waiting[source].PushBack(c)
	s.unplaced++
}

// take gives a connection one of most slots for a user, "" for none, who may have quota of them, 0 for any number. A connection that has a slot
// keeps it if either limit was lowered. After a shortage the connection is as it was.
func (s *slots) take(c *connection, user string, quota, most int) shortage {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case c.slot.taken && c.slot.user == user:
		return noShortage
	case quota > 0 && s.byUser[user] >= quota:
		return userFull
	case c.slot.evicted || !c.slot.taken && s.taken >= most:
		return nodeFull
	}
	s.removeLocked(c)
	c.slot.taken, c.slot.user = true, user
	s.taken++
	if s.byUser == nil {
		s.byUser = map[string]int{}
	}
	if user != "" {
		s.byUser[user]++
	}
	return noShortage
}

// reserve moves a waiting connection into the reserve, which has room for most. If that is full, it evicts and returns the connection that has
// been idle for longest.
func (s *slots) reserve(c *connection, most int) (evicted *connection) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.slot.waiting == nil {
		return nil
	}
	if len(s.operators) >= most {
		evicted = slices.MinFunc(s.operators, func(a, b *connection) int { return int(a.activeAt.Load() - b.activeAt.Load()) })
		s.removeLocked(evicted)
		evicted.slot.evicted = true
	}
	s.removeLocked(c)
	s.operators = append(s.operators, c)
	return evicted
}

// isReserved reports whether a connection is in the reserve.
func (s *slots) isReserved(c *connection) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.operators, c)
}

// surplus returns nil if the waiting connections fit into the free ones of most slots and extra places. Otherwise it returns the oldest
// one of the source that has the most.
func (s *slots) surplus(most, extra int) *connection {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.unplaced <= max(0, most-s.taken)+extra {
		return nil
	}
	var oldest *connection
	longest := 0
	for _, l := range s.waiting {
		if c := l.Front().Value.(*connection); l.Len() > longest || l.Len() == longest && c.id < oldest.id {
			oldest, longest = c, l.Len()
		}
	}
	return oldest
}

// evict removes a connection for good if it still waits, and reports whether it did.
func (s *slots) evict(c *connection) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.slot.waiting == nil {
		return false
	}
	s.removeLocked(c)
	c.slot.evicted = true
	return true
}

// remove frees the place of a connection that has ended.
func (s *slots) remove(c *connection) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeLocked(c)
}

func (s *slots) removeLocked(c *connection) {
	switch {
	case c.slot.taken:
		s.taken--
		if s.byUser[c.slot.user]--; s.byUser[c.slot.user] <= 0 {
			delete(s.byUser, c.slot.user)
		}
	case c.slot.waiting != nil:
		s.unplaced--
		source := c.source()
		if s.waiting[source].Remove(c.slot.waiting); s.waiting[source].Len() == 0 {
			delete(s.waiting, source)
		}
	default:
		s.operators = slices.DeleteFunc(s.operators, func(x *connection) bool { return x == c })
	}
	c.slot = slotState{evicted: c.slot.evicted}
}

// used returns how many slots are taken.
func (s *slots) used() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.taken
}

// connectionsByUser returns how many slots of this node each user has. Users without any are left out.
func (s *Server) connectionsByUser() map[string]int {
	s.slots.mu.Lock()
	defer s.slots.mu.Unlock()
	return maps.Clone(s.slots.byUser)
}

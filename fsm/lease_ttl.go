package fsm

import "math"

// LeaseTTL returns the length in milliseconds that the lease of a grant had when it was last set or renewed. It returns 0 if the lock has
// no grant with that token, or the length is unknown: snapshots don't store it, and it must fit into 32 bits (49 days).
//
// It is for display only. Replicas may differ in it, so no command may use it. It may run beside Read.
func (s *State) LeaseTTL(db uint8, name string, token uint64) int64 {
	for space := range s.cluster.Seats + 1 {
		d := s.db(space, db)
		if d == nil {
			return 0
		}
		switch l := lockOf(d.keys.Get(name)); {
		case l.holders != nil:
			if x, ok := l.holders.byToken.Get(token); ok {
				return s.ttlOf(x.ttl, x.options)
			}
		case l.record != nil && token != 0 && (l.record.token == token || l.record.grant == token):
			return s.ttlOf(l.record.ttl, l.record.options)
		}
	}
	return 0
}

// ttlOf returns the TTL of the session in o, or own if there is none.
func (s *State) ttlOf(own uint32, o *lockOptions) int64 {
	if x, ok := s.sessions.find(o.sessionID()); ok {
		return x.ttl / 1000
	}
	return int64(own)
}

// ttlUntil returns the milliseconds from now to deadline, or 0 if they don't fit. 32 bits fill padding in a record and in a holder.
func (s *State) ttlUntil(deadline int64) uint32 {
	if ttl := (deadline - s.clock.now) / 1000; ttl > 0 && ttl <= math.MaxUint32 {
		return uint32(ttl)
	}
	return 0
}

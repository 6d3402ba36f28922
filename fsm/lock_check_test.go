package fsm

import (
	"maps"

	"pgregory.net/rapid"
)

// checkLock checks a native record, adds its locks to those of sessions and to the ephemeral ones, and returns how many clients its holders refer to.
func checkLock(t *rapid.T, d *database, r *record, in, ephemeral map[sessionLock]bool) int {
	if id := r.options.sessionID(); id != 0 {
		in[sessionLock{id, d.order, r.key, "", r.token}] = true
	}
	if id := r.options.connectionID(); id != 0 {
		ephemeral[sessionLock{id, d.order, r.key, "", r.token}] = true
	}
	h := lockOf(r).holders
	if h == nil {
		return 0
	}
	var size int64
	reserved := 0
	h.byOwner.Scan(func(owner string, x *holder) bool {
		size += x.bytes()
		if x.reserved {
			reserved++
		} else if y, ok := h.byToken.Get(x.token); !ok || y != x || x.owner != owner || x.token > r.token {
			t.Fatalf("%q: token %d of %q leads to %v", r.key, x.token, owner, y)
		}
		if id := x.options.sessionID(); id != 0 {
			in[sessionLock{id, d.order, r.key, owner, x.token}] = true
		}
		if id := x.options.connectionID(); id != 0 {
			ephemeral[sessionLock{id, d.order, r.key, owner, x.token}] = true
		}
		return true
	})
	if size != h.size || h.byEnd.Len() != h.Len() || h.byToken.Len() != h.Len()-reserved || h.exclusive && (reserved != 1 || h.Len() != 1) || r.deadline != h.lastDeadline() {
		t.Fatalf("%q: %d holders, %d ends, %d tokens, %d bytes are %d", r.key, h.Len(), h.byEnd.Len(), h.byToken.Len(), h.size, size)
	}
	if h.permits > 0 && int64(h.Len()) > h.permits || h.Len() == 0 && h.delayedUntil == 0 {
		t.Fatalf("%q: %d holders of %d permits, delay until %d", r.key, h.Len(), h.permits, h.delayedUntil)
	}
	return h.Len()
}

// checkEphemeral compares the locks of connections with those that records name.
func checkEphemeral(t *rapid.T, s *State, want map[sessionLock]bool) {
	count := map[uint64]int{}
	s.sessions.byID.Scan(func(_ uint64, x *session) bool {
		if x.connection != 0 {
			want[x.ofConnection()] = true
		}
		return true
	})
	for l := range want {
		count[l.session]++
		if _, ok := s.ephemeral.locks.Get(l); !ok {
			t.Fatalf("%+v is not among the locks of its connection", l)
		}
	}
	if len(want) != s.ephemeral.locks.Len() || !maps.Equal(count, s.ephemeral.count) {
		t.Fatalf("connections have %d locks, records say %d; counted are %v, must %v", s.ephemeral.locks.Len(), len(want), s.ephemeral.count, count)
	}
}

// checkSessions compares the sessions with the locks that records have in them, and returns the bytes of the sessions.
func checkSessions(t *rapid.T, s *State, in map[sessionLock]bool) int64 {
	var memory, released int64
	s.released.byName.Scan(func(_ string, x *release) bool { released += x.bytes(); return true })
	if s.released.ends.Len() != s.released.byName.Len() || released != s.released.size {
		t.Fatalf("%d kept releases, %d ends", s.released.byName.Len(), s.released.ends.Len())
	}
	locks := map[uint64]int{}
	for l := range in {
		locks[l.session]++
		if got, _ := s.sessions.locks.Get(l); got != l {
			t.Fatalf("%+v is not in its session", l)
		}
	}
	if len(in) != s.sessions.locks.Len() {
		t.Fatalf("sessions have %d locks, records say %d", s.sessions.locks.Len(), len(in))
	}
	s.sessions.byID.Scan(func(id uint64, x *session) bool {
		memory += x.bytes()
		if x.locks != locks[id] {
			t.Fatalf("session %d counts %d locks of %d", id, x.locks, locks[id])
		}
		delete(locks, id)
		return true
	})
	if len(locks) > 0 || s.sessions.ends.Len() != s.sessions.byID.Len() {
		t.Fatalf("locks of sessions that are not there: %v; %d sessions, %d ends", locks, s.sessions.byID.Len(), s.sessions.ends.Len())
	}
	return memory
}

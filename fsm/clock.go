package fsm

import "github.com/redfence/redfence/fsm/internal/lease"

// clock is the state machine's time. It moves only when an entry is applied. Package server/replica/leaseclock explains why no lease
// expires early.
//
// Wall time is used only where a client asks for it: TIME, also in a script, and absolute deadlines such as EXPIREAT and PXAT. The
// replicated wall clock follows the leader's, but runs at most 1 % faster than the lease clock. A larger gap is logged, and shrinks at
// that rate. So a jump of a leader's wall clock makes TIME lag, and doesn't expire existing leases. Each script that calls TIME advances
// the wall clock by a microsecond, so no two scripts get the same time. A script that compares deadlines with TIME depends on wall time,
// not on the lease clock.
//
// A client with a wrong wall clock gets the absolute deadline that it asks for. Its clock has no effect on the leases of other clients.
type clock struct {
	now  int64 // microseconds of leases since the cluster's birth
	wall int64 // microseconds since 1970, for those who ask for wall time
}

// wallSlack: the wall clock runs at most one part in a hundred faster than the
// lease clock, so that a jump of a leader's wall clock can't end what a
// client's script timed by TIME.
const wallSlack = 100

// wallStepBack is by how many microseconds the clocks of leaders may differ before TIME follows one back.
const wallStepBack = 1_000_000

// advance moves the clock by an entry's stamp. A stamp of another term than the
// entry's was made by a leader that had lost its term when the entry was
// appended: its time may be ahead of what the cluster has seen, so it is ignored.
//
// The wall clock follows the leader's and never goes back while a key exists. Only while none does may it
// step: forward, as after a long stop, since nothing can end by it; and, if back is set, back by more than
// wallStepBack, or a clock that was years ahead for a moment would decide about absolute times until then.
// Without the forward step, one day of downtime would make the clock lag for a hundred days.
func (c *clock) advance(st Stamp, term uint64, empty, back bool) (gap int64) {
	if st.Term != term {
		return 0
	}
	next := c.at(st.Now, st.Wall, empty, back)
	gap = st.Wall - next.wall
	*c = next
	return gap
}

// at is what the clock would show if an entry with this stamp were applied now.
func (c *clock) at(now, wall int64, empty, back bool) clock {
	next := *c
	next.now = max(c.now, now)
	if empty {
		if next.wall = max(c.wall, wall); back && wall < c.wall-wallStepBack {
			next.wall = wall
		}
		return next
	}
	passed := next.now - c.now
	next.wall = max(c.wall, min(wall, c.wall+passed+passed/wallSlack))
	return next
}

// deadlineAfter is the end of a lease of ttl milliseconds that begins now.
func (c *clock) deadlineAfter(ttlMillis int64) int64 { return lease.After(c.now, ttlMillis) }

package fsm

import "github.com/redfence/redfence/fsm/internal/lease"

// clock is the state machine's time. It moves only when an entry is applied. Package server/replica/internal/leaseclock explains why no lease
// expires early.
//
// Wall time is used only where a client asks for it: TIME, also in a script, and absolute deadlines such as EXPIREAT and PXAT. An absolute
// deadline is converted to lease time when it is set, so a later step of the wall time expires no key. A script that compares its own
// deadlines with TIME does depend on wall time. Each script that calls TIME advances it by a microsecond, so no two get the same time.
//
// The wall time is that of the stamps, if a quorum has agreed on it: see package server/replica/internal/wallclock. Any other stamp has the
// clock of one node, which may have jumped. The wall time follows it at most 1 % faster than the lease clock runs.
//
// A client with a wrong wall clock gets the absolute deadline that it asks for. Its clock has no effect on the leases of other clients.
type clock struct {
	now  int64 // microseconds of leases since the cluster's birth
	wall int64 // microseconds since 1970, for those who ask for wall time
}

// wallSlack: without an agreed stamp, the wall clock runs at most one part in a hundred faster than the
// lease clock, so that a jump of a leader's wall clock can't end what a
// client's script timed by TIME.
const wallSlack = 100

// wallStepBack is by how many microseconds the clocks of leaders may differ before TIME follows one back.
const wallStepBack = 1_000_000

// advance moves the clock by an entry's stamp. A stamp of another term than the
// entry's was made by a leader that had lost its term when the entry was
// appended: its time may be ahead of what the cluster has seen, so it is ignored.
//
// The wall clock steps only if the stamp is agreed, or if no key exists that could expire by it. It steps back only if back is set, and
// by more than wallStepBack.
func (c *clock) advance(st Stamp, term uint64, empty, back bool) {
	if st.Term != term {
		return
	}
	*c = c.at(st.Now, st.Wall, empty || st.Agreed, back)
}

// at is what the clock would show if an entry with this stamp were applied now.
func (c *clock) at(now, wall int64, mayStep, back bool) clock {
	next := *c
	next.now = max(c.now, now)
	if mayStep {
		next.wall = max(c.wall, wall)
		if back && wall < c.wall-wallStepBack {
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

package wallclock

import (
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica/internal/wire"
)

// TestNewLeaderTakesNewestTime: one node has missed a step of the cluster time, and still has the wrong clock. Whichever of two nodes
// leads, the other's newer time must win.
func TestNewLeaderTakesNewestTime(t *testing.T) {
	for leads := range 2 {
		var now time.Duration
		var clocks []*Clock
		for _, ahead := range []time.Duration{time.Hour, 0} {
			now += time.Minute
			c := New(func() time.Duration { return now }, func() int64 { return setFrom + (now + ahead).Microseconds() })
			c.Agree(Poll{Voters: []Sample{c.Own()}, Quorum: 1})
			clocks = append(clocks, c)
		}
		leader, follower := clocks[leads], clocks[1-leads]
		if !leader.Resume() {
			s := leader.Received(follower.Answer(leader.Query(nil)))
			leader.Agree(Poll{Voters: []Sample{leader.Own(), *s}, Quorum: 2, Starting: true})
		}
		if got, agreed := leader.Now(); !agreed || got != setFrom+now.Microseconds() {
			t.Errorf("leader %d: off by %d µs, agreed: %v", leads, got-setFrom-now.Microseconds(), agreed)
		}
	}
}

// TestCorrectionIsAnnouncedFirst: a leader whose clock is slightly ahead may fail right after it has taken over.
func TestCorrectionIsAnnouncedFirst(t *testing.T) {
	const ahead = 80_000
	c := New(func() time.Duration { return 0 }, func() int64 { return setFrom + ahead })
	c.Answer(wire.ClockQuery{Origin: setFrom})
	resumed := c.Resume()
	shown, _ := c.Now()
	if told := c.Query(new(Sample)).Origin; !resumed || shown != setFrom || told != setFrom+ahead {
		t.Errorf("resumed: %v; clients see a step of %d µs, followers one of %d µs", resumed, shown-setFrom, told-setFrom)
	}
	c.Agree(Poll{Voters: []Sample{c.Own()}, Quorum: 1})
	shown, _ = c.Now()
	if shown != setFrom+ahead {
		t.Errorf("after the next correction clients see a step of %d µs", shown-setFrom)
	}
}

package wallclock

import (
	"testing"
	"time"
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

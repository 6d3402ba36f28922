package leader

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/replica/internal/wallclock"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// clocksWait is how long a new leader waits for the clocks of a quorum. After that it serves, though TIME may lag.
const clocksWait = 2 * time.Second

// Now returns the running clocks, for a read or a stamp.
func (t *Term) Now() fsm.At {
	wall, agreed := t.l.WallClock.Now()
	return fsm.At{Now: t.l.Clock.Now(), Wall: wall, Agreed: agreed}
}

// stamp returns the stamp of the next entry.
func (t *Term) stamp() fsm.Stamp {
	at := t.Now()
	t.stamped = at.Now
	return fsm.Stamp{Term: t.Number, Now: at.Now, Wall: at.Wall, Agreed: at.Agreed}
}

// awaitClocks waits until this node knows the cluster time, for at most clocksWait. It returns false if the time may lag.
func (t *Term) awaitClocks() bool {
	if t.l.WallClock.Resume() {
		return true
	}
	timeout := time.After(clocksWait)
	for !t.l.agreeOnTime(true) {
		select {
		case <-t.l.sampled:
		case <-t.end:
			return false
		case <-timeout:
			t.l.Log.Warn("timed out waiting for a quorum of wall clocks that agree, TIME may lag", "timeout", clocksWait)
			t.l.agreeOnTime(false)
			return false
		}
	}
	return true
}

// TimeReached returns wallclock.Clock.Reached for the latest samples.
func (l *Leader) TimeReached() int64 { return l.WallClock.Reached(l.voterSamples()) }

// raiseTokensLater records the token floor again once the wall clocks of a quorum confirm the cluster time.
func (t *Term) raiseTokensLater() {
	for range sleep.Every(wire.AliveInterval, t.end) {
		if !t.l.isTimeConfirmed() {
			continue
		}
		record, due := t.l.Cluster()
		if !due {
			return
		}
		if _, err := t.Propose(fsm.Entry{Kind: fsm.Bootstrap, Bootstrap: record}); err == nil {
			return
		}
	}
}

// isTimeConfirmed reports whether the wall clocks of a quorum are within wallclock.Tolerance of the cluster time.
func (l *Leader) isTimeConfirmed() bool {
	_, agreed := l.WallClock.Now()
	voters, missing := l.voterSamples()
	for i := range voters {
		if offset := l.WallClock.Offset(&voters[i]); max(offset, -offset) <= wallclock.Tolerance.Microseconds() {
			missing--
		}
	}
	return agreed && missing <= 0
}

// agreeOnTime corrects the cluster time by the latest samples. It returns false if it needs more of them.
func (l *Leader) agreeOnTime(starting bool) bool {
	p := wallclock.Poll{Starting: starting}
	p.Voters, p.Quorum = l.voterSamples()
	l.State.View(func(s *fsm.State) { p.Logged, p.Empty = s.Wall(), s.IsEmpty() })
	return l.WallClock.Agree(p)
}

// voterSamples returns the usable samples of the voters, this node's first, and the size of a quorum.
func (l *Leader) voterSamples() (samples []wallclock.Sample, quorum int) {
	_, others := l.Raft.Voters()
	samples = append(samples, l.WallClock.Own())
	for _, node := range others {
		if s := l.sampleOf(node); s != nil {
			samples = append(samples, *s)
		}
	}
	return samples, (len(others)+1)/2 + 1
}

// sampleOf returns a usable sample of a member's clocks, or nil.
func (l *Leader) sampleOf(node string) *wallclock.Sample {
	if node == l.Node {
		own := l.WallClock.Own()
		return &own
	}
	for _, f := range l.followers.ofNode(node) {
		if s := f.sample.Load(); l.WallClock.IsUsable(s) {
			return s
		}
	}
	return nil
}

// queryClocks asks a follower for its clocks. Only a leader that serves tells it the cluster time.
func (f *follower) queryClocks() {
	var last *wallclock.Sample
	if f.l.Term() != nil {
		last = f.sample.Load()
	}
	f.Send(f.l.WallClock.Query(last))
}

// followClocks corrects the cluster time and logs its steps and the offsets that remain, while the term lasts.
func (t *Term) followClocks() {
	l := t.l
	before, _ := t.shownTime()
	ticked := time.Now()
	for range sleep.Every(wire.AliveInterval, t.end) {
		l.agreeOnTime(false)
		for _, f := range l.followers.list() {
			f.queryClocks() // at once, or the next leader could undo the correction
		}
		shown, _ := t.shownTime()
		if step := time.UnixMicro(shown).Sub(time.UnixMicro(before).Add(time.Since(ticked))); step.Abs() > wallclock.Tolerance {
			l.Log.Warn("cluster time stepped: TIME jumped to match the members' wall clocks", "by", step.Round(time.Millisecond))
		}
		before, ticked = shown, time.Now()
		for _, m := range l.Raft.Members() {
			if offset, _ := t.ClockOffset(m.ID); offset.Abs() > wallclock.Tolerance && l.Limiter.Allow("clock of "+m.ID, ratelog.RepeatMax) {
				l.Log.Warn("wall clock differs from the cluster time, check NTP", "member", m.ID, "offset", offset)
			}
		}
	}
}

// ClockOffset returns by how much a member's wall clock is ahead of TIME, in whole milliseconds, and false if that is unknown.
func (t *Term) ClockOffset(node string) (time.Duration, bool) {
	s := t.l.sampleOf(node)
	if s == nil {
		return 0, false
	}
	_, lag := t.shownTime()
	offset := t.l.WallClock.Offset(s) + lag
	return time.UnixMilli(offset / 1000).Sub(time.UnixMilli(0)), true // Sub saturates at 292 years
}

// shownTime returns the answer of TIME, and its lag behind a wall time that is not agreed, in microseconds.
func (t *Term) shownTime() (shown, lag int64) {
	t.l.State.View(func(s *fsm.State) {
		at := t.Now()
		shown = s.WallAt(at)
		lag = at.Wall - shown
	})
	return shown, lag
}

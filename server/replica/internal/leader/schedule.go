package leader

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/schedule"
	"github.com/redfence/redfence/server/replica/internal/schedule/batching"
	"github.com/redfence/redfence/server/replica/internal/statemachine"
)

// This file passes a term's observations to package batching, and waits as that decides.

// Written reports that this node has appended entries to its log, and how long that took.
func (t *Term) Written(took time.Duration) {
	select {
	case t.written <- took:
	default: // Run has yet to take an earlier report
	}
}

func (t *Term) noteWrite(took time.Duration) {
	_, others := t.l.Raft.Voters()
	w := batching.Write{
		Took: took, RoundTrip: t.l.Progress.RoundTrip(others), Voters: len(others) + 1,
		FixedWindow: t.l.EntriesInFlight,
	}
	t.mu.Lock()
	w.Exhausted = t.exhausted
	t.mu.Unlock()
	t.plan.Written(w, time.Now())
	t.distantFrom.Store(int64(t.plan.DistantFrom()))
}

// BeforeReplies is called for each applied entry, before its clients can send their next commands.
func (t *Term) BeforeReplies(res *fsm.Result) {
	exhausted := batching.IsExhausted(res)
	c, _ := t.queued()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.behind = c
	if exhausted {
		t.exhausted = time.Now()
	}
}

// noteApplied records that an entry was applied, or has failed.
func (t *Term) noteApplied(f *flight) {
	t.noops = 0
	t.plan.Applied(&f.Flight, time.Now())
}

// isFull returns true if no entry may be proposed now.
func (t *Term) isFull() bool { return t.plan.IsFull() || t.refused.Load() }

// queued returns the calls that are in no entry yet. stalled says that a follower can send no more until it has results.
func (t *Term) queued() (c batching.Calls, stalled bool) {
	c.Shared, c.Seats = t.l.Producer.Queued()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.submitted {
		c, stalled = c.Plus(s.calls), stalled || s.from.batches.Load() >= schedule.BatchesMax
	}
	return c, stalled
}

// regroup waits for the calls that are expected after an applied entry.
func (t *Term) regroup(f *flight) {
	t.mu.Lock()
	behind := t.behind
	t.mu.Unlock()
	for group := t.plan.Regroup(&f.Flight, behind, time.Now()); ; {
		if c, stalled := t.queued(); stalled || !t.wait(t.plan.AwaitGroup(group, c, time.Now())) {
			return
		}
	}
}

// awaitSeats adds batches to an entry while it waits for commands of seats, and seals it.
func (t *Term) awaitSeats(d *draft) {
	now := time.Now()
	for ; !d.stalled && t.wait(t.plan.AwaitSeats(d.size, now)); now = time.Now() {
		t.gather(d)
	}
	d.entry.Promotions = t.plan.Seal(&d.flight.Flight, d.entry.Batches, now)
}

// wait waits for an arrival or an applied entry, at most for limit. It returns false if that is 0, or the term has ended.
func (t *Term) wait(limit time.Duration) bool {
	if limit == 0 {
		return false
	}
	t.timer.Reset(limit)
	select {
	case <-t.due:
	case f := <-t.applied:
		t.noteApplied(f)
	case <-t.timer.C:
	case <-t.end:
		return false
	}
	return true
}

// seatState is the state machine as a rounds.State.
type seatState struct{ *statemachine.Machine }

func (m seatState) Seats() (n int) {
	m.View(func(s *fsm.State) { n = int(s.Cluster().Seats) })
	return n
}

func (m seatState) FreeSeats(db uint8, key string) (free uint16) {
	m.View(func(s *fsm.State) { free = s.FreeSeats(db, key) })
	return free
}

package readindex

import (
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// readRounds sends and confirms reads in a bubble.
type readRounds struct {
	t       *testing.T
	barrier *Barrier
}

// round sends reads with a pause before each, and more reads without a pause while the heartbeats are in flight. It returns
// how many reads waited when the round began, and the time since the first one.
func (r *readRounds) round(reads, more int, pause time.Duration) (together int, waited time.Duration) {
	enter := func() {
		if _, _, err := r.barrier.Enter(r.t.Context()); err != nil {
			r.t.Error(err)
		}
	}
	first := time.Now()
	due := make(chan struct{})
	go func() {
		defer close(due)
		<-r.barrier.due
		r.barrier.wait(nil)
		r.barrier.beginRound()
		r.barrier.mu.Lock()
		defer r.barrier.mu.Unlock()
		together, waited = len(r.barrier.waiting), time.Since(first)
	}()
	for i := range reads {
		time.Sleep(pause)
		if i == 0 {
			first = time.Now()
		}
		enter()
	}
	<-due
	sent := r.barrier.Next()
	for range more {
		enter()
	}
	r.barrier.Acknowledge("a", 1, sent)
	return together, waited
}

func withReadRounds(t *testing.T, f func(r *readRounds)) {
	bubble.Test(t, func(t *testing.T) {
		b := New(func() (bool, []string) { return true, []string{"a", "b"} }, heartbeatHold)
		b.Open(1)
		f(&readRounds{t, b})
	})
}

// TestReadsShareARound checks that one round of heartbeats confirms the reads of clients that were answered together. It
// waits at most delayMax for clients that don't send another read.
func TestReadsShareARound(t *testing.T) {
	const pause = delayMax / 100
	withReadRounds(t, func(r *readRounds) {
		r.round(1, 7, pause) // seven reads arrive during the first round
		for i, c := range []struct {
			reads, together int
			waited          time.Duration
		}{
			{0, 7, delayMax}, // the first client sends no other read
			{7, 7, 6 * pause},
			{7, 7, 6 * pause},
			{3, 3, delayMax}, // four clients send no other read
			{3, 3, 2 * pause},
		} {
			together, waited := r.round(c.reads, 0, pause)
			if together != c.together || waited != c.waited {
				t.Errorf("round %d: it began for %d reads after %v, want %d after %v", i, together, waited, c.together, c.waited)
			}
		}
	})
}

// TestIndependentReadsAreNotDelayed checks that few rounds are delayed if clients send their reads independently of each
// other.
func TestIndependentReadsAreNotDelayed(t *testing.T) {
	withReadRounds(t, func(r *readRounds) {
		const rounds = 100
		waits := 0
		r.round(1, 2, 0)
		for range rounds {
			if _, waited := r.round(0, 2, 0); waited > 0 {
				waits++
			}
		}
		if waits > rounds/skippedRounds {
			t.Errorf("%d of %d rounds were delayed", waits, rounds)
		}
	})
}

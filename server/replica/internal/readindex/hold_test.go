package readindex

import (
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

const heartbeatHold = 50 * time.Millisecond

// TestHoldBack checks that a member that confirms reads gets each heartbeat at once. Another member gets one after the hold,
// or as soon as a round takes long.
func TestHoldBack(t *testing.T) {
	withReadRounds(t, func(r *readRounds) {
		held := func(member string) time.Duration {
			began := time.Now()
			r.barrier.HoldBack(member, nil)
			return time.Since(began)
		}
		want := func(member string, got, want time.Duration) {
			r.t.Helper()
			if got != want {
				r.t.Errorf("%s gets its heartbeat after %v, want %v", member, got, want)
			}
		}
		want("a, before any read,", held("a"), 0)
		want("b, before any read,", held("b"), 0)
		r.round(1, 0, 0) // a confirms the read
		want("the member that confirmed the last read", held("a"), 0)
		want("the member that did not", held("b"), heartbeatHold)

		r.barrier.beginRound() // a has failed
		want("the member that was not needed, in a round without answers,", held("b"), roundMax)
		r.barrier.Acknowledge("b", 1, r.barrier.Next())
		want("the member that confirms reads now", held("b"), 0)

		time.Sleep(heartbeatHold)
		want("a member after a long pause", held("a"), 0)
	})
}

// TestNewRoundsDoNotExtendAHold checks that new rounds after one without answers don't delay the heartbeat to another member
// further.
func TestNewRoundsDoNotExtendAHold(t *testing.T) {
	withReadRounds(t, func(r *readRounds) {
		r.barrier.HoldBack("b", nil)
		r.round(1, 0, 0) // a confirms the read and fails
		r.barrier.beginRound()
		go func() {
			for range 5 {
				time.Sleep(roundMax * 9 / 10)
				r.barrier.beginRound()
			}
		}()
		began := time.Now()
		r.barrier.HoldBack("b", nil)
		if time.Since(began) != roundMax {
			t.Errorf("b gets its heartbeat after %v, want %v", time.Since(began), roundMax)
		}
		time.Sleep(5 * roundMax)
	})
}

// TestReadsInSeveralBubbles checks that reads in one bubble leave nothing behind that another one would use.
func TestReadsInSeveralBubbles(t *testing.T) {
	for range 10 {
		withReadRounds(t, func(r *readRounds) {
			w, _, err := r.barrier.Enter(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			r.barrier.Acknowledge("a", 1, r.barrier.Next())
			if !w.Confirmed() {
				t.Fatal("the read was refused")
			}
		})
	}
}

// TestHoldBackEndsWithTheNode checks that HoldBack returns at once if the node closes.
func TestHoldBackEndsWithTheNode(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := New(func() (bool, []string) { return true, []string{"a", "b"} }, heartbeatHold)
		b.Open(1)
		b.beginRound()
		b.Acknowledge("a", 1, b.Next())
		b.HoldBack("b", nil)
		stop := make(chan struct{})
		close(stop)
		began := time.Now()
		b.HoldBack("b", stop)
		if time.Since(began) > 0 {
			t.Errorf("the heartbeat was held back for %v", time.Since(began))
		}
	})
}

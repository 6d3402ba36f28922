package readindex

import (
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

const heartbeatHold = 50 * time.Millisecond

func withBarrier(t *testing.T, f func(*testing.T, *Barrier)) {
	bubble.Test(t, func(t *testing.T) {
		b := New(func() (bool, []string) { return true, []string{"a", "b"} }, heartbeatHold)
		b.Open(1)
		f(t, b)
	})
}

func confirmRound(b *Barrier) {
	b.BeginRound(nil)
	b.Acknowledge("a", 1, b.Next())
}

// TestHoldBack checks that a member that confirms reads gets each heartbeat at once. Another member gets one after the hold,
// or as soon as a round takes long.
func TestHoldBack(t *testing.T) {
	withBarrier(t, func(t *testing.T, b *Barrier) {
		held := func(member string) time.Duration {
			began := time.Now()
			b.HoldBack(member, nil)
			return time.Since(began)
		}
		want := func(member string, got, want time.Duration) {
			t.Helper()
			if got != want {
				t.Errorf("%s gets its heartbeat after %v, want %v", member, got, want)
			}
		}
		want("a, before any read,", held("a"), 0)
		want("b, before any read,", held("b"), 0)
		confirmRound(b) // a confirms the read
		want("the member that confirmed the last read", held("a"), 0)
		want("the member that did not", held("b"), heartbeatHold)

		b.BeginRound(nil) // a has failed
		want("the member that was not needed, in a round without answers,", held("b"), roundMax)
		b.Acknowledge("b", 1, b.Next())
		want("the member that confirms reads now", held("b"), 0)

		time.Sleep(heartbeatHold)
		want("a member after a long pause", held("a"), 0)
	})
}

// TestNewRoundsDoNotExtendAHold checks that new rounds after one without answers don't delay the heartbeat to another member
// further.
func TestNewRoundsDoNotExtendAHold(t *testing.T) {
	withBarrier(t, func(t *testing.T, b *Barrier) {
		b.HoldBack("b", nil)
		confirmRound(b) // a confirms the read and fails
		b.BeginRound(nil)
		go func() {
			for range 5 {
				time.Sleep(roundMax * 9 / 10)
				b.BeginRound(nil)
			}
		}()
		began := time.Now()
		if b.HoldBack("b", nil); time.Since(began) != roundMax {
			t.Errorf("b gets its heartbeat after %v, want %v", time.Since(began), roundMax)
		}
		time.Sleep(5 * roundMax)
	})
}

// TestReadsInSeveralBubbles checks that reads in one bubble leave nothing behind that another one would use.
func TestReadsInSeveralBubbles(t *testing.T) {
	for range 10 {
		withBarrier(t, func(t *testing.T, b *Barrier) {
			w, _, err := b.Enter(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			b.Acknowledge("a", 1, b.Next())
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
		b.BeginRound(nil)
		b.Acknowledge("a", 1, b.Next())
		b.HoldBack("b", nil)
		stop := make(chan struct{})
		close(stop)
		began := time.Now()
		if b.HoldBack("b", stop); time.Since(began) > 0 {
			t.Errorf("the heartbeat was held back for %v", time.Since(began))
		}
	})
}

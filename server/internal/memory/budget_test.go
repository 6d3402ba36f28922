package memory

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// Promise 8. A small share takes nothing from the budget; a large one waits for its turn, holds nothing meanwhile, and
// gets an error when that takes too long.
func TestBudget(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := NewBudget(1 << 20)
		first, small, second := b.Share(), b.Share(), b.Share()
		if !first.Reserve(1 << 20) {
			t.Fatal("an empty budget has no room")
		}
		if !small.Reserve(Free) || small.Counts() {
			t.Error("a small reply takes a part of the budget")
		}
		if second.Reserve(1 << 20) {
			t.Error("there was room for twice the limit")
		}
		began := time.Now()
		if err := second.Wait(t.Context(), 1<<20); !errors.Is(err, ErrFull) || time.Since(began) != waitMax {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		granted := make(chan error, 1)
		go func() { granted <- second.Wait(t.Context(), 1<<20) }()
		synctest.Wait()
		if third := b.Share(); third.Reserve(Free + 1) {
			t.Error("a later caller was served first")
		}
		first.Release()
		if err := <-granted; err != nil {
			t.Error(err)
		}
		if !second.Reserve(1 << 19) {
			t.Error("there is no room after the wait for it")
		}
		second.Trim()
		if used := b.Used(); used != 1<<19-Free {
			t.Errorf("%d bytes are in use", used)
		}
		second.Release()
		first.Charge(5 << 20)
		if !b.Full() || b.Used() != 5<<20-Free {
			t.Errorf("%d bytes are in use", b.Used())
		}
		first.Release()
		if err := second.Wait(t.Context(), 9<<20); err != nil { // more than the limit: alone
			t.Error(err)
		}
		second.Release()
		if used := b.Used(); used != 0 {
			t.Errorf("%d bytes are never released", used)
		}
	})
}

// TestReserveOfAUser: a user that holds little gets room while another has filled the budget and waits for more.
func TestReserveOfAUser(t *testing.T) {
	b, rooms := NewBudget(256<<20), 0
	b.OnRoom(func() { rooms++ })
	bad, good := b.Share(), b.Share()
	bad.Charge(300 << 20)
	bad.SetUser("bad")
	good.SetUser("good")
	if b.HasReserve("bad") || bad.Reserve(1) || !b.HasReserve("") {
		t.Error("the bytes don't count for the user of the share")
	}
	if err := good.Wait(t.Context(), 1<<20); err != nil || !good.Reserve(userReserve) || good.Reserve(1<<20) {
		t.Errorf("the other user doesn't get exactly its reserve: %v", err)
	}
	good.Charge(1 << 20)
	rooms = 0
	good.Release()
	if rooms != 1 {
		t.Errorf("OnRoom was called %d times for a user that has its reserve again", rooms)
	}
	bad.Release()
	if b.Used() != 0 || len(b.byUser) != 0 {
		t.Errorf("%d bytes are left, and the users %v", b.Used(), b.byUser)
	}
}

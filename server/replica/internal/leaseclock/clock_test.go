package leaseclock

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// TestClockCapsItsSteps checks that a step counts 200 ms at most, so that a stopped process loses the time in which it did
// not run (promise 2).
func TestClockCapsItsSteps(t *testing.T) {
	var mono time.Duration
	c := New(func() time.Duration { return mono })
	c.Set(1_000_000)
	for _, step := range []struct{ passes, counts time.Duration }{
		{0, 0},
		{50 * time.Millisecond, 50 * time.Millisecond},
		{stepMax, stepMax},
		{stepMax + 1, stepMax},
		{10 * time.Second, stepMax},
		{-time.Second, 0}, // a source that goes back is not followed
		{time.Second + time.Millisecond, time.Millisecond},
	} {
		before := c.Now()
		mono += step.passes
		if got := c.Now() - before; got != step.counts.Microseconds() {
			t.Errorf("%v passed: the clock moved by %d µs, want %v", step.passes, got, step.counts)
		}
	}
	if want := 10*time.Second - stepMax + 1; c.Lost() != want {
		t.Errorf("lost %v, want %v", c.Lost(), want)
	}
}

// TestClockReportsStarvation checks that the clock follows its source, and reports a process that runs too rarely.
func TestClockReportsStarvation(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		start := time.Now()
		rate := 1.0
		mono := func() time.Duration { return time.Duration(float64(time.Since(start)) * rate) }
		c := New(mono)
		c.Set(0)
		stop, starved := make(chan struct{}), 0
		go c.Run(stop, 100*time.Millisecond, func() { starved++ }, func() {})
		<-time.After(time.Minute)
		synctest.Wait()
		if got := c.Now(); got != time.Minute.Microseconds() || starved != 0 || c.Lost() != 0 {
			t.Errorf("after a minute: %d µs, starved %d times, lost %v", got, starved, c.Lost())
		}
		close(stop)
		synctest.Wait()

		// A process that runs only once in half a second: 60 % of its time is lost.
		c.last = mono()
		for range 60 {
			<-time.After(500 * time.Millisecond)
			if c.tick() {
				starved++
			}
		}
		if starved < 2 {
			t.Errorf("starved for half a minute and noticed %d times", starved)
		}
	})
}

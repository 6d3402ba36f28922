package leaseclock

import (
	"sync"
	"time"
)

const (
	// stepMax is the most that one step adds to the clock. A process that was stopped for longer loses the rest.
	stepMax = 200 * time.Millisecond
	// lossWindow is the time over which Run compares the lost time with the time that has passed.
	lossWindow = 10 * time.Second
)

// Clock is the lease clock. It advances in steps of at most stepMax, so that leases don't end before a process that was
// stopped, or got no processor, has read the renewals that wait in its sockets. It is safe for concurrent use.
//
// Every node runs it, so that stopped time never counts. Only a leader sets it and reads it for stamps.
type Clock struct {
	mu      sync.Mutex
	source  func() time.Duration
	last    time.Duration // of source, at the last step
	elapsed time.Duration // sum of the steps
	lost    time.Duration // time that the steps left out
	base    int64         // lease time in microseconds at the last Set
	lease   time.Duration // sum of the steps since then
	pauses  int           // while there is one, the steps don't add to lease

	windowStart time.Duration // of source
	windowLost  time.Duration
}

// New returns a clock that follows source, a monotonic clock such as Steady.
func New(source func() time.Duration) *Clock {
	now := source()
	return &Clock{source: source, last: now, windowStart: now}
}

// Run steps the clock with each tick until stop is closed. It calls onStarved if more than half of the last lossWindow
// was lost, and onTick after each step: periodic work belongs there, since timers of its own would wake an idle process
// more often.
func (c *Clock) Run(stop <-chan struct{}, tick time.Duration, onStarved, onTick func()) {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		select {
		case <-stop:
			return
		case <-ticker.C:
			if c.tick() {
				onStarved()
			}
			onTick()
		}
	}
}

// tick steps the clock. It returns true if a window has just ended in which more than half of the time was lost.
func (c *Clock) tick() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.step()
	window := c.last - c.windowStart
	if window < lossWindow {
		return false
	}
	starved := c.windowLost > window/2
	c.windowStart, c.windowLost = c.last, 0
	return starved
}

func (c *Clock) step() {
	now := c.source()
	passed := max(now-c.last, 0)
	c.last = max(now, c.last)
	counted := min(passed, stepMax)
	c.elapsed += counted
	if c.pauses == 0 {
		c.lease += counted
	}
	c.lost += passed - counted
	c.windowLost += passed - counted
}

// Set sets the lease time, in microseconds. A new leader sets it to the time of the state machine.
func (c *Clock) Set(now int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.step()
	c.base, c.lease = now, 0
}

// Pause stops the lease time until resume is called, once. Elapsed goes on.
func (c *Clock) Pause() (resume func()) {
	c.addPauses(1)
	return func() { c.addPauses(-1) }
}

func (c *Clock) addPauses(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.step()
	c.pauses += n
}

// Now returns the lease time in microseconds.
func (c *Clock) Now() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.step()
	return c.base + c.lease.Microseconds()
}

// Elapsed returns the time since the process began, without the time in which it was stopped. Timeouts that must not end
// because of such a pause are measured with it.
func (c *Clock) Elapsed() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.step()
	return c.elapsed
}

// Lost returns how much time the steps have left out since the process began.
func (c *Clock) Lost() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lost
}

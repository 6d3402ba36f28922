// Package clock has the front end's clock, which keeps a grant from being answered after its lease has expired.
package clock

import (
	"sync/atomic"
	"time"
)

// ReadingKept is how long Cached reuses a reading.
const ReadingKept = time.Millisecond

// Clock measures how long a grant has waited for its reply. It is safe for concurrent use.
type Clock struct {
	Elapsed func() time.Duration // keeps running while the process or the computer is suspended
	last    atomic.Pointer[reading]
}

// reading is a reading of the clock, with Go's clock at that moment. Go's
// clock is read without a system call.
type reading struct {
	elapsed time.Duration
	at      time.Time
}

// Cached returns the clock as it was read last, at most ReadingKept ago by Go's
// clock. Go's clock stops while the machine is suspended, so the reading may be older. That
// is safe: a command that seems to have been read earlier than it was only makes its grant
// look as if it had waited longer.
func (c *Clock) Cached(now time.Time) time.Duration {
	if r := c.last.Load(); r != nil && now.Sub(r.at) < ReadingKept {
		return r.elapsed
	}
	r := &reading{c.Elapsed(), now}
	c.last.Store(r)
	return r.elapsed
}

// LeaseMayHaveEnded reports whether a lease of grant microseconds may have expired since the
// command was read; the client must not get the lock then. An NTP client can slow this clock
// down by up to a twelfth for a while, which counts as passed.
func (c *Clock) LeaseMayHaveEnded(grant int64, readAt time.Duration) bool {
	if grant <= 0 {
		return false // without the system call that reads the clock
	}
	passed := (c.Elapsed() - readAt).Microseconds()
	return passed+passed/11 >= grant
}

package wallclock

import (
	"sync"
	"time"
)

// Tolerance is the largest offset between two clocks that counts as none.
const Tolerance = time.Second

// Times in this package are microseconds. The origin of a clock is its time less the monotonic time, so it is constant while the clock
// runs steadily.
const (
	second    = 1_000_000
	tolerance = int64(Tolerance / time.Microsecond)
	// closeEnough is how far the leader's clock may be from those of a quorum, and still be used as it is. That keeps the jitter of the
	// network out of the cluster time.
	closeEnough = second / 10
	// sampleLifetime is how long a sample counts, and for how long a new leader relies on the cluster time that it has learned.
	sampleLifetime = 2 * second
	// settleTime is how long jumps are accepted after a full stop or a step back.
	settleTime = 600 * second
)

// Clock has the filtered clock of a node, and the cluster time as the node knows it. It is safe for concurrent use.
type Clock struct {
	mono func() time.Duration
	wall func() int64

	mu      sync.Mutex
	own     filter
	agreed  bool  // origin derives from the clocks of a quorum
	origin  int64 // of the cluster time
	last    int64 // cluster time that was returned last
	pending int64 // part of origin that Now leaves out: see correct
	learned int64 // monotonic time at which origin was set
	settled int64 // monotonic time until which jumps are accepted
}

// New returns a clock that reads a monotonic clock such as uptime.Boot, and a wall clock in microseconds since 1970.
func New(mono func() time.Duration, wall func() int64) *Clock {
	c := &Clock{mono: mono, wall: wall}
	c.own.updated, c.own.origin = c.read()
	c.settled = c.own.updated
	return c
}

// read returns the monotonic time and the origin of the wall clock. It retries if the process paused between the two clocks.
func (c *Clock) read() (now, wall int64) {
	for range 3 {
		now = c.mono().Microseconds()
		wall = c.wall() - now
		if c.mono().Microseconds()-now < 100 {
			break
		}
	}
	return now, wall
}

// Tick updates the filtered clock. It must be called several times a second.
func (c *Clock) Tick() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, wall := c.read()
	c.own.update(now, wall)
	c.own.origin = c.nearer(c.own.origin, wall)
}

// nearer returns the origin that is nearer to the cluster time: that of a filtered clock, or that of its wall clock after a jump.
func (c *Clock) nearer(filtered, wall int64) int64 {
	if c.agreed && distance(wall, c.origin) < distance(filtered, c.origin) {
		return wall
	}
	return filtered
}

// Now returns the cluster time in microseconds since 1970. While this node doesn't know it, Now returns the filtered clock and false.
func (c *Clock) Now() (micros int64, agreed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at(c.mono().Microseconds()), c.agreed
}

func (c *Clock) at(now int64) int64 {
	if !c.agreed {
		return now + c.own.origin
	}
	if t := now + c.origin - c.pending; t > c.last || t < c.last-tolerance {
		c.last = t
	}
	return c.last
}

// Resume continues the cluster time on a new leader's own clock. It returns false, and changes nothing, unless the two are close, and
// this node has learned the cluster time recently.
func (c *Clock) Resume() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, wall := c.read()
	if !c.agreed || now-c.learned > sampleLifetime || max(distance(wall, c.origin), distance(c.own.origin, c.origin)) > closeEnough {
		return false
	}
	c.correct(now, c.own.origin)
	return true
}

func (c *Clock) set(now, origin int64) {
	c.at(now) // the previous leader may have returned this time
	c.origin, c.agreed, c.learned, c.pending = origin, true, now, 0
}

// correct sets a leader's cluster time. A small step forward shows only with the next correction, when the followers have learned it. Otherwise the
// next leader could undo it.
func (c *Clock) correct(now, origin int64) {
	step, agreed := origin-c.origin, c.agreed
	c.set(now, origin)
	if agreed && step > 0 && step <= closeEnough {
		c.pending = step
	}
}

// learn takes the cluster time of another node, whose origin is between low and high. It changes as little as it can, so that a slow round
// trip doesn't spoil a better estimate.
func (c *Clock) learn(now, low, high int64) {
	if !c.agreed {
		c.origin = c.own.origin
	}
	c.set(now, clamp(c.origin, low, high))
}

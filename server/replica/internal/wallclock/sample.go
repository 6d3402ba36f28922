package wallclock

import (
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// Sample has the clocks of a node at some moment between two monotonic times of the leader, Sent and received.
type Sample struct {
	wire.ClockAnswer
	received int64
}

func (s *Sample) roundTrip() int64 { return s.received - s.Sent }

// Query returns a query for a follower. last is the previous sample from the same process, or nil. With it, the query tells the cluster
// time relative to the follower's monotonic clock, so that a delay of the query doesn't matter.
func (c *Clock) Query(last *Sample) wire.ClockQuery {
	c.mu.Lock()
	defer c.mu.Unlock()
	q := wire.ClockQuery{Sent: c.mono().Microseconds()}
	if c.agreed && c.IsUsable(last) {
		q.Origin, q.Error, q.Settling = last.Sent+c.origin-last.Mono, last.roundTrip(), max(c.settled-q.Sent, 0)
	}
	return q
}

// Answer takes the cluster time from a leader's query, and returns the clocks of this node.
func (c *Clock) Answer(q wire.ClockQuery) wire.ClockAnswer {
	c.mu.Lock()
	defer c.mu.Unlock()
	now, wall := c.read()
	if q.Origin != 0 {
		c.learn(now, q.Origin, q.Origin+q.Error)
		c.settled = now + q.Settling
	}
	a := wire.ClockAnswer{Sent: q.Sent, Mono: now, Wall: now + wall, Filtered: now + c.own.origin}
	if c.agreed {
		a.Cluster, a.Age = now+c.origin, now-c.learned
	}
	return a
}

// Received returns the sample of an answer that has just arrived.
func (c *Clock) Received(a wire.ClockAnswer) *Sample { return &Sample{a, c.mono().Microseconds()} }

// Own returns a sample of this node.
func (c *Clock) Own() Sample {
	a := c.Answer(wire.ClockQuery{})
	a.Sent = a.Mono
	return Sample{a, a.Mono}
}

// IsUsable reports whether a sample is recent, and exact within Tolerance. s may be nil.
func (c *Clock) IsUsable(s *Sample) bool {
	return s != nil && s.roundTrip() <= tolerance && c.mono().Microseconds()-s.received <= sampleLifetime
}

// Offset returns by how much the wall clock of a sample is ahead of Now, in microseconds. Of the offsets that fit the round trip, it
// returns the smallest.
func (c *Clock) Offset(s *Sample) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.mono().Microseconds()
	origin := c.at(now) - now
	return clamp(0, s.Wall-s.received-origin, s.Wall-s.Sent-origin)
}

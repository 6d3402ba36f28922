package datatype

import (
	"math"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// expiryUnit is the unit of a lease time.
type expiryUnit uint8

const (
	noExpiry  expiryUnit = iota
	inSeconds            // EX
	inMillis             // PX
	atSeconds            // EXAT
	atMillis             // PXAT
)

func (u expiryUnit) seconds() bool  { return u == inSeconds || u == atSeconds }
func (u expiryUnit) relative() bool { return u == inSeconds || u == inMillis }

// expiryUnitOf parses EX, PX, EXAT or PXAT.
func expiryUnitOf(option string) expiryUnit {
	switch {
	case ascii.Is(option, "px"):
		return inMillis
	case ascii.Is(option, "ex"):
		return inSeconds
	case ascii.Is(option, "pxat"):
		return atMillis
	case ascii.Is(option, "exat"):
		return atSeconds
	}
	return noExpiry
}

// Expiry is a lease that a client asked for.
type Expiry struct {
	Deadline int64
	Millis   int64 // its length from now; 0 or less if it has no deadline, or the deadline has passed
}

var (
	noLease   = Expiry{Deadline: lease.Never}
	sameLease = Expiry{Deadline: lease.Keep}
)

// parseExpiry parses the lease time of SET, SETEX, PSETEX, MSETEX and GETEX, which must be at least 1. Without a unit there is no lease.
func (c *Call) parseExpiry(unit expiryUnit, text string) (Expiry, reply.Value) {
	if unit == noExpiry {
		return noLease, reply.Value{}
	}
	n, ok := number.ParseInt(text)
	switch {
	case !ok:
		return Expiry{}, ErrNotInteger
	case n <= 0:
		return Expiry{}, command.InvalidExpire(c.Name)
	}
	return c.expiryOf(unit, n)
}

// expiryOf returns the lease for a time in a unit. Redis counts in milliseconds since 1970 and refuses a time that overflows those.
func (c *Call) expiryOf(unit expiryUnit, n int64) (Expiry, reply.Value) {
	if unit.seconds() {
		if n > math.MaxInt64/1000 || n < math.MinInt64/1000 {
			return Expiry{}, command.InvalidExpire(c.Name)
		}
		n *= 1000
	}
	if !unit.relative() {
		return c.leaseUntil(n), reply.Value{}
	}
	if n > math.MaxInt64-c.Wall/1000 {
		return Expiry{}, command.InvalidExpire(c.Name)
	}
	return c.leaseFor(n), reply.Value{}
}

// leaseFor returns a lease of millis from now; millis may be negative.
func (c *Call) leaseFor(millis int64) Expiry {
	if millis <= 0 {
		return Expiry{c.Applied, millis}
	}
	return Expiry{lease.After(c.Applied, millis), millis}
}

// leaseUntil returns a lease until a wall time in milliseconds since 1970. If that has passed, the lease expires at once.
func (c *Call) leaseUntil(unixMillis int64) Expiry {
	now := c.Applied
	if unixMillis > math.MaxInt64/1000 {
		return Expiry{lease.Never - 1, math.MaxInt64 / 1000}
	}
	if unixMillis <= c.Wall/1000 {
		return Expiry{now, 0}
	}
	left := unixMillis*1000 - c.Wall
	if left > lease.Never-1-now {
		left = lease.Never - 1 - now
	}
	return Expiry{now + left, max(1, left/1000)}
}

// millisOf returns a deadline in milliseconds: those that are left for a relative unit, else the nearest wall time since 1970, so that
// PEXPIRETIME returns the argument of PEXPIREAT.
func (c *Call) millisOf(unit expiryUnit, deadline int64) int64 {
	left := deadline - c.Now
	switch {
	case unit.relative():
		return lease.MillisLeft(deadline, c.Now)
	case left > math.MaxInt64-c.Wall-500:
		return math.MaxInt64 / 1000
	}
	return (c.Wall + left + 500) / 1000
}

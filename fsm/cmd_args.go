package fsm

import (
	"math"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/reply"
)

// expiryUnit says how a lease time is written.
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

// expiryUnitOf reads EX, PX, EXAT or PXAT.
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

// lease is a lease time that a client asked for.
type Expiry struct {
	deadline int64
	millis   int64 // how long it is from now; 0 or less if its end has passed
}

// lease reads the lease time of SET, SETEX, PSETEX and GETEX: at least 1.
func (c *call) parseExpiry(unit expiryUnit, text string) (Expiry, reply.Value) {
	n, ok := ParseInt(text)
	if !ok {
		return Expiry{}, errNotInteger
	}
	if n <= 0 || unit.seconds() && n > math.MaxInt64/1000 {
		return Expiry{}, c.invalidExpire()
	}
	if unit.seconds() {
		n *= 1000
	}
	if !unit.relative() {
		return c.leaseUntil(n), reply.Value{}
	}
	// Redis counts in milliseconds since 1970 and refuses what overflows those.
	if n > math.MaxInt64-c.wall/1000 {
		return Expiry{}, c.invalidExpire()
	}
	return c.leaseFor(n), reply.Value{}
}

// leaseFor is a lease of millis from now; millis may be negative.
func (c *call) leaseFor(millis int64) Expiry {
	if millis <= 0 {
		return Expiry{c.s.clock.now, millis}
	}
	return Expiry{c.s.clock.deadlineAfter(millis), millis}
}

// leaseUntil is a lease until a wall time in milliseconds since 1970. One whose
// end has passed ends now, so that the record is gone at once.
func (c *call) leaseUntil(unixMillis int64) Expiry {
	now := c.s.clock.now
	if unixMillis > math.MaxInt64/1000 {
		return Expiry{never - 1, math.MaxInt64 / 1000}
	}
	if unixMillis <= c.wall/1000 {
		return Expiry{now, 0}
	}
	left := unixMillis*1000 - c.wall
	if left > never-1-now {
		left = never - 1 - now
	}
	return Expiry{now + left, max(1, left/1000)}
}

func (c *call) invalidExpire() reply.Value {
	return reply.Err("ERR invalid expire time in '" + c.spec.Name + "' command")
}

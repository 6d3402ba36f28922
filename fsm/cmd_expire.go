package fsm

import (
	"math"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

var expireRows = []row{
	{run: func(c *call) reply.Value { return c.expire(inSeconds) }, Spec: &Spec{
		Name: "expire", Arity: -3, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "1.0.0", Args: "key seconds [NX | XX | GT | LT]", Summary: "Set a key's time to live in seconds",
	}},
	{run: func(c *call) reply.Value { return c.expire(inMillis) }, Spec: &Spec{
		Name: "pexpire", Arity: -3, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "2.6.0", Args: "key milliseconds [NX | XX | GT | LT]", Summary: "Set a key's time to live in milliseconds",
	}},
	{run: func(c *call) reply.Value { return c.expire(atSeconds) }, Spec: &Spec{
		Name: "expireat", Arity: -3, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "1.2.0", Args: "key unix-seconds [NX | XX | GT | LT]", Summary: "Set the expiration for a key as a UNIX timestamp",
	}},
	{run: func(c *call) reply.Value { return c.expire(atMillis) }, Spec: &Spec{
		Name: "pexpireat", Arity: -3, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "2.6.0", Args: "key unix-milliseconds [NX | XX | GT | LT]", Summary: "Set the expiration for a key as a UNIX timestamp specified in milliseconds",
	}},
	{run: func(c *call) reply.Value { return c.timeLeft(inSeconds) }, Spec: &Spec{
		Name: "ttl", Arity: 2, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "1.0.0", Args: "key", Summary: "Get the time to live for a key in seconds",
	}},
	{run: func(c *call) reply.Value { return c.timeLeft(inMillis) }, Spec: &Spec{
		Name: "pttl", Arity: 2, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "2.6.0", Args: "key", Summary: "Get the time to live for a key in milliseconds",
	}},
	{run: func(c *call) reply.Value { return c.timeLeft(atSeconds) }, Spec: &Spec{
		Name: "expiretime", Arity: 2, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "7.0.0", Args: "key", Summary: "Get the expiration Unix timestamp for a key",
	}},
	{run: func(c *call) reply.Value { return c.timeLeft(atMillis) }, Spec: &Spec{
		Name: "pexpiretime", Arity: 2, Flags: Read | Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "7.0.0", Args: "key", Summary: "Get the expiration Unix timestamp for a key in milliseconds",
	}},
	{run: runPersist, Spec: &Spec{
		Name: "persist", Arity: 2, Flags: Write | Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "2.2.0", Args: "key", Summary: "Remove the expiration from a key",
	}},
}

// expireOptions are the conditions of EXPIRE and its relatives.
type expireOptions struct{ nx, xx, gt, lt bool }

// add adds a condition by its word. It reports whether there is one of that name.
func (o *expireOptions) add(word string) bool {
	switch word {
	case "nx":
		o.nx = true
	case "xx":
		o.xx = true
	case "gt":
		o.gt = true
	case "lt":
		o.lt = true
	default:
		return false
	}
	return true
}

// several reports whether there is more than one condition: HEXPIRE takes one.
func (o *expireOptions) several() bool {
	return o.nx && o.xx || (o.nx || o.xx) && (o.gt || o.lt) || o.gt && o.lt
}

func (o *expireOptions) parse(args []string) reply.Value {
	for _, a := range args {
		if !o.add(ascii.Lower(a)) {
			return command.ErrorLine("ERR Unsupported option " + command.Cut(a, len(a)))
		}
	}
	if o.nx && (o.xx || o.gt || o.lt) {
		return reply.Err("ERR NX and XX, GT or LT options at the same time are not compatible")
	}
	if o.gt && o.lt {
		return reply.Err("ERR GT and LT options at the same time are not compatible")
	}
	return reply.Value{}
}

// sameEnd is within how many microseconds two ends of a lease count as one:
// Redis counts milliseconds, and the same wall time asked for twice comes to the
// lease clock with the jitter of two clocks.
const sameEnd = 500

// allow says whether a lease that ends at end may get a new end. No end is later than any.
func (o *expireOptions) allow(end, deadline int64) bool {
	switch {
	case o.nx && end != never,
		o.xx && end == never,
		o.gt && deadline-end < sameEnd,
		o.lt && end != never && end-deadline < sameEnd:
		return false
	}
	return true
}

// expire is EXPIRE in one of its units.
func (c *call) expire(unit expiryUnit) reply.Value {
	var o expireOptions
	if bad := o.parse(c.args[3:]); bad.IsError() {
		return bad
	}
	n, ok := ParseInt(c.args[2])
	if !ok {
		return errNotInteger
	}
	if unit.seconds() {
		if n > math.MaxInt64/1000 || n < math.MinInt64/1000 {
			return c.invalidExpire()
		}
		n *= 1000
	}
	var end Expiry
	if unit.relative() {
		if n > math.MaxInt64-c.wall/1000 {
			return c.invalidExpire()
		}
		end = c.leaseFor(n)
	} else {
		end = c.leaseUntil(n)
	}
	own := c.find(c.args[1])
	if c.refusedByLock(own) {
		return c.refusal
	}
	if own == nil || !o.allow(c.endOf(own), end.deadline) {
		return reply.Integer(0)
	}
	c.changeLease(own, end)
	return reply.Integer(1)
}

// changeLease gives a record another end of its lease, or none; one that has
// passed removes it.
func (c *call) changeLease(own *record, end Expiry) {
	switch {
	case end.deadline == never:
		if c.ends(own) {
			c.renew(own, never)
			c.event('g', "persist", own.key)
		}
	case end.deadline <= c.s.clock.now:
		c.remove(own)
	default:
		if own.token > c.wonAbove && own.token <= c.won && c.s.has(rule.SetnxGrants) {
			c.granted(end.millis)
		}
		c.renew(own, end.deadline)
		c.event('g', "expire", own.key)
	}
}

// timeLeft answers what a lease has left, or its end as wall time: -2 for no
// key, -1 for no lease.
func (c *call) timeLeft(unit expiryUnit) reply.Value {
	r := c.findAny(c.args[1])
	if r == nil {
		return reply.Integer(-2)
	}
	end := c.endOf(r)
	if end == never {
		return reply.Integer(-1)
	}
	millis := lease.MillisLeft(end, c.now)
	if !unit.relative() {
		millis = c.endsAt(end)
	}
	if unit.seconds() {
		millis = (millis + 500) / 1000
	}
	return reply.Integer(millis)
}

// endsAt is the end of a lease as wall time in milliseconds since 1970, to the
// nearest, so that PEXPIRETIME gives back what PEXPIREAT was given.
func (c *call) endsAt(deadline int64) int64 {
	left := deadline - c.now
	if left > math.MaxInt64-c.wall-500 {
		return math.MaxInt64 / 1000
	}
	return (c.wall + left + 500) / 1000
}

func runPersist(c *call) reply.Value {
	own := c.find(c.args[1])
	if c.refusedByLock(own) {
		return c.refusal
	}
	if own == nil || !c.ends(own) {
		return reply.Integer(0)
	}
	c.changeLease(own, Expiry{deadline: never})
	return reply.Integer(1)
}

// ends reports whether a record has a lease that PERSIST takes away.
func (c *call) ends(own *record) bool {
	if !c.s.has(rule.SessionsLeft) {
		return own.deadline != never
	}
	return c.endOf(own) != never
}

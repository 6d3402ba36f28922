package datatype

import (
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands for the lease of a key.

var expireRows = []Row{
	{Run: with((*Call).expire, inSeconds), Spec: &command.Spec{
		Name: "expire", Arity: -3, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "1.0.0", Args: "key seconds [NX | XX | GT | LT]", Summary: "Set a key's time to live in seconds",
	}},
	{Run: with((*Call).expire, inMillis), Spec: &command.Spec{
		Name: "pexpire", Arity: -3, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "2.6.0", Args: "key milliseconds [NX | XX | GT | LT]", Summary: "Set a key's time to live in milliseconds",
	}},
	{Run: with((*Call).expire, atSeconds), Spec: &command.Spec{
		Name: "expireat", Arity: -3, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "1.2.0", Args: "key unix-seconds [NX | XX | GT | LT]", Summary: "Set the expiration for a key as a UNIX timestamp",
	}},
	{Run: with((*Call).expire, atMillis), Spec: &command.Spec{
		Name: "pexpireat", Arity: -3, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "2.6.0", Args: "key unix-milliseconds [NX | XX | GT | LT]", Summary: "Set the expiration for a key as a UNIX timestamp specified in milliseconds",
	}},
	{Run: with((*Call).timeLeft, inSeconds), Spec: &command.Spec{
		Name: "ttl", Arity: 2, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "1.0.0", Args: "key", Summary: "Get the time to live for a key in seconds",
	}},
	{Run: with((*Call).timeLeft, inMillis), Spec: &command.Spec{
		Name: "pttl", Arity: 2, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "2.6.0", Args: "key", Summary: "Get the time to live for a key in milliseconds",
	}},
	{Run: with((*Call).timeLeft, atSeconds), Spec: &command.Spec{
		Name: "expiretime", Arity: 2, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "7.0.0", Args: "key", Summary: "Get the expiration Unix timestamp for a key",
	}},
	{Run: with((*Call).timeLeft, atMillis), Spec: &command.Spec{
		Name: "pexpiretime", Arity: 2, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "generic", Since: "7.0.0", Args: "key", Summary: "Get the expiration Unix timestamp for a key in milliseconds",
	}},
	{Run: runPersist, Spec: &command.Spec{
		Name: "persist", Arity: 2, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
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

// sameEnd is the difference in microseconds below which two deadlines count as equal. Redis counts milliseconds, and the same wall time
// maps to the lease clock with the jitter of two clocks.
const sameEnd = 500

// allows reports whether the deadline end may be replaced by deadline. A missing lease counts as the latest.
func (o *expireOptions) allows(end, deadline int64) bool {
	switch {
	case o.nx && end != lease.Never,
		o.xx && end == lease.Never,
		o.gt && deadline-end < sameEnd,
		o.lt && end != lease.Never && end-deadline < sameEnd:
		return false
	}
	return true
}

// expire runs EXPIRE in one of its units.
func (c *Call) expire(unit expiryUnit) reply.Value {
	var o expireOptions
	if bad := o.parse(c.Args[3:]); bad.IsError() {
		return bad
	}
	n, ok := number.ParseInt(c.Args[2])
	if !ok {
		return ErrNotInteger
	}
	end, bad := c.expiryOf(unit, n)
	if bad.IsError() {
		return bad
	}
	key := c.Args[1]
	if ok, bad := c.findExpirable(key); !ok || !o.allows(c.Keyspace.Deadline(key), end.Deadline) {
		return errorOr(bad, reply.Integer(0))
	}
	c.changeLease(key, end)
	return reply.Integer(1)
}

// findExpirable reports whether this keyspace has a key whose lease a command may change. It returns an error for a Lock.
func (c *Call) findExpirable(key string) (ok bool, bad reply.Value) {
	v := c.Keyspace.Find(key)
	if v.Kind() == Lock {
		return false, ErrWrongType
	}
	return exists(v), bad
}

// changeLease gives an existing key another deadline or none, and reports whether that is a change. A deadline that has passed deletes
// the key.
func (c *Call) changeLease(key string, end Expiry) bool {
	switch {
	case end.Deadline <= c.Applied:
		c.remove(key)
	case !c.Keyspace.SetDeadline(key, end):
		return false
	case end.Deadline == lease.Never:
		c.Keyspace.Notify('g', "persist", key)
	default:
		c.Keyspace.Notify('g', "expire", key)
	}
	return true
}

// timeLeft runs TTL or EXPIRETIME in one of their units: -2 for no key, -1 for no lease.
func (c *Call) timeLeft(unit expiryUnit) reply.Value {
	if !exists(c.Keyspace.FindAny(c.Args[1])) {
		return reply.Integer(-2)
	}
	end := c.Keyspace.Deadline(c.Args[1])
	if end == lease.Never {
		return reply.Integer(-1)
	}
	millis := c.millisOf(unit, end)
	if unit.seconds() {
		millis = (millis + 500) / 1000
	}
	return reply.Integer(millis)
}

func runPersist(c *Call) reply.Value {
	ok, bad := c.findExpirable(c.Args[1])
	return errorOr(bad, reply.Truth(ok && c.changeLease(c.Args[1], noLease)))
}

package datatype

import (
	"math"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that set several strings.

var msetRows = []Row{
	{Run: runMSet, Spec: &command.Spec{
		Name: "mset", Arity: -3, Flags: command.Write | command.DenyOOM, First: 1, Last: -1, Step: 2,
		Group: "string", Since: "1.0.1", Args: "key value [key value ...]", Summary: "Set multiple keys to multiple values",
	}},
	{Run: runMSetNX, Spec: &command.Spec{
		Name: "msetnx", Arity: -3, Flags: command.Write | command.DenyOOM, First: 1, Last: -1, Step: 2,
		Group: "string", Since: "1.0.1", Args: "key value [key value ...]", Summary: "Set multiple keys to multiple values, only if none of the keys exist",
	}},
	{Run: runMSetEx, Spec: &command.Spec{
		Name: "msetex", Arity: -4, Flags: command.Write | command.DenyOOM | command.MovableKeys, Added: rule.ValuesCompared, Text: command.UnknownInScript,
		Group: "string", Since: "8.4.0", Summary: "Set multiple keys to multiple values, with one expiration and condition for all",
		Args: "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | KEEPTTL]",
	}},
}

var (
	errNumKeys = reply.Err("ERR invalid numkeys value")
	errPairs   = reply.Err("ERR wrong number of key-value pairs")
)

func runMSet(c *Call) reply.Value   { return errorOr(c.setPairs(false), reply.OK) }
func runMSetNX(c *Call) reply.Value { return c.setPairs(true) }

// setPairs runs MSET or MSETNX and returns the reply of MSETNX. It checks all arguments before it uses any.
func (c *Call) setPairs(nx bool) reply.Value {
	pairs := c.Args[1:]
	if len(pairs)%2 != 0 {
		return command.WrongArity(c.Name)
	}
	if bad := checkLengths(pairs); bad.IsError() {
		return bad
	}
	for i := 0; nx && i < len(pairs); i += 2 {
		if c.taken(pairs[i]) {
			return reply.Integer(0)
		}
	}
	for i := 0; i < len(pairs); i += 2 {
		c.store(pairs[i], pairs[i+1], noLease, nx, "set")
	}
	return reply.Integer(1)
}

// checkLengths returns the error for keys and values in turn of which one is too long.
func checkLengths(pairs []string) reply.Value {
	for i := 0; i < len(pairs); i += 2 {
		if bad := CheckSize(pairs[i], len(pairs[i+1])); bad.IsError() {
			return bad
		}
	}
	return reply.Value{}
}

// msetexPairs returns MSETEX's keys and values in turn, and its options.
func (c *Call) msetexPairs() (pairs []string, o setOptions, bad reply.Value) {
	n, ok := number.ParseInt(c.Args[1])
	if !ok || n < 1 || n > math.MaxInt32 {
		return nil, o, errNumKeys
	}
	if 2*n > int64(len(c.Args)-2) {
		return nil, o, errPairs
	}
	pairs, options := c.Args[2:2+2*n], c.Args[2+2*n:]
	for i := 0; i < len(options); i++ {
		switch option := options[i]; {
		case ascii.Is(option, "nx") && !o.xx:
			o.nx = true
		case ascii.Is(option, "xx") && !o.nx:
			o.xx = true
		case ascii.Is(option, "keepttl") && o.unit == noExpiry:
			o.keepTTL = true
		case o.keepTTL || !o.parseExpiry(options, &i):
			return nil, o, ErrSyntax
		}
	}
	return pairs, o, bad
}

func runMSetEx(c *Call) reply.Value {
	pairs, o, bad := c.msetexPairs()
	if bad.IsError() {
		return bad
	}
	end, bad := c.parseExpiry(o.unit, o.expiry)
	if bad.IsError() {
		return bad
	}
	if bad := checkLengths(pairs); bad.IsError() {
		return bad
	}
	for i := 0; i < len(pairs); i += 2 {
		if o.nx && c.taken(pairs[i]) || o.xx && !exists(c.Keyspace.Find(pairs[i])) {
			return reply.Integer(0)
		}
	}
	if end.Deadline <= c.Applied && o.nx {
		return errLeasePast // as for SET
	}
	if o.keepTTL {
		end = sameLease
	}
	for i := 0; i < len(pairs); i += 2 {
		c.storeEx(pairs[i], pairs[i+1], end, &o)
	}
	return reply.Integer(1)
}

// storeEx stores one pair of MSETEX. A deadline that has passed already leaves no key. The events have Redis's order, which is not that of
// SET.
func (c *Call) storeEx(key, value string, end Expiry, o *setOptions) {
	existed, expires := exists(c.Keyspace.Find(key)), o.unit != noExpiry
	past := expires && end.Deadline <= c.Applied
	if past {
		c.Keyspace.Delete(key)
	} else {
		c.Copy(len(value))
		c.Keyspace.SetString(key, value, end, o.nx)
	}
	if !existed {
		c.Keyspace.Notify('n', "new", key)
	}
	if expires {
		c.Keyspace.Notify('g', "expire", key)
	}
	c.Keyspace.Notify('$', "set", key)
	if past {
		c.Keyspace.Notify('x', "expired", key)
	}
}

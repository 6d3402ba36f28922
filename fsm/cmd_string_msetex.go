package fsm

import (
	"math"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

var msetexRows = []row{
	{run: runMSetEx, Spec: &Spec{
		Name: "msetex", Arity: -4, Flags: Write | DenyOOM | MovableKeys, Added: rule.ValuesCompared, Text: command.UnknownInScript,
		Group: "string", Since: "8.4.0", Summary: "Set multiple keys to multiple values, with one expiration and condition for all",
		Args: "numkeys key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds | KEEPTTL]",
	}},
}

var (
	errNumKeys = reply.Err("ERR invalid numkeys value")
	errPairs   = reply.Err("ERR wrong number of key-value pairs")
)

// msetexPairs returns MSETEX's keys and values in turn, and its options.
func (c *call) msetexPairs() (pairs []string, o setOptions, bad reply.Value) {
	n, ok := ParseInt(c.args[1])
	if !ok || n < 1 || n > math.MaxInt32 {
		return nil, o, errNumKeys
	}
	if 2*n > int64(len(c.args)-2) {
		return nil, o, errPairs
	}
	pairs, options := c.args[2:2+2*n], c.args[2+2*n:]
	for i := 0; i < len(options); i++ {
		switch option := options[i]; {
		case ascii.Is(option, "nx") && !o.xx:
			o.nx = true
		case ascii.Is(option, "xx") && !o.nx:
			o.xx = true
		case ascii.Is(option, "keepttl") && o.unit == noExpiry:
			o.keepTTL = true
		case o.keepTTL || !o.parseExpiry(options, &i):
			return nil, o, errSyntax
		}
	}
	return pairs, o, bad
}

func runMSetEx(c *call) reply.Value {
	pairs, o, bad := c.msetexPairs()
	if bad.IsError() {
		return bad
	}
	end := Expiry{deadline: never}
	if o.unit != noExpiry {
		if end, bad = c.parseExpiry(o.unit, o.expiry); bad.IsError() {
			return bad
		}
	}
	if bad := checkLengths(pairs); bad.IsError() {
		return bad
	}
	for i := 0; i < len(pairs); i += 2 {
		if o.nx && c.taken(pairs[i]) || o.xx && c.find(pairs[i]) == nil {
			return reply.Integer(0)
		}
	}
	if end.deadline <= c.s.clock.now && o.nx {
		return errLeasePast // as for SET
	}
	if o.keepTTL {
		end.deadline = lease.Keep
	}
	store := func() {
		for i := 0; i < len(pairs); i += 2 {
			c.storeEx(pairs[i], pairs[i+1], end.deadline, o.unit != noExpiry)
		}
	}
	if !o.nx {
		store()
		return reply.Integer(1)
	}
	c.winning(store)
	if o.unit != noExpiry {
		c.granted(max(1, end.millis))
	}
	return reply.Integer(1)
}

// storeEx stores one pair of MSETEX. A lease that has ended before it began leaves no key. The events have Redis's order, which is not that of
// SET.
func (c *call) storeEx(key, value string, deadline int64, expires bool) {
	own := c.find(key)
	past := expires && deadline <= c.s.clock.now
	switch {
	case !past:
		c.Copy(len(value))
		c.set(key, value, deadline)
	case c.refusedByOther(key):
		return
	case own != nil:
		c.drop(own)
	default:
		c.s.removedAt(c.db, key) // it came and went: WATCH must notice
	}
	if own == nil {
		c.event('n', "new", key)
	}
	if expires {
		c.event('g', "expire", key)
	}
	c.event('$', "set", key)
	if past {
		c.event('x', "expired", key)
	}
}

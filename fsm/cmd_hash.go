package fsm

import (
	"math"
	"strconv"

	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands for hashes that write. cmd_hash_read.go has those that read.

var (
	errHashNotInteger = reply.Err("ERR hash value is not an integer")
	errHashNotFloat   = reply.Err("ERR hash value is not a float")
)

func runHSET(c *call) reply.Value  { return c.hashSet(true) }
func runHMSET(c *call) reply.Value { return c.hashSet(false) }

// hashSet is HSET, which answers how many fields are new, and HMSET, which answers OK.
func (c *call) hashSet(counted bool) reply.Value {
	if len(c.args)%2 != 0 {
		return WrongArity(c.spec.Name)
	}
	e, old, bad := editable[*collection.Hash](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	h, in := old.Clone(), c.issuerFor(e)
	for i := 2; i < len(c.args); i += 2 {
		if bad := c.setField(h, c.args[i], c.args[i+1], never, &in); bad.IsError() {
			return bad
		}
	}
	if bad := c.keep(e, hashKind, h, 'h', "hset"); bad.IsError() {
		return bad
	}
	if !counted {
		return reply.OK
	}
	return reply.Integer(int64(h.Len() - old.Len()))
}

// setField sets a field of a clone and charges for it. deadline and in are as for hash.set.
func (c *call) setField(h *collection.Hash, name, value string, deadline int64, in *issuer) reply.Value {
	if len(name) > ValueMax || len(value) > ValueMax {
		return errValueTooLong
	}
	c.Visit(2)
	c.Grow(2*collection.ElementBytes + len(name) + len(value))
	h.Set(name, value, deadline, in)
	return reply.Value{}
}

func runHSETNX(c *call) reply.Value {
	e, old, bad := editable[*collection.Hash](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	if _, ok := old.Get(c.args[2]); ok {
		return reply.Integer(0)
	}
	return c.hashPut(e, old, c.args[2], c.args[3], "hset", reply.Integer(1))
}

// hashPut sets one field, which keeps its lease, and answers answer.
func (c *call) hashPut(e edit, old *collection.Hash, name, value, event string, answer reply.Value) reply.Value {
	h, in := old.Clone(), c.issuerFor(e)
	if bad := c.setField(h, name, value, lease.Keep, &in); bad.IsError() {
		return bad
	}
	if bad := c.keep(e, hashKind, h, 'h', event); bad.IsError() {
		return bad
	}
	return answer
}

func runHDEL(c *call) reply.Value {
	e, old, bad := editable[*collection.Hash](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	if old == nil {
		return reply.Integer(0)
	}
	h, n := old.Clone(), int64(0)
	for _, name := range c.args[2:] {
		c.Visit(1)
		if h.Remove(name) {
			n++
		}
	}
	if n > 0 {
		c.keep(e, hashKind, h, 'h', "hdel")
	}
	return reply.Integer(n)
}

func runHINCRBY(c *call) reply.Value {
	n, ok := ParseInt(c.args[3])
	if !ok {
		return errNotInteger
	}
	e, old, bad := editable[*collection.Hash](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	value := int64(0)
	if text, ok := old.Get(c.args[2]); ok {
		if value, ok = ParseInt(text); !ok {
			return errHashNotInteger
		}
	}
	if n < 0 && value < math.MinInt64-n || n > 0 && value > math.MaxInt64-n {
		return errOverflow
	}
	value += n
	return c.hashPut(e, old, c.args[2], strconv.FormatInt(value, 10), "hincrby", reply.Integer(value))
}

func runHINCRBYFLOAT(c *call) reply.Value {
	n, ok := number.ParseLongDouble(c.args[3])
	if !ok {
		return errNotFloat
	}
	if n.IsInf() {
		return reply.Err("ERR value is NaN or Infinity")
	}
	e, old, bad := editable[*collection.Hash](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	text, ok := old.Get(c.args[2])
	if !ok {
		text = "0"
	}
	value, ok := number.ParseLongDouble(text)
	if !ok {
		return errHashNotFloat
	}
	sum, ok := number.AddLongDouble(value, n)
	if !ok {
		return errNaN
	}
	text = number.FormatLongDouble(sum)
	c.Visit(len(text))
	return c.hashPut(e, old, c.args[2], text, "hincrbyfloat", reply.String(text))
}

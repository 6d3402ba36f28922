package datatype

import (
	"strconv"

	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/lease"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that change hashes.

var hashRows = []Row{
	{Run: runHSET, Spec: &command.Spec{
		Name: "hset", Arity: -4, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field value [field value ...]",
		Summary: "Set the string value of a hash field",
	}},
	{Run: editing(runHSETNX), Spec: &command.Spec{
		Name: "hsetnx", Arity: 4, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field value",
		Summary: "Set the value of a hash field, only if the field does not exist",
	}},
	{Run: runHSET, Spec: &command.Spec{
		Name: "hmset", Arity: -4, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field value [field value ...]",
		Summary: "Set multiple hash fields to multiple values",
	}},
	{Run: editing(runRemove[*collection.Hash]), Spec: &command.Spec{
		Name: "hdel", Arity: -3, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field [field ...]",
		Summary: "Delete one or more hash fields",
	}},
	{Run: runHINCRBY, Spec: &command.Spec{
		Name: "hincrby", Arity: 4, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field increment",
		Summary: "Increment the integer value of a hash field by the given number",
	}},
	{Run: runHINCRBYFLOAT, Spec: &command.Spec{
		Name: "hincrbyfloat", Arity: 4, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.6.0", Args: "key field increment",
		Summary: "Increment the float value of a hash field by the given amount",
	}},
}

var (
	errHashNotInteger = reply.Err("ERR hash value is not an integer")
	errHashNotFloat   = reply.Err("ERR hash value is not a float")
)

// runHSET runs HSET, which returns the number of new fields, and HMSET, which returns OK.
func runHSET(c *Call) reply.Value {
	if len(c.Args)%2 != 0 {
		return command.WrongArity(c.Name)
	}
	e, old, bad := findForEdit[*collection.Hash](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	h := old.Clone()
	for i := 2; i < len(c.Args); i += 2 {
		if bad := c.setField(h, c.Args[i], c.Args[i+1], lease.Never, e.issuer); bad.IsError() {
			return bad
		}
	}
	if bad := c.save(e, h, "hset"); bad.IsError() {
		return bad
	}
	if c.Name == "hmset" {
		return reply.OK
	}
	return reply.Integer(int64(h.Len() - old.Len()))
}

// setField sets a field of a clone and charges for it. deadline and in are as for Hash.Set.
func (c *Call) setField(h *collection.Hash, name, value string, deadline int64, in collection.Issuer) reply.Value {
	if len(name) > ValueMax || len(value) > ValueMax {
		return ErrValueTooLong
	}
	c.Visit(2)
	c.Grow(2*collection.ElementBytes + len(name) + len(value))
	h.Set(name, value, deadline, in)
	return reply.Value{}
}

func runHSETNX(c *Call, e edit, old *collection.Hash) reply.Value {
	if _, ok := old.Get(c.Args[2]); ok {
		return reply.Integer(0)
	}
	return c.hashPut(e, old, c.Args[2], c.Args[3], "hset", reply.Integer(1))
}

// hashPut sets one field, which keeps its lease, and returns answer.
func (c *Call) hashPut(e edit, old *collection.Hash, name, value, event string, answer reply.Value) reply.Value {
	h := old.Clone()
	if bad := c.setField(h, name, value, lease.Keep, e.issuer); bad.IsError() {
		return bad
	}
	return errorOr(c.save(e, h, event), answer)
}

func runHINCRBY(c *Call) reply.Value {
	n, ok := number.ParseInt(c.Args[3])
	if !ok {
		return ErrNotInteger
	}
	e, old, bad := findForEdit[*collection.Hash](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	value := int64(0)
	if text, ok := old.Get(c.Args[2]); ok {
		value, ok = number.ParseInt(text)
		if !ok {
			return errHashNotInteger
		}
	}
	value, ok = number.Add(value, n)
	if !ok {
		return errOverflow
	}
	return c.hashPut(e, old, c.Args[2], strconv.FormatInt(value, 10), "hincrby", reply.Integer(value))
}

func runHINCRBYFLOAT(c *Call) reply.Value {
	n, ok := number.ParseLongDouble(c.Args[3])
	if !ok {
		return errNotFloat
	}
	if n.IsInf() {
		return reply.Err("ERR value is NaN or Infinity")
	}
	e, old, bad := findForEdit[*collection.Hash](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	text, ok := old.Get(c.Args[2])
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
	return c.hashPut(e, old, c.Args[2], text, "hincrbyfloat", reply.String(text))
}

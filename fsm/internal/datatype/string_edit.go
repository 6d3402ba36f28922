package datatype

import (
	"math"
	"strconv"

	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/cost"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that change a part of a string or count with it. They use only this keyspace, and keep the lease.

var stringEditRows = []Row{
	{Run: runAppend, Spec: &command.Spec{
		Name: "append", Arity: 3, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "2.0.0", Args: "key value", Summary: "Append a value to a key",
	}},
	{Run: runSetRange, Spec: &command.Spec{
		Name: "setrange", Arity: 4, Flags: command.Write | command.DenyOOM, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "2.2.0", Args: "key offset value", Summary: "Overwrite part of a string at key starting at the specified offset",
	}},
	{Run: with((*Call).add, 1), Spec: &command.Spec{
		Name: "incr", Arity: 2, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "1.0.0", Args: "key", Summary: "Increment the integer value of a key by one",
	}},
	{Run: with((*Call).add, -1), Spec: &command.Spec{
		Name: "decr", Arity: 2, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "1.0.0", Args: "key", Summary: "Decrement the integer value of a key by one",
	}},
	{Run: runIncrBy, Spec: &command.Spec{
		Name: "incrby", Arity: 3, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "1.0.0", Args: "key increment", Summary: "Increment the integer value of a key by the given amount",
	}},
	{Run: runDecrBy, Spec: &command.Spec{
		Name: "decrby", Arity: 3, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "1.0.0", Args: "key decrement", Summary: "Decrement the integer value of a key by the given number",
	}},
	{Run: runIncrByFloat, Spec: &command.Spec{
		Name: "incrbyfloat", Arity: 3, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "2.6.0", Args: "key increment", Summary: "Increment the float value of a key by the given amount",
	}},
}

// numberIn returns a string for a command that counts with it: a missing key is 0.
func numberIn(v Value) string {
	if !exists(v) {
		return "0"
	}
	return v.Text()
}

func runAppend(c *Call) reply.Value {
	key := c.Args[1]
	old, bad := c.findString(key)
	if bad.IsError() {
		return bad
	}
	head := old.Text()
	if bad := CheckSize(key, len(head)+len(c.Args[2])); bad.IsError() {
		return bad
	}
	c.store(key, head+c.Args[2], sameLease, false, "append")
	return reply.Integer(int64(len(head) + len(c.Args[2])))
}

func runSetRange(c *Call) reply.Value {
	key, part := c.Args[1], c.Args[3]
	offset, ok := number.ParseInt(c.Args[2])
	if !ok {
		return ErrNotInteger
	}
	if offset < 0 {
		return errOffset
	}
	old, bad := c.findString(key)
	if bad.IsError() {
		return bad
	}
	text := old.Text()
	if part == "" {
		return reply.Integer(int64(len(text)))
	}
	if offset > ValueMax {
		return ErrValueTooLong
	}
	if bad := CheckSize(key, int(offset)+len(part)); bad.IsError() {
		return bad
	}
	b := make([]byte, max(len(text), int(offset)+len(part)))
	copy(b, text)
	copy(b[offset:], part)
	c.store(key, string(b), sameLease, false, "setrange")
	return reply.Integer(int64(len(b)))
}

func runIncrBy(c *Call) reply.Value {
	n, ok := number.ParseInt(c.Args[2])
	if !ok {
		return ErrNotInteger
	}
	return c.add(n)
}

func runDecrBy(c *Call) reply.Value {
	n, ok := number.ParseInt(c.Args[2])
	if !ok {
		return ErrNotInteger
	}
	if n == math.MinInt64 {
		return errDecrOverflow
	}
	return c.add(-n)
}

// add adds n to the integer that the key holds, 0 if it holds nothing.
func (c *Call) add(n int64) reply.Value {
	key := c.Args[1]
	old, bad := c.findString(key)
	if bad.IsError() {
		return bad
	}
	value, ok := number.ParseInt(numberIn(old))
	if !ok {
		return ErrNotInteger
	}
	value, ok = number.Add(value, n)
	if !ok {
		return errOverflow
	}
	if bad := CheckSize(key, 0); bad.IsError() {
		return bad
	}
	c.store(key, strconv.FormatInt(value, 10), sameLease, false, "incrby")
	return reply.Integer(value)
}

func runIncrByFloat(c *Call) reply.Value {
	key := c.Args[1]
	old, bad := c.findString(key)
	if bad.IsError() {
		return bad
	}
	value, ok1 := number.ParseLongDouble(numberIn(old))
	n, ok2 := number.ParseLongDouble(c.Args[2])
	if !ok1 || !ok2 {
		return errNotFloat
	}
	sum, ok := number.AddLongDouble(value, n)
	if !ok {
		return errNaN
	}
	if bad := CheckSize(key, 0); bad.IsError() {
		return bad
	}
	text := number.FormatLongDouble(sum)
	c.Spend(len(text)) // numbers of thousands of digits take their time
	c.Steps += c.ByRule(0, len(text)*cost.ElementSteps)
	c.store(key, text, sameLease, false, "incrbyfloat")
	return reply.String(text)
}

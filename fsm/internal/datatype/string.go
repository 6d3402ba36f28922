package datatype

import (
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that read strings, on either kind of port.

var stringRows = []Row{
	{Run: runGet, Spec: &command.Spec{
		Name: "get", Arity: 2, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "1.0.0", Args: "key", Summary: "Get the value of a key",
	}},
	{Run: runMGet, Spec: &command.Spec{
		Name: "mget", Arity: -2, Flags: command.Read | command.Fast, First: 1, Last: -1, Step: 1,
		Group: "string", Since: "1.0.0", Args: "key [key ...]", Summary: "Get the values of all the given keys",
	}},
	{Run: runStrLen, Spec: &command.Spec{
		Name: "strlen", Arity: 2, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "2.2.0", Args: "key", Summary: "Get the length of the value stored in a key",
	}},
	{Run: runGetRange, Spec: &command.Spec{
		Name: "getrange", Arity: 4, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "2.4.0", Args: "key start end", Summary: "Get a substring of the string stored at a key",
	}},
	{Run: runGetRange, Spec: &command.Spec{
		Name: "substr", Arity: 4, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "string", Since: "1.0.0", Args: "key start end", Summary: "Get a substring of the string stored at a key",
	}},
}

// findString returns the string of a key in this keyspace, for a command that reads in order to write.
func (c *Call) findString(key string) (Value, reply.Value) { return stringOf(c.Keyspace.Find(key)) }

// findAnyString returns the string of a key on either kind of port, for a command that only reads.
func (c *Call) findAnyString(key string) (Value, reply.Value) {
	return stringOf(c.Keyspace.FindAny(key))
}

// stringOf returns v, or the error if it exists and is no string.
func stringOf(v Value) (Value, reply.Value) {
	if exists(v) && v.Kind() != String {
		return v, ErrWrongType
	}
	return v, reply.Value{}
}

func stringOrNull(v Value) reply.Value {
	if v.Kind() != String {
		return reply.Null
	}
	return reply.String(v.Text())
}

func runGet(c *Call) reply.Value {
	switch v := c.Keyspace.FindAny(c.Args[1]); v.Kind() {
	case None:
		return reply.Null
	case String:
		return reply.String(v.Text())
	}
	return ErrWrongType
}

func runMGet(c *Call) reply.Value {
	values := make([]reply.Value, len(c.Args)-1)
	for i, key := range c.Args[1:] {
		values[i] = stringOrNull(c.Keyspace.FindAny(key))
	}
	return reply.List(values...)
}

func runStrLen(c *Call) reply.Value {
	v, bad := c.findAnyString(c.Args[1])
	return errorOr(bad, reply.Integer(int64(len(v.Text()))))
}

func runGetRange(c *Call) reply.Value {
	start, end, bad := indexes(c.Args[2], c.Args[3])
	if bad.IsError() {
		return bad
	}
	v, bad := c.findAnyString(c.Args[1])
	if bad.IsError() {
		return bad
	}
	part := substring(v.Text(), start, end)
	c.Grow(c.ByRule(0, reply.PartCost(part)))
	return reply.String(reply.Part(part))
}

// substring returns the bytes of s from start to end, both included; negative indexes count from the end.
func substring(s string, start, end int64) string {
	n := int64(len(s))
	if start < 0 && end < 0 && start > end {
		return ""
	}
	if start < 0 {
		start = max(0, n+start)
	}
	if end < 0 {
		end = max(0, n+end)
	}
	end = min(end, n-1)
	if start > end || n == 0 {
		return ""
	}
	return s[start : end+1]
}

package datatype

import (
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that read hashes, on either kind of port.

var hashReadRows = []Row{
	{Run: reading(runHGET), Spec: &command.Spec{
		Name: "hget", Arity: 3, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field",
		Summary: "Get the value of a hash field",
	}},
	{Run: reading(runHMGET), Spec: &command.Spec{
		Name: "hmget", Arity: -3, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field [field ...]",
		Summary: "Get the values of all the given hash fields",
	}},
	{Run: reading(runHGETALL), Spec: &command.Spec{
		Name: "hgetall", Arity: 2, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key",
		Summary: "Get all the fields and values in a hash",
	}},
	{Run: reading(runHEXISTS), Spec: &command.Spec{
		Name: "hexists", Arity: 3, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key field",
		Summary: "Determine if a hash field exists",
	}},
	{Run: reading(runLen[*collection.Hash]), Spec: &command.Spec{
		Name: "hlen", Arity: 2, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key",
		Summary: "Get the number of fields in a hash",
	}},
	{Run: reading(runHSTRLEN), Spec: &command.Spec{
		Name: "hstrlen", Arity: 3, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "3.2.0", Args: "key field",
		Summary: "Get the length of the value of a hash field",
	}},
	{Run: reading(runHKEYS), Spec: &command.Spec{
		Name: "hkeys", Arity: 2, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key",
		Summary: "Get all the fields in a hash",
	}},
	{Run: reading(runHVALS), Spec: &command.Spec{
		Name: "hvals", Arity: 2, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.0.0", Args: "key",
		Summary: "Get all the values in a hash",
	}},
	{Run: scanning(scanHash), Spec: &command.Spec{
		Name: "hscan", Arity: -3, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "2.8.0", Args: "key cursor [MATCH pattern] [COUNT count]",
		Summary: "Incrementally iterate hash fields and associated values",
	}},
	{Run: sampling("withvalues", appendField), Spec: &command.Spec{
		// Not Read, though it changes nothing: its random numbers come with an entry.
		Name: "hrandfield", Arity: -2, First: 1, Last: 1, Step: 1,
		Group: "hash", Since: "6.2.0", Args: "key [count [WITHVALUES]]",
		Summary: "Get one or multiple random fields from a hash",
	}},
}

// field returns a field's value as a reply, or null.
func (c *Call) field(h *collection.Hash, name string) reply.Value {
	value, ok := h.Get(name)
	if !ok {
		c.Visit(1)
		return reply.Null
	}
	return c.element(value)
}

func runHGET(c *Call, h *collection.Hash) reply.Value {
	return c.field(h, c.Args[2])
}

func runHMGET(c *Call, h *collection.Hash) reply.Value {
	values := make([]reply.Value, len(c.Args)-2)
	for i, name := range c.Args[2:] {
		values[i] = c.field(h, name)
	}
	return reply.List(values...)
}

func runHEXISTS(c *Call, h *collection.Hash) reply.Value {
	_, ok := h.Get(c.Args[2])
	return reply.Truth(ok)
}

func runHSTRLEN(c *Call, h *collection.Hash) reply.Value {
	value, _ := h.Get(c.Args[2])
	return reply.Integer(int64(len(value)))
}

func runHGETALL(c *Call, h *collection.Hash) reply.Value {
	return reply.Pairs(c.hashElems(h, true, true, nil)...)
}

func runHKEYS(c *Call, h *collection.Hash) reply.Value {
	return reply.List(c.hashElems(h, true, false, nil)...)
}

func runHVALS(c *Call, h *collection.Hash) reply.Value {
	return reply.List(c.hashElems(h, false, true, nil)...)
}

// scanHash returns the elements of HSCAN. It looks the key up a second time: that charge is part of the format.
func scanHash(c *Call, _ *collection.Hash, pattern *string) []reply.Value {
	h, _ := findAny[*collection.Hash](c, c.Args[1])
	return c.hashElems(h, true, true, pattern)
}

// hashElems returns the names, the values, or both in turn, of the fields that match pattern, or of all fields if it is nil.
func (c *Call) hashElems(h *collection.Hash, names, values bool, pattern *string) []reply.Value {
	elems := []reply.Value{}
	h.Each(func(name, value string) bool {
		matches := pattern == nil || c.Match(*pattern, name)
		if matches && names {
			elems = append(elems, c.element(name))
		}
		if matches && values {
			elems = append(elems, c.element(value))
		}
		return !c.Exhausted()
	})
	return elems
}

func appendField(c *Call, elems []reply.Value, h *collection.Hash, rank int, withValue bool) []reply.Value {
	name, value := h.At(rank)
	elems = append(elems, c.element(name))
	if withValue {
		elems = append(elems, c.element(value))
	}
	return elems
}

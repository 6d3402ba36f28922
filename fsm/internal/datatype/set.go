package datatype

import (
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands for the members of one set.

var setRows = []Row{
	{Run: editing(runSADD), Spec: &command.Spec{
		Name: "sadd", Arity: -3, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key member [member ...]",
		Summary: "Add one or more members to a set",
	}},
	{Run: editing(runRemove[*collection.Set]), Spec: &command.Spec{
		Name: "srem", Arity: -3, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key member [member ...]",
		Summary: "Remove one or more members from a set",
	}},
	{Run: reading(runSISMEMBER), Spec: &command.Spec{
		Name: "sismember", Arity: 3, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key member",
		Summary: "Determine if a given value is a member of a set",
	}},
	{Run: reading(runSMISMEMBER), Spec: &command.Spec{
		Name: "smismember", Arity: -3, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "6.2.0", Args: "key member [member ...]",
		Summary: "Returns the membership associated with the given elements for a set",
	}},
	{Run: reading(runLen[*collection.Set]), Spec: &command.Spec{
		Name: "scard", Arity: 2, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key",
		Summary: "Get the number of members in a set",
	}},
	{Run: reading(runSMEMBERS), Spec: &command.Spec{
		Name: "smembers", Arity: 2, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key",
		Summary: "Get all the members in a set",
	}},
	{Run: scanning((*Call).setMembers), Spec: &command.Spec{
		Name: "sscan", Arity: -3, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "2.8.0", Args: "key cursor [MATCH pattern] [COUNT count]",
		Summary: "Incrementally iterate Set elements",
	}},
	{Run: runSPOP, Spec: &command.Spec{
		Name: "spop", Arity: -2, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key [count]",
		Summary: "Remove and return one or multiple random members from a set",
	}},
	{Run: sampling("", appendMember), Spec: &command.Spec{
		// Not Read, though it changes nothing: its random numbers come with an entry.
		Name: "srandmember", Arity: -2, First: 1, Last: 1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key [count]",
		Summary: "Get one or multiple random members from a set",
	}},
	{Run: editing(runSMOVE), Spec: &command.Spec{
		Name: "smove", Arity: 4, Flags: command.Write | command.Fast, First: 1, Last: 2, Step: 1,
		Group: "set", Since: "1.0.0", Args: "source destination member",
		Summary: "Move a member from one set to another",
	}},
}

func runSADD(c *Call, e edit, old *collection.Set) reply.Value {
	s, n := old.Clone(), int64(0)
	for _, member := range c.Args[2:] {
		if len(member) > ValueMax {
			return ErrValueTooLong
		}
		c.Visit(1)
		if s.Add(member) {
			c.Grow(collection.ElementBytes + len(member))
			n++
		}
	}
	if n > 0 {
		if bad := c.save(e, s, "sadd"); bad.IsError() {
			return bad
		}
	}
	return reply.Integer(n)
}

func runSISMEMBER(c *Call, s *collection.Set) reply.Value {
	return reply.Truth(s.Has(c.Args[2]))
}

func runSMISMEMBER(c *Call, s *collection.Set) reply.Value {
	elems := make([]reply.Value, len(c.Args)-2)
	for i, member := range c.Args[2:] {
		c.Visit(1)
		elems[i] = reply.Truth(s.Has(member))
	}
	return reply.List(elems...)
}

func runSMEMBERS(c *Call, s *collection.Set) reply.Value {
	return reply.SetOf(c.setMembers(s, nil)...)
}

// setMembers returns the members that match pattern, or all members if it is nil.
func (c *Call) setMembers(s *collection.Set, pattern *string) []reply.Value {
	elems := []reply.Value{}
	s.Each(func(member string) bool {
		if pattern == nil || c.Match(*pattern, member) {
			elems = append(elems, c.element(member))
		}
		return !c.Exhausted()
	})
	return elems
}

func appendMember(c *Call, elems []reply.Value, s *collection.Set, rank int, _ bool) []reply.Value {
	return append(elems, c.element(s.At(rank)))
}

func runSPOP(c *Call) reply.Value {
	if len(c.Args) > 3 {
		return ErrSyntax
	}
	count, counted, bad := c.optionalCount()
	if bad.IsError() {
		return bad
	}
	e, old, bad := findForEdit[*collection.Set](c, c.Args[1])
	switch {
	case bad.IsError():
		return bad
	case counted && (old == nil || count == 0):
		return reply.SetOf()
	case old == nil:
		return reply.Null
	}
	s := old.Clone()
	var elems []reply.Value
	for _, i := range c.pick(old.Len(), count) {
		member := old.At(i)
		elems = append(elems, c.element(member))
		c.Arrange(member)
		s.Remove(member)
	}
	c.save(e, s, "spop")
	if counted {
		return reply.SetOf(elems...)
	}
	return elems[0]
}

func runSMOVE(c *Call, e edit, old *collection.Set) reply.Value {
	if old == nil {
		return reply.Integer(0)
	}
	if c.Args[1] == c.Args[2] {
		return reply.Truth(old.Has(c.Args[3]))
	}
	target, oldTarget, bad := findForEdit[*collection.Set](c, c.Args[2])
	if bad.IsError() {
		return bad
	}
	s := old.Clone()
	if !s.Remove(c.Args[3]) {
		return reply.Integer(0)
	}
	c.save(e, s, "srem")
	t := oldTarget.Clone()
	if t.Add(c.Args[3]) {
		c.Grow(collection.ElementBytes + len(c.Args[3]))
		if bad := c.save(target, t, "sadd"); bad.IsError() {
			return bad
		}
	}
	return reply.Integer(1)
}

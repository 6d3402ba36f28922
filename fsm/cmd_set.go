package fsm

import (
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands for the members of one set. cmd_set_algebra.go has those that combine sets.

func runSADD(c *call) reply.Value {
	e, old, bad := editable[*collection.Set](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	s, n := old.Clone(), int64(0)
	for _, member := range c.args[2:] {
		if len(member) > ValueMax {
			return errValueTooLong
		}
		c.Visit(1)
		if s.Add(member) {
			c.Grow(collection.ElementBytes + len(member))
			n++
		}
	}
	if n > 0 {
		if bad := c.keep(e, setKind, s, 's', "sadd"); bad.IsError() {
			return bad
		}
	}
	return reply.Integer(n)
}

func runSREM(c *call) reply.Value {
	e, old, bad := editable[*collection.Set](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	if old == nil {
		return reply.Integer(0)
	}
	s, n := old.Clone(), int64(0)
	for _, member := range c.args[2:] {
		c.Visit(1)
		if s.Remove(member) {
			n++
		}
	}
	if n > 0 {
		c.keep(e, setKind, s, 's', "srem")
	}
	return reply.Integer(n)
}

func runSISMEMBER(c *call) reply.Value {
	s, bad := found[*collection.Set](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	return reply.Truth(s.Has(c.args[2]))
}

func runSMISMEMBER(c *call) reply.Value {
	s, bad := found[*collection.Set](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	elems := make([]reply.Value, len(c.args)-2)
	for i, member := range c.args[2:] {
		c.Visit(1)
		elems[i] = reply.Truth(s.Has(member))
	}
	return reply.List(elems...)
}

func runSCARD(c *call) reply.Value { return answerLen[*collection.Set](c) }

func runSMEMBERS(c *call) reply.Value {
	s, bad := found[*collection.Set](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	return reply.SetOf(c.members(s, nil)...)
}

// members lists the members that match.
func (c *call) members(s *collection.Set, m *string) []reply.Value {
	elems := []reply.Value{}
	s.Each(func(member string) bool {
		if m != nil && !c.Match(*m, member) {
			return !c.Exhausted()
		}
		elems = append(elems, c.text(member))
		return !c.Exhausted()
	})
	return elems
}

func runSSCAN(c *call) reply.Value {
	if _, ok := number.ParseCursor(c.args[2]); !ok {
		return errCursor
	}
	s, bad := found[*collection.Set](c, c.args[1])
	if bad.IsError() || s == nil {
		return emptyScan(bad)
	}
	m, bad := c.elementMatcher(c.args[3:])
	if bad.IsError() {
		return bad
	}
	return scanned(c, c.members(s, &m))
}

func runSPOP(c *call) reply.Value {
	if len(c.args) > 3 {
		return errSyntax
	}
	count, counted := int64(1), len(c.args) == 3
	if counted {
		var bad reply.Value
		if count, bad = notNegative(c.args[2]); bad.IsError() {
			return bad
		}
	}
	e, old, bad := editable[*collection.Set](c, c.args[1])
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
		elems = append(elems, c.text(member))
		c.Arrange(member)
		s.Remove(member)
	}
	c.keep(e, setKind, s, 's', "spop")
	if counted {
		return reply.SetOf(elems...)
	}
	return elems[0]
}

func runSRANDMEMBER(c *call) reply.Value {
	if len(c.args) == 2 {
		s, bad := found[*collection.Set](c, c.args[1])
		if bad.IsError() || s == nil {
			return bad
		}
		return c.text(s.At(int(c.s.draw() % uint64(s.Len()))))
	}
	if len(c.args) > 3 {
		return errSyntax
	}
	count, _, bad := c.randomCount("")
	if bad.IsError() {
		return bad
	}
	s, bad := found[*collection.Set](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	if s == nil || count == 0 {
		return reply.List()
	}
	if count < -ElementsMax {
		return errRange
	}
	var elems []reply.Value
	for _, i := range c.pick(s.Len(), count) {
		elems = append(elems, c.text(s.At(i)))
	}
	return reply.List(elems...)
}

func runSMOVE(c *call) reply.Value {
	e, old, bad := editable[*collection.Set](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	if old == nil {
		return reply.Integer(0)
	}
	if c.args[1] == c.args[2] {
		return reply.Truth(old.Has(c.args[3]))
	}
	target, oldTarget, bad := editable[*collection.Set](c, c.args[2])
	if bad.IsError() {
		return bad
	}
	s := old.Clone()
	if !s.Remove(c.args[3]) {
		return reply.Integer(0)
	}
	c.keep(e, setKind, s, 's', "srem")
	t := oldTarget.Clone()
	if t.Add(c.args[3]) {
		c.Grow(collection.ElementBytes + len(c.args[3]))
		if bad := c.keep(target, setKind, t, 's', "sadd"); bad.IsError() {
			return bad
		}
	}
	return reply.Integer(1)
}

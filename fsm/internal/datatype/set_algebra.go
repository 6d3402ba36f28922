package datatype

import (
	"slices"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that combine sets. They read the keys of both kinds of port.

var setAlgebraRows = []Row{
	{Run: with((*Call).combined, intersection), Spec: &command.Spec{
		Name: "sinter", Arity: -2, Flags: command.Read, First: 1, Last: -1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key [key ...]",
		Summary: "Intersect multiple sets",
	}},
	{Run: with((*Call).combined, union), Spec: &command.Spec{
		Name: "sunion", Arity: -2, Flags: command.Read, First: 1, Last: -1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key [key ...]",
		Summary: "Add multiple sets",
	}},
	{Run: with((*Call).combined, difference), Spec: &command.Spec{
		Name: "sdiff", Arity: -2, Flags: command.Read, First: 1, Last: -1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "key [key ...]",
		Summary: "Subtract multiple sets",
	}},
	{Run: with((*Call).combinedStore, intersection), Spec: &command.Spec{
		Name: "sinterstore", Arity: -3, Flags: command.Write | command.DenyOOM, First: 1, Last: -1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "destination key [key ...]",
		Summary: "Intersect multiple sets and store the resulting set in a key",
	}},
	{Run: with((*Call).combinedStore, union), Spec: &command.Spec{
		Name: "sunionstore", Arity: -3, Flags: command.Write | command.DenyOOM, First: 1, Last: -1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "destination key [key ...]",
		Summary: "Add multiple sets and store the resulting set in a key",
	}},
	{Run: with((*Call).combinedStore, difference), Spec: &command.Spec{
		Name: "sdiffstore", Arity: -3, Flags: command.Write | command.DenyOOM, First: 1, Last: -1, Step: 1,
		Group: "set", Since: "1.0.0", Args: "destination key [key ...]",
		Summary: "Subtract multiple sets and store the resulting set in a key",
	}},
	{Run: runSINTERCARD, Spec: &command.Spec{
		Name: "sintercard", Arity: -3, Flags: command.Read | command.MovableKeys,
		Group: "set", Since: "7.0.0", Args: "numkeys key [key ...] [LIMIT limit]",
		Summary: "Intersect multiple sets and return the cardinality of the result",
	}},
}

// setsOf returns the sets of keys, nil for a missing key.
func (c *Call) setsOf(keys []string) (sets []*collection.Set, bad reply.Value) {
	sets = make([]*collection.Set, len(keys))
	for i, key := range keys {
		sets[i], bad = findAny[*collection.Set](c, key)
		if bad.IsError() {
			return nil, bad
		}
	}
	return sets, bad
}

// combination visits the members of the result of a set operation, each once and in order, until visit returns false.
type combination func(c *Call, sets []*collection.Set, visit func(member string) bool)

func intersection(c *Call, sets []*collection.Set, visit func(member string) bool) {
	sets = slices.Clone(sets)
	slices.SortStableFunc(sets, func(a, b *collection.Set) int { return a.Len() - b.Len() })
	sets[0].Each(func(member string) bool {
		for _, s := range sets[1:] {
			c.Search(member)
			if !s.Has(member) {
				return !c.Exhausted()
			}
		}
		c.Visit(1)
		return visit(member) && !c.Exhausted()
	})
}

func union(c *Call, sets []*collection.Set, visit func(member string) bool) {
	all := collection.NewSet()
	for _, s := range sets {
		s.Each(func(member string) bool {
			c.Search(member)
			if all.Add(member) {
				c.Grow(collection.ElementBytes)
			}
			return !c.Exhausted()
		})
	}
	all.Each(visit)
}

func difference(c *Call, sets []*collection.Set, visit func(member string) bool) {
	sets[0].Each(func(member string) bool {
		c.Visit(1)
		for _, s := range sets[1:] {
			c.Search(member)
			if s.Has(member) {
				return !c.Exhausted()
			}
		}
		return visit(member) && !c.Exhausted()
	})
}

func (c *Call) combined(how combination) reply.Value {
	sets, bad := c.setsOf(c.Args[1:])
	if bad.IsError() {
		return bad
	}
	elems := []reply.Value{}
	how(c, sets, func(member string) bool {
		elems = append(elems, c.element(member))
		return true
	})
	return reply.SetOf(elems...)
}

func (c *Call) combinedStore(how combination) reply.Value {
	sets, bad := c.setsOf(c.Args[2:])
	if bad.IsError() {
		return bad
	}
	result := collection.NewSet()
	how(c, sets, func(member string) bool {
		c.Arrange(member)
		c.Grow(collection.ElementBytes + len(member))
		result.Add(member)
		return true
	})
	return c.replace(result)
}

func runSINTERCARD(c *Call) reply.Value {
	n, bad := atLeastOne(c.Args[1], "ERR numkeys should be greater than 0")
	if bad.IsError() {
		return bad
	}
	if n > int64(len(c.Args)-2) {
		return reply.Err("ERR Number of keys can't be greater than number of args")
	}
	limit, rest := int64(0), c.Args[2+int(n):]
	for len(rest) > 0 {
		if len(rest) == 1 || !ascii.Is(rest[0], "limit") {
			return ErrSyntax
		}
		limit, bad = limitOf(rest[1])
		if bad.IsError() {
			return bad
		}
		rest = rest[2:]
	}
	sets, bad := c.setsOf(c.Args[2 : 2+int(n)])
	if bad.IsError() {
		return bad
	}
	count := int64(0)
	intersection(c, sets, func(string) bool {
		count++
		return count != limit
	})
	return reply.Integer(count)
}

package fsm

import (
	"slices"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that combine sets. They read the keys of both kinds of port.

// setsOf finds the sets of keys, nil for a key that is not there.
func (c *call) setsOf(keys []string) (sets []*collection.Set, bad reply.Value) {
	sets = make([]*collection.Set, len(keys))
	for i, key := range keys {
		if sets[i], bad = found[*collection.Set](c, key); bad.IsError() {
			return nil, bad
		}
	}
	return sets, bad
}

// combination visits the members of what sets come to, each once and in order,
// until visit answers false.
type combination func(c *call, sets []*collection.Set, visit func(member string) bool)

func intersection(c *call, sets []*collection.Set, visit func(member string) bool) {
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

func union(c *call, sets []*collection.Set, visit func(member string) bool) {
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

func difference(c *call, sets []*collection.Set, visit func(member string) bool) {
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

func runSINTER(c *call) reply.Value { return c.combined(intersection) }
func runSUNION(c *call) reply.Value { return c.combined(union) }
func runSDIFF(c *call) reply.Value  { return c.combined(difference) }

func (c *call) combined(how combination) reply.Value {
	sets, bad := c.setsOf(c.args[1:])
	if bad.IsError() {
		return bad
	}
	elems := []reply.Value{}
	how(c, sets, func(member string) bool {
		elems = append(elems, c.text(member))
		return true
	})
	return reply.SetOf(elems...)
}

func runSINTERSTORE(c *call) reply.Value { return c.combinedStore(intersection, "sinterstore") }
func runSUNIONSTORE(c *call) reply.Value { return c.combinedStore(union, "sunionstore") }
func runSDIFFSTORE(c *call) reply.Value  { return c.combinedStore(difference, "sdiffstore") }

func (c *call) combinedStore(how combination, event string) reply.Value {
	sets, bad := c.setsOf(c.args[2:])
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
	if bad := c.replace(c.args[1], setKind, result, 's', event); bad.IsError() {
		return bad
	}
	return reply.Integer(int64(result.Len()))
}

func runSINTERCARD(c *call) reply.Value {
	n, bad := atLeastOne(c.args[1], "ERR numkeys should be greater than 0")
	if bad.IsError() {
		return bad
	}
	if n > int64(len(c.args)-2) {
		return reply.Err("ERR Number of keys can't be greater than number of args")
	}
	limit, rest := int64(0), c.args[2+int(n):]
	for len(rest) > 0 {
		if len(rest) == 1 || !ascii.Is(rest[0], "limit") {
			return errSyntax
		}
		if limit, bad = limitOf(rest[1]); bad.IsError() {
			return bad
		}
		rest = rest[2:]
	}
	sets, bad := c.setsOf(c.args[2 : 2+int(n)])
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

// limitOf reads the LIMIT of SINTERCARD and ZINTERCARD, 0 for none.
func limitOf(text string) (int64, reply.Value) {
	n, ok := ParseInt(text)
	if !ok || n < 0 {
		return 0, reply.Err("ERR LIMIT can't be negative")
	}
	return n, reply.Value{}
}

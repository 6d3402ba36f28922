package datatype

import (
	"math"
	"slices"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that combine sorted sets, and sets, whose members count with score 1.
// They read the keys of both kinds of port.

var zsetAlgebraRows = []Row{
	{Run: runZUNION, Spec: &command.Spec{
		Name: "zunion", Arity: -3, Flags: command.Read | command.MovableKeys,
		Group: "sorted-set", Since: "6.2.0", Args: "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM | MIN | MAX] [WITHSCORES]",
		Summary: "Add multiple sorted sets",
	}},
	{Run: runZINTER, Spec: &command.Spec{
		Name: "zinter", Arity: -3, Flags: command.Read | command.MovableKeys,
		Group: "sorted-set", Since: "6.2.0", Args: "numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM | MIN | MAX] [WITHSCORES]",
		Summary: "Intersect multiple sorted sets",
	}},
	{Run: runZDIFF, Spec: &command.Spec{
		Name: "zdiff", Arity: -3, Flags: command.Read | command.MovableKeys,
		Group: "sorted-set", Since: "6.2.0", Args: "numkeys key [key ...] [WITHSCORES]",
		Summary: "Subtract multiple sorted sets",
	}},
	{Run: runZUNIONSTORE, Spec: &command.Spec{
		Name: "zunionstore", Arity: -4, Flags: command.Write | command.DenyOOM | command.MovableKeys, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.0.0", Args: "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM | MIN | MAX]",
		Summary: "Add multiple sorted sets and store the resulting sorted set in a new key",
	}},
	{Run: runZINTERSTORE, Spec: &command.Spec{
		Name: "zinterstore", Arity: -4, Flags: command.Write | command.DenyOOM | command.MovableKeys, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.0.0", Args: "destination numkeys key [key ...] [WEIGHTS weight [weight ...]] [AGGREGATE SUM | MIN | MAX]",
		Summary: "Intersect multiple sorted sets and store the resulting sorted set in a new key",
	}},
	{Run: runZDIFFSTORE, Spec: &command.Spec{
		Name: "zdiffstore", Arity: -4, Flags: command.Write | command.DenyOOM | command.MovableKeys, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "6.2.0", Args: "destination numkeys key [key ...]",
		Summary: "Subtract multiple sorted sets and store the resulting sorted set in a new key",
	}},
	{Run: runZINTERCARD, Spec: &command.Spec{
		Name: "zintercard", Arity: -3, Flags: command.Read | command.MovableKeys,
		Group: "sorted-set", Since: "7.0.0", Args: "numkeys key [key ...] [LIMIT limit]",
		Summary: "Intersect multiple sorted sets and return the cardinality of the result",
	}},
}

// zsource is one of the sets that are combined.
type zsource struct {
	z      *collection.SortedSet
	s      *collection.Set
	weight float64
}

func (x *zsource) len() int64 { return int64(x.z.Len() + x.s.Len()) }

func (x *zsource) score(member string) (float64, bool) {
	if x.s != nil {
		return 1, x.s.Has(member)
	}
	return x.z.Score(member)
}

// each visits the members with their scores until visit returns false.
func (x *zsource) each(visit func(member string, score float64) bool) {
	if x.s != nil {
		x.s.Each(func(member string) bool { return visit(member, 1) })
	} else if x.z != nil {
		x.z.Each(func(m collection.Member) bool { return visit(m.Name, m.Score) })
	}
}

// weighted returns a score times the weight; inf times 0 counts as 0.
func (x *zsource) weighted(score float64) float64 {
	return orZero(float64(score * x.weight))
}

func orZero(f float64) float64 {
	if math.IsNaN(f) {
		return 0
	}
	return f
}

// zcombine has the sources and the options of a set operation.
type zcombine struct {
	sources    []zsource
	aggregate  string
	withScores bool
	limit      int64
}

// zform lists the options that a command has.
type zform struct{ weights, scores, limit bool }

// parse parses the number of keys at c.Args[at], the keys and the options.
func (q *zcombine) parse(c *Call, at int, form zform) reply.Value {
	n, ok := number.ParseInt(c.Args[at])
	switch {
	case !ok:
		return ErrNotInteger
	case n < 1:
		return reply.Err("ERR at least 1 input key is needed for '" + c.Name + "' command")
	case n > int64(len(c.Args)-at-1):
		return ErrSyntax
	}
	q.sources, q.aggregate = make([]zsource, n), "sum"
	for i := range q.sources {
		if bad := q.sources[i].find(c, c.Args[at+1+i]); bad.IsError() {
			return bad
		}
	}
	return q.options(c.Args[at+1+int(n):], form)
}

func (x *zsource) find(c *Call, key string) (bad reply.Value) {
	x.weight = 1
	v := c.Keyspace.FindAny(key)
	x.s, _ = v.Collection().(*collection.Set)
	x.z, _ = v.Collection().(*collection.SortedSet)
	if exists(v) && x.s == nil && x.z == nil {
		return ErrWrongType
	}
	return bad
}

func (q *zcombine) options(args []string, form zform) reply.Value {
	for len(args) > 0 {
		switch word := ascii.Lower(args[0]); {
		case word == "weights" && form.weights && len(args) > len(q.sources):
			for i := range q.sources {
				var ok bool
				q.sources[i].weight, ok = number.ParseDouble(args[1+i])
				if !ok {
					return reply.Err("ERR weight value is not a float")
				}
			}
			args = args[1+len(q.sources):]
		case word == "aggregate" && form.weights && len(args) > 1:
			q.aggregate = ascii.Lower(args[1])
			if q.aggregate != "sum" && q.aggregate != "min" && q.aggregate != "max" {
				return ErrSyntax
			}
			args = args[2:]
		case word == "withscores" && form.scores:
			q.withScores = true
			args = args[1:]
		case word == "limit" && form.limit && len(args) > 1:
			var bad reply.Value
			q.limit, bad = limitOf(args[1])
			if bad.IsError() {
				return bad
			}
			args = args[2:]
		default:
			return ErrSyntax
		}
	}
	return reply.Value{}
}

// join aggregates two scores of a member.
func (q *zcombine) join(a, b float64) float64 {
	switch q.aggregate {
	case "min":
		return min(a, b)
	case "max":
		return max(a, b)
	}
	return orZero(a + b)
}

// sortSources puts small sets first, as Redis does: sums depend on the order.
func (q *zcombine) sortSources() {
	slices.SortStableFunc(q.sources, func(a, b zsource) int { return int(a.len() - b.len()) })
}

// zoperation adds the result for the sources to out.
type zoperation func(c *Call, q *zcombine, out *collection.SortedSet)

func zunion(c *Call, q *zcombine, out *collection.SortedSet) {
	q.sortSources()
	for i := range q.sources {
		x := &q.sources[i]
		x.each(func(member string, score float64) bool {
			c.Visit(1)
			c.Search(member)
			score = x.weighted(score)
			if old, ok := out.Score(member); ok {
				score = q.join(old, score)
			} else {
				c.Grow(2*collection.ElementBytes + len(member))
			}
			out.Set(member, score, nil)
			return !c.Exhausted()
		})
	}
}

// common visits the members that all sources have until visit returns false.
func (q *zcombine) common(c *Call, visit func(member string, score float64) bool) {
	q.sortSources()
	q.sources[0].each(func(member string, score float64) bool {
		score = q.sources[0].weighted(score)
		for i := 1; i < len(q.sources); i++ {
			c.Search(member)
			other, ok := q.sources[i].score(member)
			if !ok {
				return !c.Exhausted()
			}
			score = q.join(score, q.sources[i].weighted(other))
		}
		c.Visit(1)
		return visit(member, score) && !c.Exhausted()
	})
}

func zinter(c *Call, q *zcombine, out *collection.SortedSet) {
	q.common(c, func(member string, score float64) bool {
		c.Arrange(member)
		c.Grow(2*collection.ElementBytes + len(member))
		out.Set(member, score, nil)
		return true
	})
}

func zdiff(c *Call, q *zcombine, out *collection.SortedSet) {
	q.sources[0].each(func(member string, score float64) bool {
		c.Visit(1)
		for i := 1; i < len(q.sources); i++ {
			c.Search(member)
			if _, ok := q.sources[i].score(member); ok {
				return !c.Exhausted()
			}
		}
		c.Arrange(member)
		c.Grow(2*collection.ElementBytes + len(member))
		out.Set(member, score, nil)
		return !c.Exhausted()
	})
}

func runZUNION(c *Call) reply.Value { return c.zcombined(zunion, zform{weights: true, scores: true}) }
func runZINTER(c *Call) reply.Value { return c.zcombined(zinter, zform{weights: true, scores: true}) }
func runZDIFF(c *Call) reply.Value  { return c.zcombined(zdiff, zform{scores: true}) }

func (c *Call) zcombined(how zoperation, form zform) reply.Value {
	var q zcombine
	if bad := q.parse(c, 1, form); bad.IsError() {
		return bad
	}
	z := collection.NewSortedSet()
	z.KeepNegativeZero = true
	how(c, &q, z)
	return c.memberList(z.Range(0, z.Len()), q.withScores)
}

func runZUNIONSTORE(c *Call) reply.Value { return c.zcombinedStore(zunion, zform{weights: true}) }
func runZINTERSTORE(c *Call) reply.Value { return c.zcombinedStore(zinter, zform{weights: true}) }
func runZDIFFSTORE(c *Call) reply.Value  { return c.zcombinedStore(zdiff, zform{}) }

func (c *Call) zcombinedStore(how zoperation, form zform) reply.Value {
	var q zcombine
	if bad := q.parse(c, 2, form); bad.IsError() {
		return bad
	}
	z := collection.NewSortedSet()
	how(c, &q, z)
	return c.replace(z)
}

func runZINTERCARD(c *Call) reply.Value {
	var q zcombine
	if bad := q.parse(c, 1, zform{limit: true}); bad.IsError() {
		return bad
	}
	count := int64(0)
	q.common(c, func(string, float64) bool {
		count++
		return count != q.limit
	})
	return reply.Integer(count)
}

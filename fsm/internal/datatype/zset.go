package datatype

import (
	"math"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/cost"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that add members to a sorted set, and remove them by name or from its ends.

var zsetRows = []Row{
	{Run: with((*Call).zadd, zaddOptions{}), Spec: &command.Spec{
		Name: "zadd", Arity: -4, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key [NX | XX] [GT | LT] [CH] [INCR] score member [score member ...]",
		Summary: "Add one or more members to a sorted set, or update its score if it already exists",
	}},
	{Run: with((*Call).zadd, zaddOptions{incr: true}), Spec: &command.Spec{
		Name: "zincrby", Arity: 4, Flags: command.Write | command.DenyOOM | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key increment member",
		Summary: "Increment the score of a member in a sorted set",
	}},
	{Run: editing(runRemove[*collection.SortedSet]), Spec: &command.Spec{
		Name: "zrem", Arity: -3, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key member [member ...]",
		Summary: "Remove one or more members from a sorted set",
	}},
	{Run: with((*Call).zpop, lowest), Spec: &command.Spec{
		Name: "zpopmin", Arity: -2, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "5.0.0", Args: "key [count]",
		Summary: "Remove and return members with the lowest scores in a sorted set",
	}},
	{Run: with((*Call).zpop, highest), Spec: &command.Spec{
		Name: "zpopmax", Arity: -2, Flags: command.Write | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "5.0.0", Args: "key [count]",
		Summary: "Remove and return members with the highest scores in a sorted set",
	}},
	{Want: wantScored(lowest), Spec: &command.Spec{
		Name: "bzpopmin", Arity: -3, Flags: command.Write | command.NoScript | command.Blocking | command.Fast, First: 1, Last: -2, Step: 1,
		Group: "sorted-set", Since: "5.0.0", Args: "key [key ...] timeout",
		Summary: "Remove and return the member with the lowest score from one or more sorted sets, or block until one is available",
	}},
	{Want: wantScored(highest), Spec: &command.Spec{
		Name: "bzpopmax", Arity: -3, Flags: command.Write | command.NoScript | command.Blocking | command.Fast, First: 1, Last: -2, Step: 1,
		Group: "sorted-set", Since: "5.0.0", Args: "key [key ...] timeout",
		Summary: "Remove and return the member with the highest score from one or more sorted sets, or block until one is available",
	}},
	{Run: zsetPop.run, Spec: &command.Spec{
		Name: "zmpop", Arity: -4, Flags: command.Write | command.MovableKeys,
		Group: "sorted-set", Since: "7.0.0", Args: "numkeys key [key ...] <MIN | MAX> [COUNT count]",
		Summary: "Remove and return members with scores in a sorted set",
	}},
	{Want: zsetPop.want, Spec: &command.Spec{
		Name: "bzmpop", Arity: -5, Flags: command.Write | command.Blocking | command.MovableKeys,
		Group: "sorted-set", Since: "7.0.0", Args: "timeout numkeys key [key ...] <MIN | MAX> [COUNT count]",
		Summary: "Remove and return members with scores in a sorted set or block until one is available",
	}},
}

// zaddOptions are the options of ZADD.
type zaddOptions struct{ nx, xx, gt, lt, ch, incr bool }

// parse parses the options, and returns the pairs of score and member after them.
func (o *zaddOptions) parse(args []string) (pairs []string, bad reply.Value) {
	i := 0
options:
	for ; i < len(args); i++ {
		switch ascii.Lower(args[i]) {
		case "nx":
			o.nx = true
		case "xx":
			o.xx = true
		case "gt":
			o.gt = true
		case "lt":
			o.lt = true
		case "ch":
			o.ch = true
		case "incr":
			o.incr = true
		default:
			break options
		}
	}
	pairs = args[i:]
	switch {
	case len(pairs) == 0 || len(pairs)%2 != 0:
		return nil, ErrSyntax
	case o.nx && o.xx:
		return nil, reply.Err("ERR XX and NX options at the same time are not compatible")
	case o.gt && o.nx, o.lt && o.nx, o.gt && o.lt:
		return nil, reply.Err("ERR GT, LT, and/or NX options at the same time are not compatible")
	case o.incr && len(pairs) > 2:
		return nil, reply.Err("ERR INCR option supports a single increment-element pair")
	}
	return pairs, bad
}

var errScoreNaN = reply.Err("ERR resulting score is not a number (NaN)")

// zaddResult counts the changes of a ZADD.
type zaddResult struct {
	issuer         collection.Issuer
	added, updated int64
	score          float64
	done           bool // of INCR: a condition did not forbid it
}

// add gives one member a score, by the options.
func (o *zaddOptions) add(z *collection.SortedSet, member string, score float64, n *zaddResult) reply.Value {
	old, found := z.Score(member)
	if found && o.nx || !found && o.xx {
		return reply.Value{}
	}
	if found && o.incr {
		score += old
		if math.IsNaN(score) {
			return errScoreNaN
		}
	}
	if found && (o.gt && score <= old || o.lt && score >= old) {
		return reply.Value{}
	}
	n.done, n.score = true, score
	switch {
	case !found:
		z.Set(member, score, n.issuer)
		n.added++
	case score != old:
		z.Set(member, score, nil)
		n.updated++
	}
	return reply.Value{}
}

func (c *Call) zadd(o zaddOptions) reply.Value {
	pairs, bad := o.parse(c.Args[2:])
	if bad.IsError() {
		return bad
	}
	scores := make([]float64, len(pairs)/2)
	for i := range scores {
		var ok bool
		scores[i], ok = number.ParseDouble(pairs[2*i])
		if !ok {
			return errNotFloat
		}
	}
	e, old, bad := findForEdit[*collection.SortedSet](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	z, n := old.Clone(), zaddResult{issuer: e.issuer}
	for i, score := range scores {
		if bad := c.zaddOne(&o, z, pairs[2*i+1], score, &n); bad.IsError() {
			return bad
		}
	}
	if n.added+n.updated > 0 {
		event := "zadd"
		if o.incr {
			event = "zincr"
		}
		if bad := c.save(e, z, event); bad.IsError() {
			return bad
		}
	}
	return o.answer(&n)
}

func (c *Call) zaddOne(o *zaddOptions, z *collection.SortedSet, member string, score float64, n *zaddResult) reply.Value {
	if len(member) > ValueMax {
		return ErrValueTooLong
	}
	c.Visit(2)
	c.Grow(2*collection.ElementBytes + len(member))
	return o.add(z, member, score, n)
}

func (o *zaddOptions) answer(n *zaddResult) reply.Value {
	switch {
	case o.incr && n.done:
		return reply.Float64(n.score)
	case o.incr:
		return reply.Null
	case o.ch:
		return reply.Integer(n.added + n.updated)
	}
	return reply.Integer(n.added)
}

// The ends of a sorted set.
const lowest, highest = false, true

func (c *Call) zpop(fromHighest bool) reply.Value {
	if len(c.Args) > 3 {
		return ErrSyntax
	}
	count, counted, bad := c.optionalCount()
	if bad.IsError() {
		return bad
	}
	e, old, bad := findForEdit[*collection.SortedSet](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	if old == nil || count == 0 {
		return reply.List()
	}
	elems := c.scored(c.zpopFrom(e, old, fromHighest, count))
	if counted {
		return reply.Twos(elems...)
	}
	return reply.List(elems...)
}

// zpopFrom pops up to count members from a key's sorted set.
func (c *Call) zpopFrom(e edit, old *collection.SortedSet, fromHighest bool, count int64) []collection.Member {
	z, event := old.Clone(), "zpopmin"
	if fromHighest {
		event = "zpopmax"
	}
	out := make([]collection.Member, min(count, int64(old.Len())))
	for i := range out {
		out[i] = z.At(0)
		if fromHighest {
			out[i] = z.At(z.Len() - 1)
		}
		c.Arrange(out[i].Name)
		z.Remove(out[i].Name)
	}
	c.save(e, z, event)
	return out
}

// scored returns members and scores in turn.
func (c *Call) scored(members []collection.Member) []reply.Value {
	elems := make([]reply.Value, 0, 2*len(members))
	for _, m := range members {
		c.Grow(cost.ReplyBytes)
		elems = append(elems, c.element(m.Name), reply.Float64(m.Score))
	}
	return elems
}

// wantScored returns the Want of BZPOPMIN or BZPOPMAX.
func wantScored(fromHighest bool) func([]string) (Want, reply.Value) {
	return func(args []string) (Want, reply.Value) {
		last := len(args) - 1
		return wantFirst(args[1:last], args[last], func(c *Call, e edit, old *collection.SortedSet) reply.Value {
			popped := c.scored(c.zpopFrom(e, old, fromHighest, 1))
			return reply.List(reply.String(e.key), popped[0], popped[1])
		})
	}
}

var zsetPop = multiPopper[*collection.SortedSet]{"min", "max", popPairs}

// popPairs pops up to count members, and returns a pair of name and score for each.
func popPairs(c *Call, e edit, old *collection.SortedSet, fromHighest bool, count int64) reply.Value {
	members := c.zpopFrom(e, old, fromHighest, count)
	elems := make([]reply.Value, len(members))
	for i, m := range members {
		elems[i] = reply.List(c.element(m.Name), reply.Float64(m.Score))
	}
	return reply.List(elems...)
}

package datatype

import (
	"math"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/cost"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that read single members of a sorted set, or all, on either kind of port.

var zsetReadRows = []Row{
	{Run: reading(runZSCORE), Spec: &command.Spec{
		Name: "zscore", Arity: 3, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key member",
		Summary: "Get the score associated with the given member in a sorted set",
	}},
	{Run: reading(runZMSCORE), Spec: &command.Spec{
		Name: "zmscore", Arity: -3, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "6.2.0", Args: "key member [member ...]",
		Summary: "Get the score associated with the given members in a sorted set",
	}},
	{Run: reading(runLen[*collection.SortedSet]), Spec: &command.Spec{
		Name: "zcard", Arity: 2, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key",
		Summary: "Get the number of members in a sorted set",
	}},
	{Run: runRank, Spec: &command.Spec{
		Name: "zrank", Arity: -3, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.0.0", Args: "key member [WITHSCORE]",
		Summary: "Determine the index of a member in a sorted set",
	}},
	{Run: runRank, Spec: &command.Spec{
		Name: "zrevrank", Arity: -3, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.0.0", Args: "key member [WITHSCORE]",
		Summary: "Determine the index of a member in a sorted set, with scores ordered from high to low",
	}},
	{Run: scanning(scanSortedSet), Spec: &command.Spec{
		Name: "zscan", Arity: -3, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.8.0", Args: "key cursor [MATCH pattern] [COUNT count]",
		Summary: "Incrementally iterate sorted sets elements and associated scores",
	}},
	{Run: sampling("withscores", appendScored), Spec: &command.Spec{
		// Not Read, though it changes nothing: its random numbers come with an entry.
		Name: "zrandmember", Arity: -2, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "6.2.0", Args: "key [count [WITHSCORES]]",
		Summary: "Get one or multiple random elements from a sorted set",
	}},
}

// scoreOf returns a member's score as a reply, or null.
func (c *Call) scoreOf(z *collection.SortedSet, member string) reply.Value {
	c.Visit(1)
	score, ok := z.Score(member)
	if !ok {
		return reply.Null
	}
	return reply.Float64(score)
}

func runZSCORE(c *Call, z *collection.SortedSet) reply.Value {
	return c.scoreOf(z, c.Args[2])
}

func runZMSCORE(c *Call, z *collection.SortedSet) reply.Value {
	elems := make([]reply.Value, len(c.Args)-2)
	for i, member := range c.Args[2:] {
		elems[i] = c.scoreOf(z, member)
	}
	return reply.List(elems...)
}

func runRank(c *Call) reply.Value {
	if len(c.Args) > 4 {
		return command.WrongArity(c.Name)
	}
	withScore := len(c.Args) == 4
	if withScore && !ascii.Is(c.Args[3], "withscore") && (c.has(rule.OptionsInASCII) || !strings.EqualFold(c.Args[3], "withscore")) {
		return ErrSyntax
	}
	z, bad := findAny[*collection.SortedSet](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	score, ok := z.Score(c.Args[2])
	if !ok {
		if withScore {
			return reply.NullArray
		}
		return reply.Null
	}
	n := z.Rank(collection.Member{Score: score, Name: c.Args[2]})
	if c.Name == "zrevrank" {
		n = z.Len() - 1 - n
	}
	rank := reply.Integer(int64(n))
	if withScore {
		return reply.List(rank, reply.Float64(score))
	}
	return rank
}

func appendScored(c *Call, elems []reply.Value, z *collection.SortedSet, rank int, withScore bool) []reply.Value {
	m := z.At(rank)
	if withScore {
		c.Grow(cost.ReplyBytes)
		return append(elems, c.element(m.Name), reply.Float64(m.Score))
	}
	return append(elems, c.element(m.Name))
}

// scanSortedSet returns the elements of ZSCAN.
func scanSortedSet(c *Call, z *collection.SortedSet, pattern *string) []reply.Value {
	elems := []reply.Value{}
	z.Each(func(m collection.Member) bool {
		if c.Match(*pattern, m.Name) {
			elems = append(elems, c.element(m.Name), c.element(scannedScore(m.Score)))
		}
		return !c.Exhausted()
	})
	return elems
}

// scannedScore formats a score as ZSCAN does for a small sorted set of Redis: integers in full, as far as Redis packs them as such.
func scannedScore(f float64) string {
	if math.Abs(f) <= math.MaxInt64/2 && f == math.Trunc(f) {
		return strconv.FormatInt(int64(f), 10)
	}
	return reply.FormatDouble(f)
}

// memberList returns members as a reply, with their scores if asked.
func (c *Call) memberList(members []collection.Member, withScores bool) reply.Value {
	if withScores {
		return reply.Twos(c.scored(members)...)
	}
	elems := make([]reply.Value, len(members))
	for i, m := range members {
		elems[i] = c.element(m.Name)
	}
	return reply.List(elems...)
}

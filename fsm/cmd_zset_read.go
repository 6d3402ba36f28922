package fsm

import (
	"math"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands that read single members of a sorted set, or all. They see both kinds of port.

// scoreOf is a member's score as a reply, null without one.
func (c *call) scoreOf(z *collection.SortedSet, member string) reply.Value {
	c.Visit(1)
	score, ok := z.Score(member)
	if !ok {
		return reply.Null
	}
	return reply.Float64(score)
}

func runZSCORE(c *call) reply.Value {
	z, bad := found[*collection.SortedSet](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	return c.scoreOf(z, c.args[2])
}

func runZMSCORE(c *call) reply.Value {
	z, bad := found[*collection.SortedSet](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	elems := make([]reply.Value, len(c.args)-2)
	for i, member := range c.args[2:] {
		elems[i] = c.scoreOf(z, member)
	}
	return reply.List(elems...)
}

func runZCARD(c *call) reply.Value { return answerLen[*collection.SortedSet](c) }

func runZRANK(c *call) reply.Value    { return c.rankOf(false) }
func runZREVRANK(c *call) reply.Value { return c.rankOf(true) }

func (c *call) rankOf(reverse bool) reply.Value {
	if len(c.args) > 4 {
		return WrongArity(c.spec.Name)
	}
	withScore := len(c.args) == 4
	if withScore && !ascii.Is(c.args[3], "withscore") && (c.s.has(rule.OptionsInASCII) || !strings.EqualFold(c.args[3], "withscore")) {
		return errSyntax
	}
	z, bad := found[*collection.SortedSet](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	score, ok := z.Score(c.args[2])
	if !ok {
		if withScore {
			return reply.NullArray
		}
		return reply.Null
	}
	n := z.Rank(collection.Member{Score: score, Name: c.args[2]})
	if reverse {
		n = z.Len() - 1 - n
	}
	rank := reply.Integer(int64(n))
	if withScore {
		return reply.List(rank, reply.Float64(score))
	}
	return rank
}

func runZSCAN(c *call) reply.Value {
	if _, ok := number.ParseCursor(c.args[2]); !ok {
		return errCursor
	}
	z, bad := found[*collection.SortedSet](c, c.args[1])
	if bad.IsError() || z == nil {
		return emptyScan(bad)
	}
	m, bad := c.elementMatcher(c.args[3:])
	if bad.IsError() {
		return bad
	}
	elems := []reply.Value{}
	z.Each(func(x collection.Member) bool {
		if c.Match(m, x.Name) {
			elems = append(elems, c.text(x.Name), c.text(scannedScore(x.Score)))
		}
		return !c.Exhausted()
	})
	return scanned(c, elems)
}

// scannedScore spells a score as a small sorted set of Redis does in ZSCAN:
// integers in full as far as it packs them as such.
func scannedScore(f float64) string {
	if math.Abs(f) <= math.MaxInt64/2 && f == math.Trunc(f) {
		return strconv.FormatInt(int64(f), 10)
	}
	return reply.FormatDouble(f)
}

func runZRANDMEMBER(c *call) reply.Value {
	if len(c.args) == 2 {
		z, bad := found[*collection.SortedSet](c, c.args[1])
		if bad.IsError() || z == nil {
			return bad
		}
		return c.text(z.At(int(c.s.draw() % uint64(z.Len()))).Name)
	}
	count, with, bad := c.randomCount("withscores")
	if bad.IsError() {
		return bad
	}
	z, bad := found[*collection.SortedSet](c, c.args[1])
	if bad.IsError() {
		return bad
	}
	if z == nil || count == 0 {
		return reply.List()
	}
	if count < -ElementsMax {
		return errRange
	}
	var members []collection.Member
	for _, i := range c.pick(z.Len(), count) {
		members = append(members, z.At(i))
	}
	return c.listed(members, with)
}

// listed answers members, with their scores if asked.
func (c *call) listed(members []collection.Member, with bool) reply.Value {
	if with {
		return reply.Twos(c.scored(members)...)
	}
	elems := make([]reply.Value, len(members))
	for i, m := range members {
		elems[i] = c.text(m.Name)
	}
	return reply.List(elems...)
}

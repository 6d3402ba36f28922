package datatype

import (
	"slices"
	"strings"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/collection"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/cost"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// Commands for ranges of a sorted set: by rank, by score, by member.

var zsetRangeRows = []Row{
	{Run: with((*Call).countSpan, parseScoreSpan), Spec: &command.Spec{
		Name: "zcount", Arity: 4, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.0.0", Args: "key min max",
		Summary: "Count the members in a sorted set with scores within the given values",
	}},
	{Run: with((*Call).countSpan, parseLexSpan), Spec: &command.Spec{
		Name: "zlexcount", Arity: 4, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.8.9", Args: "key min max",
		Summary: "Count the number of members in a sorted set between a given lexicographical range",
	}},
	{Run: with((*Call).removeSpan, parseRankSpan), Spec: &command.Spec{
		Name: "zremrangebyrank", Arity: 4, Flags: command.Write, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.0.0", Args: "key start stop",
		Summary: "Remove all members in a sorted set within the given indexes",
	}},
	{Run: with((*Call).removeSpan, parseScoreSpan), Spec: &command.Spec{
		Name: "zremrangebyscore", Arity: 4, Flags: command.Write, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key min max",
		Summary: "Remove all members in a sorted set within the given scores",
	}},
	{Run: with((*Call).removeSpan, parseLexSpan), Spec: &command.Spec{
		Name: "zremrangebylex", Arity: 4, Flags: command.Write, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.8.9", Args: "key min max",
		Summary: "Remove all members in a sorted set between the given lexicographical range",
	}},
	{Run: with((*Call).zrange, rangeQuery{}), Spec: &command.Spec{
		Name: "zrange", Arity: -4, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES]",
		Summary: "Return a range of members in a sorted set",
	}},
	{Run: with((*Call).zrange, rangeQuery{fixed: true, reverse: true}), Spec: &command.Spec{
		Name: "zrevrange", Arity: -4, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.2.0", Args: "key start stop [WITHSCORES]",
		Summary: "Return a range of members in a sorted set, by index, with scores ordered from high to low",
	}},
	{Run: with((*Call).zrange, rangeQuery{by: parseScoreSpan, fixed: true}), Spec: &command.Spec{
		Name: "zrangebyscore", Arity: -4, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "1.0.5", Args: "key min max [WITHSCORES] [LIMIT offset count]",
		Summary: "Return a range of members in a sorted set, by score",
	}},
	{Run: with((*Call).zrange, rangeQuery{by: parseScoreSpan, fixed: true, reverse: true}), Spec: &command.Spec{
		Name: "zrevrangebyscore", Arity: -4, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.2.0", Args: "key max min [WITHSCORES] [LIMIT offset count]",
		Summary: "Return a range of members in a sorted set, by score, with scores ordered from high to low",
	}},
	{Run: with((*Call).zrange, rangeQuery{by: parseLexSpan, fixed: true}), Spec: &command.Spec{
		Name: "zrangebylex", Arity: -4, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.8.9", Args: "key min max [LIMIT offset count]",
		Summary: "Return a range of members in a sorted set, by lexicographical range",
	}},
	{Run: with((*Call).zrange, rangeQuery{by: parseLexSpan, fixed: true, reverse: true}), Spec: &command.Spec{
		Name: "zrevrangebylex", Arity: -4, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "sorted-set", Since: "2.8.9", Args: "key max min [LIMIT offset count]",
		Summary: "Return a range of members in a sorted set, by lexicographical range, ordered from higher to lower strings.",
	}},
	{Run: runZRANGESTORE, Spec: &command.Spec{
		Name: "zrangestore", Arity: -5, Flags: command.Write | command.DenyOOM, First: 1, Last: 2, Step: 1,
		Group: "sorted-set", Since: "6.2.0", Args: "dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
		Summary: "Store a range of members from sorted set into another key",
	}},
}

var (
	errScoreRange = reply.Err("ERR min or max is not a float")
	errLexRange   = reply.Err("ERR min or max not valid string range item")
)

// span is a range by rank, score or member.
type span interface {
	// ranks returns the range as the ranks [from, to).
	ranks(z *collection.SortedSet) (from, to int)
}

type rankSpan struct{ first, last int64 }

func (s rankSpan) ranks(z *collection.SortedSet) (from, to int) {
	return indexRange(s.first, s.last, z.Len())
}

// reversed returns the ranks of a span that counts from the highest.
func (s rankSpan) reversed(z *collection.SortedSet) (from, to int) {
	from, to = s.ranks(z)
	return z.Len() - to, z.Len() - from
}

type scoreSpan struct {
	min, max     float64
	minEx, maxEx bool
}

func (s scoreSpan) ranks(z *collection.SortedSet) (from, to int) {
	from = z.Search(func(m collection.Member) bool { return m.Score > s.min || m.Score == s.min && !s.minEx })
	to = z.Search(func(m collection.Member) bool { return m.Score > s.max || m.Score == s.max && s.maxEx })
	return from, max(from, to)
}

// lexEnd is an end of a range by member: below or above all, or a member.
type lexEnd struct {
	side   int // -1 below all, 1 above all, 0 at member
	member string
	ex     bool
}

type lexSpan struct{ min, max lexEnd }

func (s lexSpan) ranks(z *collection.SortedSet) (from, to int) {
	if s.min.side > 0 || s.max.side < 0 {
		return 0, 0
	}
	to = z.Len()
	if s.min.side == 0 {
		from = z.Search(func(m collection.Member) bool { return m.Name > s.min.member || m.Name == s.min.member && !s.min.ex })
	}
	if s.max.side == 0 {
		to = z.Search(func(m collection.Member) bool { return m.Name > s.max.member || m.Name == s.max.member && s.max.ex })
	}
	return from, max(from, to)
}

func parseRankSpan(first, last string) (span, reply.Value) {
	a, b, bad := indexes(first, last)
	return rankSpan{a, b}, bad
}

func parseScoreSpan(low, high string) (span, reply.Value) {
	var s scoreSpan
	var ok1, ok2 bool
	s.min, s.minEx, ok1 = parseScoreEnd(low)
	s.max, s.maxEx, ok2 = parseScoreEnd(high)
	if !ok1 || !ok2 {
		return nil, errScoreRange
	}
	return s, reply.Value{}
}

// parseScoreEnd parses an end of a range by score as C's strtod does. Unlike a score it may be empty, begin with blanks, or overflow.
func parseScoreEnd(text string) (score float64, exclusive, ok bool) {
	if i := strings.IndexByte(text, 0); i >= 0 {
		text = text[:i]
	}
	text, exclusive = strings.CutPrefix(text, "(")
	if text == "" {
		return 0, exclusive, true
	}
	score, ok = number.ParseDoubleLax(text)
	return score, exclusive, ok
}

func parseLexSpan(low, high string) (span, reply.Value) {
	a, ok1 := parseLexEnd(low)
	b, ok2 := parseLexEnd(high)
	if !ok1 || !ok2 {
		return nil, errLexRange
	}
	return lexSpan{a, b}, reply.Value{}
}

func parseLexEnd(text string) (lexEnd, bool) {
	switch {
	case text == "+":
		return lexEnd{side: 1}, true
	case text == "-":
		return lexEnd{side: -1}, true
	case strings.HasPrefix(text, "("), strings.HasPrefix(text, "["):
		return lexEnd{member: text[1:], ex: text[0] == '('}, true
	}
	return lexEnd{}, false
}

type spanParser = func(low, high string) (span, reply.Value)

func (c *Call) countSpan(parse spanParser) reply.Value {
	s, bad := parse(c.Args[2], c.Args[3])
	if bad.IsError() {
		return bad
	}
	z, bad := findAny[*collection.SortedSet](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	if z == nil {
		return reply.Integer(0)
	}
	from, to := s.ranks(z)
	return reply.Integer(int64(to - from))
}

func (c *Call) removeSpan(parse spanParser) reply.Value {
	s, bad := parse(c.Args[2], c.Args[3])
	if bad.IsError() {
		return bad
	}
	e, old, bad := findForEdit[*collection.SortedSet](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	if old == nil {
		return reply.Integer(0)
	}
	from, to := s.ranks(old)
	if from >= to {
		return reply.Integer(0)
	}
	z := old.Clone()
	for _, m := range old.Range(from, to) {
		c.Search(m.Name)
		z.Remove(m.Name)
	}
	c.save(e, z, c.Name)
	return reply.Integer(int64(to - from))
}

// rangeQuery has the arguments of a command of the ZRANGE family.
type rangeQuery struct {
	by         spanParser // nil until an option says it
	fixed      bool       // the command's name determines the kind of range and the direction
	reverse    bool
	withScores bool
	offset     int64
	limit      int64 // -1 for none
	span       span
}

// parse parses the ends low and high, and the options after them.
func (q *rangeQuery) parse(low, high string, args []string, store bool) reply.Value {
	q.limit = -1
	kind := ""
	for i := 0; i < len(args); i++ {
		word := ascii.Lower(args[i])
		switch {
		case word == "withscores" && !store:
			q.withScores = true
		case word == "limit" && len(args)-i > 2:
			var bad reply.Value
			q.offset, q.limit, bad = indexes(args[i+1], args[i+2])
			if bad.IsError() {
				return bad
			}
			i += 2
		case word == "rev" && !q.fixed && !q.reverse:
			q.reverse = true
		case word == "bylex" && !q.fixed && kind == "":
			q.by, kind = parseLexSpan, word
		case word == "byscore" && !q.fixed && kind == "":
			q.by, kind = parseScoreSpan, word
		default:
			return ErrSyntax
		}
	}
	return q.finish(low, high)
}

// finish checks for conflicting options, and parses the ends.
func (q *rangeQuery) finish(low, high string) reply.Value {
	byRank := q.by == nil
	if byRank && q.limit != -1 {
		return reply.Err("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
	}
	if byRank {
		q.by, q.offset = parseRankSpan, 0 // Redis takes LIMIT n -1 for none at all
	}
	if q.reverse && !byRank {
		low, high = high, low
	}
	var bad reply.Value
	q.span, bad = q.by(low, high)
	if _, lex := q.span.(lexSpan); q.withScores && (lex || bad.Str == errLexRange.Str) {
		return reply.Err("ERR syntax error, WITHSCORES not supported in combination with BYLEX")
	}
	return bad
}

// members returns the members in the range.
func (q *rangeQuery) members(c *Call, z *collection.SortedSet) []collection.Member {
	from, to := q.span.ranks(z)
	if s, ok := q.span.(rankSpan); ok && q.reverse {
		from, to = s.reversed(z)
	}
	n := int64(to - from)
	if q.offset < 0 || q.offset >= n {
		return nil
	}
	count := n - q.offset
	if q.limit >= 0 {
		count = min(count, q.limit)
	}
	if q.reverse {
		to -= int(q.offset)
		from = to - int(count)
	} else {
		from += int(q.offset)
		to = from + int(count)
	}
	c.Visit(to - from)
	c.Grow((to - from) * cost.ReplyBytes)
	out := z.Range(from, to)
	if q.reverse {
		slices.Reverse(out)
	}
	return out
}

func (c *Call) zrange(q rangeQuery) reply.Value {
	if bad := q.parse(c.Args[2], c.Args[3], c.Args[4:], false); bad.IsError() {
		return bad
	}
	z, bad := findAny[*collection.SortedSet](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	if z == nil {
		return reply.List()
	}
	return c.memberList(q.members(c, z), q.withScores)
}

func runZRANGESTORE(c *Call) reply.Value {
	q := &rangeQuery{}
	if bad := q.parse(c.Args[3], c.Args[4], c.Args[5:], true); bad.IsError() {
		return bad
	}
	z, bad := findAny[*collection.SortedSet](c, c.Args[2])
	if bad.IsError() {
		return bad
	}
	result := collection.NewSortedSet()
	if z != nil {
		for _, m := range q.members(c, z) {
			c.Arrange(m.Name)
			c.Grow(2*collection.ElementBytes + len(m.Name))
			result.Set(m.Name, m.Score, nil)
		}
	}
	return c.replace(result)
}

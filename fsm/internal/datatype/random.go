package datatype

import (
	"math"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/cost"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// sampling returns HRANDFIELD, SRANDMEMBER or ZRANDMEMBER. option is the word that asks for values or scores, "" if there is none, and
// appendAt appends the element at a rank to a reply.
func sampling[T container](option string, appendAt func(c *Call, elems []reply.Value, v T, rank int, withOption bool) []reply.Value) func(*Call) reply.Value {
	return func(c *Call) reply.Value {
		count, withOption, bad := c.randomCount(option)
		if bad.IsError() {
			return bad
		}
		v, bad := findAny[T](c, c.Args[1])
		switch counted := len(c.Args) > 2; {
		case bad.IsError() || v == nil && !counted:
			return bad // the zero Value is null
		case !counted:
			return appendAt(c, nil, v, int(c.Keyspace.Random()%uint64(v.Len())), false)[0]
		case v == nil || count == 0:
			return reply.List()
		case count < -ElementsMax:
			return errRange
		}
		var elems []reply.Value
		for _, rank := range c.pick(v.Len(), count) {
			elems = appendAt(c, elems, v, rank, withOption)
		}
		if withOption {
			return reply.Twos(elems...)
		}
		return reply.List(elems...)
	}
}

// pick draws count of n ranks: with repetition when count is negative, else
// different ones in ascending order.
func (c *Call) pick(n int, count int64) []int {
	if count < 0 {
		out := make([]int, 0, min(-count, ElementsMax))
		for range -count {
			c.Visit(1)
			c.Grow(cost.ReplyBytes)
			if c.Exhausted() || len(out) > ElementsMax {
				break
			}
			out = append(out, int(c.Keyspace.Random()%uint64(n)))
		}
		return out
	}
	if count >= int64(n) {
		out := make([]int, n)
		for i := range out {
			out[i] = i
		}
		return out
	}
	// Selection sampling: each rank is taken with the probability (ranks still wanted) / (ranks left).
	out := make([]int, 0, count)
	if int64(n) > 8*count {
		return c.pickFew(n, int(count))
	}
	for i := 0; i < n && int64(len(out)) < count; i++ {
		c.Visit(1)
		if c.Keyspace.Random()%uint64(n-i) < uint64(int(count)-len(out)) {
			out = append(out, i)
		}
	}
	return out
}

// pickFew draws count different ranks of many.
func (c *Call) pickFew(n, count int) []int {
	taken := make(map[int]bool, count)
	out := make([]int, 0, count)
	for len(out) < count {
		c.Visit(1)
		if i := int(c.Keyspace.Random() % uint64(n)); !taken[i] {
			taken[i] = true
			out = append(out, i)
		}
	}
	return out
}

// randomCount parses the count and the option of HRANDFIELD, SRANDMEMBER and ZRANDMEMBER.
func (c *Call) randomCount(option string) (count int64, withOption bool, bad reply.Value) {
	if len(c.Args) == 2 {
		return 1, false, bad
	}
	if option == "" && len(c.Args) > 3 {
		return 0, false, ErrSyntax
	}
	count, ok := number.ParseInt(c.Args[2])
	if !ok {
		return 0, false, ErrNotInteger
	}
	if count == math.MinInt64 {
		return 0, false, errNotLong
	}
	if len(c.Args) > 4 || len(c.Args) == 4 && !ascii.Is(c.Args[3], option) {
		return 0, false, ErrSyntax
	}
	withOption = len(c.Args) == 4
	if withOption && (count < -math.MaxInt64/2 || count > math.MaxInt64/2) {
		return 0, false, errRange
	}
	return count, withOption, bad
}

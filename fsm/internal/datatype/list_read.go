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

// Commands that read lists, on either kind of port.

var listReadRows = []Row{
	{Run: reading(runLen[*collection.List]), Spec: &command.Spec{
		Name: "llen", Arity: 2, Flags: command.Read | command.Fast, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "1.0.0", Args: "key",
		Summary: "Get the length of a list",
	}},
	{Run: runLINDEX, Spec: &command.Spec{
		Name: "lindex", Arity: 3, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "1.0.0", Args: "key index",
		Summary: "Get an element from a list by its index",
	}},
	{Run: runLRANGE, Spec: &command.Spec{
		Name: "lrange", Arity: 4, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "1.0.0", Args: "key start stop",
		Summary: "Get a range of elements from a list",
	}},
	{Run: runLPOS, Spec: &command.Spec{
		Name: "lpos", Arity: -3, Flags: command.Read, First: 1, Last: 1, Step: 1,
		Group: "list", Since: "6.0.6", Args: "key element [RANK rank] [COUNT num-matches] [MAXLEN len]",
		Summary: "Return the index of matching elements on a list",
	}},
}

func runLINDEX(c *Call) reply.Value {
	l, bad := findAny[*collection.List](c, c.Args[1])
	if bad.IsError() || l == nil {
		return bad
	}
	i, ok := number.ParseInt(c.Args[2])
	if !ok {
		return ErrNotInteger
	}
	text, ok := l.At(i)
	if !ok {
		return reply.Null
	}
	return c.element(text)
}

func runLRANGE(c *Call) reply.Value {
	first, last, bad := indexes(c.Args[2], c.Args[3])
	if bad.IsError() {
		return bad
	}
	l, bad := findAny[*collection.List](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	if l == nil {
		return reply.List()
	}
	from, to := indexRange(first, last, l.Len())
	c.Visit(to - from)
	elems := make([]reply.Value, 0, to-from)
	for _, text := range l.Range(from, to) {
		elems = append(elems, c.element(text))
	}
	return reply.List(elems...)
}

// posOptions are the options of LPOS.
type posOptions struct {
	rank    int64
	count   int64 // 0 for all
	counted bool
	maxLen  int64 // 0 for all
}

func (o *posOptions) parse(args []string) reply.Value {
	o.rank = 1
	for i := 0; i < len(args); i += 2 {
		if i+1 == len(args) {
			return ErrSyntax
		}
		n, ok := number.ParseInt(args[i+1])
		switch ascii.Lower(args[i]) {
		case "rank":
			switch {
			case !ok:
				return ErrNotInteger
			case n == 0:
				return reply.Err("ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list")
			}
			o.rank = n
		case "count":
			if !ok || n < 0 {
				return reply.Err("ERR COUNT can't be negative")
			}
			o.count, o.counted = n, true
		case "maxlen":
			if !ok || n < 0 {
				return reply.Err("ERR MAXLEN can't be negative")
			}
			o.maxLen = n
		default:
			return ErrSyntax
		}
	}
	return reply.Value{}
}

func runLPOS(c *Call) reply.Value {
	var o posOptions
	if bad := o.parse(c.Args[3:]); bad.IsError() {
		return bad
	}
	l, bad := findAny[*collection.List](c, c.Args[1])
	if bad.IsError() {
		return bad
	}
	found := []reply.Value{}
	if l != nil {
		found = c.indexesOf(l, c.Args[2], &o)
	}
	switch {
	case o.counted:
		return reply.List(found...)
	case len(found) == 0:
		return reply.Null
	}
	return found[0]
}

// indexesOf returns the indexes of the elements that equal wanted.
func (c *Call) indexesOf(l *collection.List, wanted string, o *posOptions) []reply.Value {
	found := []reply.Value{}
	skip, looked := max(o.rank, -o.rank)-1, int64(0)
	if o.rank == math.MinInt64 {
		skip = 0 // its own negative, also in Redis
	}
	l.Each(o.rank < 0, func(i int, text string) bool {
		if o.maxLen > 0 && looked == o.maxLen {
			c.Visit(c.ByRule(1, 0))
			return false
		}
		looked++
		if !c.Equal(text, wanted) {
			return !c.Exhausted()
		}
		if skip > 0 {
			skip--
			return !c.Exhausted()
		}
		c.Grow(cost.ReplyBytes)
		found = append(found, reply.Integer(int64(i)))
		return !c.Exhausted() && o.counted && (o.count == 0 || int64(len(found)) < o.count)
	})
	return found
}

package datatype

import (
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// The common steps of the commands that pop from the first of several lists or sorted sets, with or without blocking.

var (
	errTimeoutFloat    = reply.Err("ERR timeout is not a float or out of range")
	errTimeoutNegative = reply.Err("ERR timeout is negative")
)

// ParseTimeout parses the seconds of a blocking command, and rounds them up to milliseconds. A time that overflows is negative in Redis,
// and gets that error.
func ParseTimeout(text string) (millis int64, bad reply.Value) {
	f, ok := number.ParseLongDouble(text)
	if !ok {
		return 0, errTimeoutFloat
	}
	millis, ok = number.CeilMillis(f)
	if !ok {
		return 0, errTimeoutNegative
	}
	return millis, bad
}

// wantFirst returns the Want of a blocking command that calls pop on the first of keys that has a T.
func wantFirst[T container](keys []string, timeout string, pop func(*Call, edit, T) reply.Value) (Want, reply.Value) {
	_, bad := ParseTimeout(timeout)
	return Want{Keys: keys, Kind: KindOf(T(nil)), Take: func(c *Call, key string) reply.Value {
		e, old, bad := findForEdit[T](c, key)
		if bad.IsError() {
			return bad
		}
		return pop(c, e, old)
	}}, bad
}

// multiPopper implements LMPOP or ZMPOP, and its blocking form.
type multiPopper[T container] struct {
	first, second string // the words for the two ends
	pop           func(c *Call, e edit, old T, second bool, count int64) reply.Value
}

func (m multiPopper[T]) run(c *Call) reply.Value {
	p, bad := parseMultiPop(c.Args, 1, m.first, m.second)
	if bad.IsError() {
		return bad
	}
	for _, key := range p.keys {
		e, old, bad := findForEdit[T](c, key)
		if bad.IsError() {
			return bad
		}
		if old != nil {
			return reply.List(reply.String(key), m.pop(c, e, old, p.second, p.count))
		}
	}
	return reply.NullArray
}

func (m multiPopper[T]) want(args []string) (Want, reply.Value) {
	p, bad := parseMultiPop(args, 2, m.first, m.second)
	if bad.IsError() {
		return Want{}, bad
	}
	return wantFirst(p.keys, args[1], func(c *Call, e edit, old T) reply.Value {
		return reply.List(reply.String(e.key), m.pop(c, e, old, p.second, p.count))
	})
}

// multiPop has the arguments of LMPOP, ZMPOP and their blocking forms.
type multiPop struct {
	keys   []string
	second bool // which of two ends
	count  int64
}

// parseMultiPop parses the arguments from the number of keys on, which is args[at]. first and second are the words for the ends.
func parseMultiPop(args []string, at int, first, second string) (p multiPop, bad reply.Value) {
	keys, rest, bad := numberedKeys(args, at)
	if bad.IsError() {
		return p, bad
	}
	if len(rest) == 0 || !ascii.Is(rest[0], first) && !ascii.Is(rest[0], second) {
		return p, ErrSyntax
	}
	count, bad := popCount(rest[1:])
	return multiPop{keys, ascii.Is(rest[0], second), count}, bad
}

// numberedKeys splits the arguments after a number of keys, which is args[at], into the keys and the rest.
func numberedKeys(args []string, at int) (keys, rest []string, bad reply.Value) {
	n, bad := atLeastOne(args[at], "ERR numkeys should be greater than 0")
	if bad.IsError() {
		return nil, nil, bad
	}
	if n > int64(len(args)-at-1) {
		return nil, nil, ErrSyntax
	}
	return args[at+1 : at+1+int(n)], args[at+1+int(n):], bad
}

// popCount parses the COUNT of LMPOP and ZMPOP.
func popCount(args []string) (int64, reply.Value) {
	switch {
	case len(args) == 0:
		return 1, reply.Value{}
	case !ascii.Is(args[0], "count") || len(args) == 1:
		return 0, ErrSyntax
	}
	n, bad := atLeastOne(args[1], "ERR count should be greater than 0")
	if !bad.IsError() && len(args) > 2 {
		return 0, ErrSyntax
	}
	return n, bad
}

package datatype

import (
	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// ScanOptions are the options of SCAN and its relatives.
type ScanOptions struct {
	Pattern  string
	Count    int64
	Typed    bool   // only keys of one type are wanted
	TypeName string // an unknown one matches no key
}

const scanCountDefault = 10

// ParseScan parses the options of a scan. Only SCAN has the option TYPE.
func ParseScan(args []string, withType bool) (o ScanOptions, bad reply.Value) {
	o.Pattern, o.Count = "*", scanCountDefault
	for i := 0; i < len(args); i += 2 {
		if i+1 == len(args) {
			return o, ErrSyntax
		}
		switch value := args[i+1]; ascii.Lower(args[i]) {
		case "match":
			o.Pattern = value
		case "count":
			n, ok := number.ParseInt(value)
			if !ok {
				return o, ErrNotInteger
			}
			if n < 1 {
				return o, ErrSyntax
			}
			o.Count = n
		case "type":
			if !withType {
				return o, ErrSyntax
			}
			o.Typed, o.TypeName = true, ascii.Lower(value)
		default:
			return o, ErrSyntax
		}
	}
	return o, bad
}

// scanning returns HSCAN, SSCAN or ZSCAN. They return all matching elements in one reply with cursor 0.
func scanning[T container](matching func(c *Call, v T, pattern *string) []reply.Value) func(*Call) reply.Value {
	return func(c *Call) reply.Value {
		if _, ok := number.ParseCursor(c.Args[2]); !ok {
			return ErrCursor
		}
		v, bad := findAny[T](c, c.Args[1])
		if bad.IsError() || v == nil {
			return errorOr(bad, reply.List(reply.String("0"), reply.List()))
		}
		o, bad := ParseScan(c.Args[3:], false)
		if bad.IsError() {
			return bad
		}
		elems := matching(c, v, &o.Pattern)
		if c.OverLimit() {
			return ErrPatternCost
		}
		return reply.List(reply.String("0"), reply.List(elems...))
	}
}

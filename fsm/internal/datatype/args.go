package datatype

import (
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// indexRange converts a first and a last index, negative ones from the end, into the ranks [from, to). An empty range is 0, 0.
func indexRange(first, last int64, n int) (from, to int) {
	length := int64(n)
	if first < 0 {
		first = max(0, first+length)
	}
	if last < 0 {
		last += length
	}
	if first > last || first >= length {
		return 0, 0
	}
	return int(first), int(min(last, length-1)) + 1
}

// indexes parses two indexes.
func indexes(a, b string) (first, last int64, bad reply.Value) {
	first, ok1 := number.ParseInt(a)
	last, ok2 := number.ParseInt(b)
	if !ok1 || !ok2 {
		return 0, 0, ErrNotInteger
	}
	return first, last, bad
}

// optionalCount parses the count after the key of LPOP, SPOP or ZPOPMIN, which is 1 if it is missing.
func (c *Call) optionalCount() (count int64, counted bool, bad reply.Value) {
	if len(c.Args) == 2 {
		return 1, false, bad
	}
	if count, ok := number.ParseInt(c.Args[2]); ok && count >= 0 {
		return count, true, bad
	}
	return 0, true, errNotPositive
}

// atLeastOne parses a count of 1 or more, and returns the error bad for anything else.
func atLeastOne(text string, bad string) (int64, reply.Value) {
	n, ok := number.ParseInt(text)
	if !ok || n < 1 {
		return 0, reply.Err(bad)
	}
	return n, reply.Value{}
}

// limitOf parses the LIMIT of SINTERCARD and ZINTERCARD, 0 for none.
func limitOf(text string) (int64, reply.Value) {
	n, ok := number.ParseInt(text)
	if !ok || n < 0 {
		return 0, reply.Err("ERR LIMIT can't be negative")
	}
	return n, reply.Value{}
}

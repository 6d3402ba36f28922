package datatype

import (
	"fmt"

	"github.com/redfence/redfence/fsm/reply"
)

// Errors of several commands. Their texts are Redis's where Redis has the error; clients match on them. The exported ones are for
// package fsm and its tests.
var (
	ErrSyntax       = reply.Err("ERR syntax error")
	ErrNotInteger   = reply.Err("ERR value is not an integer or out of range")
	ErrWrongType    = reply.Err("WRONGTYPE Operation against a key holding the wrong kind of value")
	ErrNoKey        = reply.Err("ERR no such key")
	ErrCursor       = reply.Err("ERR invalid cursor")
	ErrPatternCost  = reply.Err("ERR the pattern takes too long to match against the keys there are")
	ErrKeyTooLong   = reply.Err(fmt.Sprintf("ERR key exceeds the limit of %d bytes", KeyMax))
	ErrValueTooLong = reply.Err(fmt.Sprintf("ERR string exceeds maximum allowed size (%d bytes)", ValueMax))

	errIndexRange   = reply.Err("ERR index out of range")
	errNotPositive  = reply.Err("ERR value is out of range, must be positive")
	errRange        = reply.Err("ERR value is out of range")
	errNotLong      = reply.Err("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807")
	errNotFloat     = reply.Err("ERR value is not a valid float")
	errOverflow     = reply.Err("ERR increment or decrement would overflow")
	errDecrOverflow = reply.Err("ERR decrement would overflow")
	errOffset       = reply.Err("ERR offset is out of range")
	errNaN          = reply.Err("ERR increment would produce NaN or Infinity")
	errLeasePast    = reply.Err("ERR the end of the lease has passed by the cluster's clock: nothing was granted")
	errReserved     = reply.Err("TRYAGAIN the lock is reserved for who waits for it: not executed")
)

// errorOr returns bad if it is an error, else v.
func errorOr(bad, v reply.Value) reply.Value {
	if bad.IsError() {
		return bad
	}
	return v
}

package datatype

import "github.com/redfence/redfence/fsm/reply"

// The limits that commands check on their arguments. They decide the effect of entries: see fsm/limits.go.
const (
	KeyMax        = 1 << 20
	ValueMax      = 8 << 20
	ElementsMax   = 1 << 20
	FieldLeaseMax = 1<<46 - 1
)

// CheckSize returns the error for a key or a string over its limit, else the zero Value.
func CheckSize(key string, valueLen int) reply.Value {
	if len(key) > KeyMax {
		return ErrKeyTooLong
	}
	if valueLen > ValueMax {
		return ErrValueTooLong
	}
	return reply.Value{}
}

package reply

import (
	"encoding/binary"
	"errors"
	"math"
)

// ErrCorrupt is returned by Decode for bytes that Append did not make.
var ErrCorrupt = errors.New("reply: corrupt encoding")

// maxDepth bounds nesting while decoding, so that hostile bytes can't exhaust
// the stack. Scripts bound what they return to far less.
const maxDepth = 300

// Append appends v's encoding to b. Cached replies and the leader's replies to other nodes use this encoding; only the front end speaks
// RESP. A value is its kind as one byte, followed by a payload, in the notation of package fsm/internal/entry:
//
//	0  Nil        nothing
//	1  NilArray   nothing
//	2  Status     string
//	3  Error      string
//	4  Int        int
//	5  Bulk       string
//	6  Array      count uint, then that many values
//	7  Map        like Array; keys and values alternate, and both are counted
//	8  Set        like Array
//	9  Double     8 bytes, IEEE 754, big-endian
//	10 Bool       int, 1 or 0
//	11 Verbatim   string, without its format
//	12 BigNumber  string of digits
//	13 Push       like Array
//	14 Couples    like Map: a list of pairs, which is flat in RESP2
func Append(b []byte, v Value) []byte {
	b = append(b, byte(v.Kind))
	switch v.Kind {
	case Status, Error, Bulk, Verbatim, BigNumber:
		b = binary.AppendUvarint(b, uint64(len(v.Str)))
		b = append(b, v.Str...)
	case Int, Bool:
		b = binary.AppendVarint(b, v.Int)
	case Double:
		b = binary.BigEndian.AppendUint64(b, math.Float64bits(v.Float))
	case Array, Map, Set, Push, Couples:
		b = binary.AppendUvarint(b, uint64(len(v.Elems)))
		for i := range v.Elems {
			b = Append(b, v.Elems[i])
		}
	}
	return b
}

// Decode reads one Value from the front of b and returns what follows it. The
// Value shares no memory with b.
func Decode(b []byte) (Value, []byte, error) { return decode(b, 0) }

func decode(b []byte, depth int) (Value, []byte, error) {
	if len(b) == 0 || depth > maxDepth {
		return Value{}, nil, ErrCorrupt
	}
	v := Value{Kind: Kind(b[0])}
	b = b[1:]
	switch v.Kind {
	case Nil, NilArray:
		return v, b, nil
	case Status, Error, Bulk, Verbatim, BigNumber:
		n, rest, err := length(b)
		if err != nil {
			return Value{}, nil, err
		}
		v.Str = string(rest[:n])
		return v, rest[n:], nil
	case Int, Bool:
		n, used := binary.Varint(b)
		if used <= 0 {
			return Value{}, nil, ErrCorrupt
		}
		v.Int = n
		return v, b[used:], nil
	case Double:
		if len(b) < 8 {
			return Value{}, nil, ErrCorrupt
		}
		v.Float = math.Float64frombits(binary.BigEndian.Uint64(b))
		return v, b[8:], nil
	case Array, Map, Set, Push, Couples:
		return decodeElems(v, b, depth)
	}
	return Value{}, nil, ErrCorrupt
}

func decodeElems(v Value, b []byte, depth int) (Value, []byte, error) {
	n, rest, err := length(b)
	if err != nil {
		return Value{}, nil, err
	}
	v.Elems = make([]Value, n)
	for i := range v.Elems {
		v.Elems[i], rest, err = decode(rest, depth+1)
		if err != nil {
			return Value{}, nil, err
		}
	}
	return v, rest, nil
}

// length reads a count of things that take at least a byte each: a forged one can't ask for
// room for more of them than there are bytes.
func length(b []byte) (int, []byte, error) {
	n, used := binary.Uvarint(b)
	if used <= 0 || n > uint64(len(b)-used) {
		return 0, nil, ErrCorrupt
	}
	return int(n), b[used:], nil
}

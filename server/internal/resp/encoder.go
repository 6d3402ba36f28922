package resp

import (
	"strconv"

	"github.com/redfence/redfence/fsm/reply"
)

// Kinds of Values that only this package and its callers know: package reply never sees them.
const (
	several reply.Kind = 255 // as many replies as it has elements
	encoded reply.Kind = 254 // Str is a reply as it is written
)

// errUnknownKind answers in place of a Value that can't be encoded.
var errUnknownKind = reply.Err("ERR internal error: a reply of an unknown kind")

// Several returns a Value that is written as several replies to one command, one after the
// other: none for CLIENT REPLY OFF, one a channel for SUBSCRIBE.
func Several(replies ...reply.Value) reply.Value { return reply.Value{Kind: several, Elems: replies} }

// Encoded returns a Value that is written as v is in a version of the protocol, whatever
// version the connection speaks by then.
func Encoded(protocol int, v reply.Value) reply.Value {
	return reply.Value{Kind: encoded, Str: string(Append(nil, protocol, v))}
}

// Append appends v to b as it is written in a version of the protocol, 2 or 3.
func Append(b []byte, protocol int, v reply.Value) []byte {
	e := encoder{protocol: protocol, buf: b}
	e.value(v)
	return e.buf
}

// encoder encodes Values in the protocol of one connection and gathers them for as few
// writes as possible. A long reply is written piece by piece, so that it is never in memory
// twice.
type encoder struct {
	protocol int
	buf      []byte
	out      *replyWriter // nil keeps everything in buf
	partial  bool         // the last write may have ended inside a reply
	err      error        // of the last write
}

// flush writes the gathered replies, and keeps no more than an idle connection may.
func (e *encoder) flush() error {
	err := e.write(false)
	if cap(e.buf) > writeBufferKept {
		e.buf = nil
	}
	return err
}

// write writes what was gathered. partial says that it may end inside a reply.
func (e *encoder) write(partial bool) error {
	if e.err == nil && (len(e.buf) > 0 || e.partial && !partial) && e.out != nil {
		e.partial = partial
		e.err = e.out.write(e.buf, partial)
	}
	if cap(e.buf) > 2*writeChunk {
		e.buf = nil
	}
	e.buf = e.buf[:0]
	return e.err
}

// full reports whether enough is gathered to be written before more is encoded.
func (e *encoder) full() bool { return len(e.buf) >= writeChunk && e.out != nil }

// value encodes v.
func (e *encoder) value(v reply.Value) {
	if e.full() {
		e.write(true)
	}
	switch v.Kind {
	case reply.Status:
		e.buf = appendSimple(e.buf, v.Str)
	case reply.Error:
		e.buf = appendError(e.buf, v.Str)
	case reply.Int:
		e.buf = appendInt(e.buf, v.Int)
	case reply.Bulk:
		e.bulk(v.Str)
	case reply.Array:
		e.aggregate('*', len(v.Elems), v.Elems)
	case encoded:
		e.buf = append(e.buf, v.Str...)
	case several:
		for i := range v.Elems {
			e.value(v.Elems[i])
		}
	default:
		if e.protocol == 2 {
			e.value2(v)
		} else {
			e.value3(v)
		}
	}
}

// bulk encodes a string, a long one in pieces.
func (e *encoder) bulk(text string) {
	if len(text) < writeChunk || e.out == nil {
		e.buf = appendBulk(e.buf, text)
		return
	}
	e.header('$', len(text))
	for len(text) > 0 {
		n := min(len(text), max(0, writeChunk-len(e.buf)))
		e.buf, text = append(e.buf, text[:n]...), text[n:]
		if e.full() {
			e.write(true)
		}
	}
	e.buf = append(e.buf, "\r\n"...)
}

// value3 encodes in RESP3 what RESP2 encodes differently.
func (e *encoder) value3(v reply.Value) {
	switch v.Kind {
	case reply.Nil, reply.NilArray:
		e.buf = append(e.buf, "_\r\n"...)
	case reply.Map:
		e.aggregate('%', len(v.Elems)/2, v.Elems)
	case reply.Couples:
		e.header('*', len(v.Elems)/2)
		for i := 0; i+1 < len(v.Elems); i += 2 {
			e.aggregate('*', 2, v.Elems[i:i+2])
		}
	case reply.Set:
		e.aggregate('~', len(v.Elems), v.Elems)
	case reply.Push:
		e.aggregate('>', len(v.Elems), v.Elems)
	case reply.Double:
		e.buf = append(append(append(e.buf, ','), reply.FormatDouble(v.Float)...), "\r\n"...)
	case reply.Bool:
		if v.Int != 0 {
			e.buf = append(e.buf, "#t\r\n"...)
		} else {
			e.buf = append(e.buf, "#f\r\n"...)
		}
	case reply.BigNumber:
		e.buf = append(append(append(e.buf, '('), v.Str...), "\r\n"...)
	case reply.Verbatim:
		e.header('=', len(v.Str)+4)
		e.buf = append(append(append(e.buf, "txt:"...), v.Str...), "\r\n"...)
	default:
		e.value(errUnknownKind)
	}
}

// value2 encodes in RESP2 what RESP3 encodes differently.
func (e *encoder) value2(v reply.Value) {
	switch v.Kind {
	case reply.Nil:
		e.buf = appendNull(e.buf)
	case reply.NilArray:
		e.buf = append(e.buf, "*-1\r\n"...)
	case reply.Map, reply.Set, reply.Push, reply.Couples:
		e.aggregate('*', len(v.Elems), v.Elems)
	case reply.Double:
		e.buf = appendBulk(e.buf, reply.FormatDouble(v.Float))
	case reply.Bool:
		e.buf = appendInt(e.buf, v.Int)
	case reply.BigNumber, reply.Verbatim:
		e.bulk(v.Str)
	default:
		e.value(errUnknownKind)
	}
}

// aggregate encodes an array, map, set or push of length n with its elements.
func (e *encoder) aggregate(kind byte, n int, elems []reply.Value) {
	e.header(kind, n)
	for i := range elems {
		e.value(elems[i])
	}
}

// header encodes the first line of an element that has a length.
func (e *encoder) header(kind byte, n int) {
	e.buf = append(e.buf, kind)
	e.buf = strconv.AppendInt(e.buf, int64(n), 10)
	e.buf = append(e.buf, "\r\n"...)
}

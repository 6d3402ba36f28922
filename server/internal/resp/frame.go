package resp

import (
	"bytes"
	"fmt"

	"github.com/redfence/redfence/fsm"
)

// Replies to a command that was skipped.
var (
	refusedArgs  = fmt.Sprintf("ERR command exceeds the limit of %d arguments", fsm.ArgsMax)
	refusedBytes = fmt.Sprintf("ERR command exceeds the limit of %d bytes", fsm.CommandMax)
)

// ProtocolError reports input that breaks the protocol, with the text that Redis has for it.
type ProtocolError string

func (e ProtocolError) Error() string { return "Protocol error: " + string(e) }

// framer finds where requests end in the bytes that a client sends, before anything is
// parsed, and refuses what Redis refuses. It remembers how far it has looked, so that a
// request that arrives byte by byte is not scanned again and again, and it never reserves
// memory for bytes that were only announced.
//
// It skips a request that the protocol allows and that exceeds a limit of Redfence: its
// bytes are dropped as they arrive and it is answered with an error, so that the
// connection stays in step.
type framer struct {
	authenticated bool

	pos     int    // bytes of the current request that were scanned
	started bool   // the header of a multibulk request was read
	left    int    // arguments that are still to come
	need    int    // bytes of the current argument, with its line end, that are still to come
	count   int    // announced arguments
	size    int    // bytes of the arguments so far
	refusal string // why the request is skipped, "" if it isn't
}

// frame describes one request that is complete.
type frame struct {
	length  int    // in bytes
	args    int    // number of arguments, 0 for an inline command
	inline  bool   // an inline command
	empty   bool   // *0 or *-1, which has no reply
	refusal string // the error that answers a skipped request
}

// next looks for the end of the request with which buf begins. done is false while the
// request is incomplete: the next call must then pass the same bytes, with more behind
// them, except for those that dropped has counted.
func (f *framer) next(buf []byte) (fr frame, done bool, err error) {
	if !f.started {
		if len(buf) == 0 {
			return frame{}, false, nil
		}
		if buf[0] != '*' {
			return f.inline(buf)
		}
		ok, err := f.header(buf)
		if !ok {
			return frame{}, false, err
		}
	}
	for f.left > 0 {
		if f.need == 0 {
			ok, err := f.bulkLength(buf)
			if !ok {
				return frame{}, false, err
			}
		}
		ok, err := f.bulk(buf)
		if !ok {
			return frame{}, false, err
		}
		f.left--
	}
	fr = frame{length: f.pos, args: f.count, refusal: f.refusal, empty: f.count == 0}
	f.reset()
	return fr, true, nil
}

// dropped returns how many bytes at the front of the buffer belong to a skipped request
// and must be dropped by the caller.
func (f *framer) dropped() int {
	if f.refusal == "" {
		return 0
	}
	n := f.pos
	f.pos = 0
	return n
}

// argumentEnd returns the offset at which the current argument ends, as far as it was announced.
func (f *framer) argumentEnd() int { return f.pos + f.need }

func (f *framer) reset() { *f = framer{authenticated: f.authenticated} }

// inline finds the end of an inline command, which is the first line end.
func (f *framer) inline(buf []byte) (frame, bool, error) {
	if len(buf) >= 2 && buf[0] == 0x16 && buf[1] == 0x03 {
		return frame{}, false, ProtocolError("this port does not speak TLS")
	}
	i := bytes.IndexByte(buf[f.pos:], '\n')
	if i < 0 {
		f.pos = len(buf)
		if len(buf) > inlineMax {
			return frame{}, false, ProtocolError("too big inline request")
		}
		return frame{}, false, nil
	}
	fr := frame{length: f.pos + i + 1, inline: true}
	if isProxyHeader(buf[:fr.length]) {
		return frame{}, false, errProxyHeader
	}
	f.reset()
	return fr, true, nil
}

// header reads the number of arguments.
func (f *framer) header(buf []byte) (bool, error) {
	line, ok, err := f.line(buf, "too big mbulk count string", "invalid multibulk length")
	if !ok {
		return false, err
	}
	n, ok := fsm.ParseInt(string(line[1:]))
	if !ok || n > 1<<31-1 {
		return false, ProtocolError("invalid multibulk length")
	}
	if n > unauthArgsMax && !f.authenticated {
		return false, ProtocolError("unauthenticated multibulk length")
	}
	f.count = max(0, int(n))
	f.started, f.left = true, f.count
	if n > fsm.ArgsMax {
		f.refusal = refusedArgs
	}
	return true, nil
}

// bulkLength reads the length of the next argument.
func (f *framer) bulkLength(buf []byte) (bool, error) {
	if f.pos < len(buf) && buf[f.pos] != '$' {
		return false, ProtocolError("expected '$', got '" + string(printable(buf[f.pos])) + "'")
	}
	line, ok, err := f.line(buf, "too big bulk count string", "invalid bulk length")
	if !ok {
		return false, err
	}
	n, ok := fsm.ParseInt(string(line[1:]))
	if !ok || n < 0 || n > BulkMax {
		return false, ProtocolError("invalid bulk length")
	}
	f.size += int(n)
	if !f.authenticated && (n > unauthBulkMax || f.size > unauthBytesMax) {
		return false, ProtocolError("unauthenticated bulk length")
	}
	f.need = int(n) + 2
	if f.size > fsm.CommandMax && f.refusal == "" {
		f.refusal = refusedBytes
	}
	return true, nil
}

// bulk passes over the bytes of an argument.
func (f *framer) bulk(buf []byte) (bool, error) {
	have := len(buf) - f.pos
	if have < f.need {
		if f.refusal != "" {
			// All bytes but the line end can go; the line end is checked when it is complete.
			n := min(have, f.need-2)
			f.pos, f.need = f.pos+n, f.need-n
		}
		return false, nil
	}
	end := f.pos + f.need
	if buf[end-2] != '\r' || buf[end-1] != '\n' {
		return false, ProtocolError("invalid bulk length")
	}
	f.pos, f.need = end, 0
	return true, nil
}

// line returns the next line without its \r\n, and passes over it.
func (f *framer) line(buf []byte, tooLong, malformed string) ([]byte, bool, error) {
	rest := buf[f.pos:]
	i := bytes.IndexByte(rest[:min(len(rest), inlineMax+2)], '\n')
	if i < 0 {
		if len(rest) > inlineMax {
			return nil, false, ProtocolError(tooLong)
		}
		return nil, false, nil
	}
	if i < 2 || rest[i-1] != '\r' {
		return nil, false, ProtocolError(malformed)
	}
	f.pos += i + 1
	return rest[:i-1], true, nil
}

// printable replaces a line end by a space, so that it can't end the line of an error.
func printable(b byte) []byte {
	if b == '\r' || b == '\n' {
		b = ' '
	}
	return []byte{b}
}

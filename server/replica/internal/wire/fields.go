package wire

import (
	"encoding/binary"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

func appendAnswers(b []byte, answers []fsm.Answer) []byte {
	b = binary.AppendUvarint(b, uint64(len(answers)))
	for i := range answers {
		b = binary.AppendVarint(b, answers[i].Grant)
		b = binary.AppendVarint(b, answers[i].Cost)
		b = binary.AppendUvarint(b, uint64(answers[i].Hits))
		b = binary.AppendUvarint(b, uint64(answers[i].Misses))
		b = reply.Append(b, answers[i].Value)
	}
	return b
}

// fields reads the fields of a message. After the first error bad is true, and every later field is zero.
type fields struct {
	b   []byte
	bad bool
}

func (f *fields) fail() { f.bad, f.b = true, nil }

func (f *fields) uint() uint64 {
	n, used := binary.Uvarint(f.b)
	if used <= 0 {
		f.fail()
		return 0
	}
	f.b = f.b[used:]
	return n
}

func (f *fields) int() int64 {
	n, used := binary.Varint(f.b)
	if used <= 0 {
		f.fail()
		return 0
	}
	f.b = f.b[used:]
	return n
}

func (f *fields) byte() byte {
	if len(f.b) == 0 {
		f.fail()
		return 0
	}
	c := f.b[0]
	f.b = f.b[1:]
	return c
}

func (f *fields) bool() bool { return f.byte() == 1 }

// count reads the number of elements of at least unit bytes that follow. It fails if there is no room for them, so that a
// wrong number reserves no memory.
func (f *fields) count(unit int) int {
	n := f.uint()
	if n > uint64(len(f.b)/unit) {
		f.fail()
		return 0
	}
	return int(n)
}

func (f *fields) string() string {
	n := f.count(1)
	s := string(f.b[:n])
	f.b = f.b[n:]
	return s
}

func (f *fields) query() (q Query) {
	q.ID = f.uint()
	for range f.count(1) {
		q.Texts = append(q.Texts, f.string())
	}
	return q
}

// batch reads a batch, which takes the rest of the message.
func (f *fields) batch(v Version) *fsm.Batch {
	batch, err := fsm.DecodeBatch(f.b, v.EntryVersion())
	if f.bad || err != nil {
		f.fail()
		return nil
	}
	f.b = nil
	return batch
}

func (f *fields) answers() []fsm.Answer {
	n := f.count(3)
	if n == 0 {
		return nil
	}
	out := make([]fsm.Answer, n)
	for i := range out {
		out[i].Grant, out[i].Cost = f.int(), f.int()
		out[i].Hits, out[i].Misses = uint32(f.uint()), uint32(f.uint())
		value, rest, err := reply.Decode(f.b)
		if err != nil {
			f.fail()
			return nil
		}
		out[i].Value, f.b = value, rest
	}
	return out
}

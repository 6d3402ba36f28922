package fsm

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"math"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/entry"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// snapshotBuffer is how many bytes are written and summed, or read, at once.
const snapshotBuffer = 64 << 10

// snapshotWriter writes and sums. After the first error it does nothing more.
type snapshotWriter struct {
	w      io.Writer
	format byte // newest version of the entries before the snapshot: an older binary must be able to read what it knows
	buf    []byte
	crc    uint32
	n      int64
	err    error
	// clients has the numbers of the clients that were written.
	clients map[clientKey]uint64
}

// client writes a client: in full the first time, and by its number afterwards.
func (sw *snapshotWriter) client(h *clientInfo) {
	number, met := sw.clients[h.clientKey]
	if !met {
		number = uint64(len(sw.clients))
		sw.clients[h.clientKey] = number
	}
	sw.uint(number)
	if !met {
		sw.texts(h.texts())
	}
}

// filled writes what has come together, once it is enough.
func (sw *snapshotWriter) filled() {
	if len(sw.buf) >= snapshotBuffer {
		sw.flush()
	}
}

func (sw *snapshotWriter) flush() {
	if sw.err == nil {
		sw.crc = crc32.Update(sw.crc, castagnoli, sw.buf)
		var n int
		n, sw.err = sw.w.Write(sw.buf)
		sw.n += int64(n)
	}
	sw.buf = sw.buf[:0]
}

func (sw *snapshotWriter) raw(s string) {
	sw.buf = append(sw.buf, s...)
	sw.filled()
}

func (sw *snapshotWriter) uint(x uint64) {
	sw.buf = binary.AppendUvarint(sw.buf, x)
	sw.filled()
}

func (sw *snapshotWriter) flag(set bool) { sw.uint(uint64(entry.Flag(set))) }

func (sw *snapshotWriter) int(x int64) {
	sw.buf = binary.AppendVarint(sw.buf, x)
	sw.filled()
}

// float writes the bits of a double, the high ones first.
func (sw *snapshotWriter) float(f float64) {
	sw.buf = binary.BigEndian.AppendUint64(sw.buf, math.Float64bits(f))
	sw.filled()
}

func (sw *snapshotWriter) text(s string) {
	sw.buf = entry.AppendString(sw.buf, s)
	sw.filled()
}

func (sw *snapshotWriter) texts(ss []string) {
	sw.buf = entry.AppendStrings(sw.buf, ss)
	sw.filled()
}

// snapshotReader reads and sums. After the first error every read gives zero
// values.
type snapshotReader struct {
	r      io.Reader
	buf    []byte // what was read last
	at     int    // the first byte of it that is not used yet
	summed int    // how many of its bytes are in the sum
	crc    uint32
	err    error

	format    byte // as for the writer
	checkOnly bool // records are checked and dropped
	skipped   func(*UnreadableError)
	fault     string // why the record at hand is unreadable
	failedAt  string // the record in which err occurred

	clients     []*clientInfo // empty with checkOnly
	clientCount uint64
	sessions    []uint64    // ids of the readable ones, sorted
	disabled    []*acl.User // replace the unreadable users
}

func newSnapshotReader(r io.Reader) *snapshotReader {
	return &snapshotReader{r: r, buf: make([]byte, 0, snapshotBuffer)}
}

// sum is the checksum of all that was used.
func (sr *snapshotReader) sum() uint32 {
	sr.crc = crc32.Update(sr.crc, castagnoli, sr.buf[sr.summed:sr.at])
	sr.summed = sr.at
	return sr.crc
}

// left is what of the buffer is not used yet: at least a byte, unless there was an error.
func (sr *snapshotReader) left() []byte {
	if sr.at == len(sr.buf) && sr.err == nil {
		sr.sum()
		var n int
		n, sr.err = io.ReadAtLeast(sr.r, sr.buf[:cap(sr.buf)], 1)
		sr.buf, sr.at, sr.summed = sr.buf[:n], 0, 0
	}
	if sr.err != nil {
		return nil
	}
	return sr.buf[sr.at:]
}

// client reads what snapshotWriter.client wrote. It returns nil unless the record is stored.
func (sr *snapshotReader) client() *clientInfo {
	number := sr.uint()
	if number == sr.clientCount {
		k, ok := clientKeyOf(sr.texts())
		if !ok {
			sr.reject("its client is malformed")
		}
		sr.clientCount++
		if !sr.checkOnly {
			sr.clients = append(sr.clients, &clientInfo{clientKey: k})
		}
	}
	if number >= sr.clientCount {
		sr.reject("its client is unknown")
	}
	if !sr.stores() {
		return nil
	}
	return sr.clients[number]
}

// fail stops the reader, since the end of the record at hand is unknown.
func (sr *snapshotReader) fail(why string) {
	if sr.err == nil {
		sr.err = errors.New(why)
	}
}

// reject marks the record at hand as unreadable. The caller must still read it to its end.
func (sr *snapshotReader) reject(why string) { sr.fault = cmp.Or(sr.fault, why) }

// stores reports whether the record at hand, as far as it was read, goes into the state.
func (sr *snapshotReader) stores() bool { return !sr.checkOnly && sr.fault == "" && sr.err == nil }

// endRecord reports whether the record that was just read goes into the state. name describes it for an error.
func (sr *snapshotReader) endRecord(name func() string) bool {
	stores := sr.stores()
	switch {
	case sr.err != nil:
		sr.failedAt = cmp.Or(sr.failedAt, name())
	case sr.fault != "":
		sr.skipped(&UnreadableError{name(), sr.fault})
	}
	sr.fault = ""
	return stores
}

// ReadByte makes the reader fit binary.ReadUvarint.
func (sr *snapshotReader) ReadByte() (byte, error) {
	left := sr.left()
	if sr.err != nil {
		return 0, sr.err
	}
	sr.at++
	return left[0], nil
}

func (sr *snapshotReader) uint() uint64 {
	x, n := binary.Uvarint(sr.left())
	if n > 0 {
		sr.at += n
		return x
	}
	if sr.err == nil { // it goes on behind the buffer, or has no end
		x, sr.err = binary.ReadUvarint(sr)
	}
	if sr.err != nil {
		return 0
	}
	return x
}

func (sr *snapshotReader) int() int64 {
	u := sr.uint()
	return int64(u>>1) ^ -int64(u&1)
}

// float reads a double that is a number.
func (sr *snapshotReader) float() float64 {
	b := sr.raw(8)
	if sr.err != nil {
		return 0
	}
	f := math.Float64frombits(binary.BigEndian.Uint64([]byte(b)))
	if f != f {
		sr.reject("a score is NaN")
	}
	return f
}

func (sr *snapshotReader) text() string {
	n := sr.uint()
	if n > CommandMax {
		sr.fail("a string is longer than any command")
		return ""
	}
	return sr.raw(int(n))
}

// raw reads n bytes. It allocates for the bytes that arrive, not for a corrupt length.
func (sr *snapshotReader) raw(n int) string {
	if left := sr.left(); n <= len(left) && sr.err == nil {
		sr.at += n
		return string(left[:n])
	}
	var b []byte
	for len(b) < n && sr.err == nil {
		part := sr.left()
		part = part[:min(len(part), n-len(b))]
		b = append(b, part...)
		sr.at += len(part)
	}
	if sr.err != nil {
		return ""
	}
	return string(b)
}

func (sr *snapshotReader) texts() []string {
	var out []string
	for n := sr.uint(); n > 0 && sr.err == nil; n-- {
		out = append(out, sr.text())
	}
	return out
}

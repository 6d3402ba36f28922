package resp

import (
	"bytes"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

// chunks is a connection whose input arrives in pieces of the given size.
type chunks struct {
	net.Conn
	rest []byte
	size int
}

func (c *chunks) Read(b []byte) (int, error) {
	if len(c.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(b, c.rest[:min(c.size, len(c.rest))])
	c.rest = c.rest[n:]
	return n, nil
}

func (c *chunks) SetReadDeadline(time.Time) error { return nil }

// newTestReader returns the reader of a connection that has logged in.
func newTestReader(conn net.Conn) *requestReader {
	totals := new(Totals)
	return &requestReader{
		conn: conn, totals: totals, held: holding{node: &totals.InputHeld, user: &totals.users.join("").input},
		idleTimeout: func() time.Duration { return 0 }, closing: func() bool { return false },
		framer: framer{authenticated: true},
	}
}

// readAll returns the requests in input, and the error behind them.
func readAll(input []byte, size int) (reqs []Request, err error) { return readAllAs(true, input, size) }

func readAllAs(authenticated bool, input []byte, size int) (reqs []Request, err error) {
	r := newTestReader(&chunks{rest: input, size: size})
	r.framer.authenticated = authenticated
	defer r.release()
	for {
		more, err := r.next(nil)
		if err != nil {
			return reqs, err
		}
		reqs = append(reqs, more...)
	}
}

// FuzzRequests reads any bytes: they mean the same whatever pieces they arrive in (promises 8 and 9).
func FuzzRequests(f *testing.F) {
	for _, seed := range []string{
		"PING\r\n", "*1\r\n$4\r\nPING\r\n", "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n",
		"*0\r\n*-1\r\n\r\nPING\r\n", "*abc\r\n", "*1\r\n$-1\r\n", "*1\r\n$99999999\r\nx", "\x16\x03\x01\x00",
		"set 'a\\'b' \"\\x41\"\r\n", "*1048577\r\n$1\r\na\r\n",
	} {
		f.Add([]byte(seed), uint8(3), true)
		f.Add([]byte(seed), uint8(3), false)
	}
	f.Fuzz(func(t *testing.T, input []byte, piece uint8, authenticated bool) {
		input = input[:min(len(input), inlineMax)] // as in Redis, a longer inline command passes only if it arrives at once
		size := int(piece)%64 + 1
		whole, wholeErr := readAllAs(authenticated, input, len(input)+1)
		pieces, piecesErr := readAllAs(authenticated, input, size)
		if len(whole) != len(pieces) || (wholeErr == io.EOF) != (piecesErr == io.EOF) {
			t.Fatalf("whole: %d commands, %v; in pieces of %d: %d commands, %v", len(whole), wholeErr, size, len(pieces), piecesErr)
		}
		for i := range whole {
			if strings.Join(whole[i].Args, "\x00|") != strings.Join(pieces[i].Args, "\x00|") {
				t.Fatalf("command %d is %q whole and %q in pieces", i, whole[i].Args, pieces[i].Args)
			}
		}
	})
}

// TestCommandAfterEmptyRequests checks that the reader doesn't wait for more input while its buffer has a whole command.
func TestCommandAfterEmptyRequests(t *testing.T) {
	for _, authenticated := range []bool{false, true} {
		for _, empty := range []string{"\n", "\r\n", " \r\n", "*0\r\n", "*-1\r\n", strings.Repeat(" ", inlineMax/2) + "\n"} {
			for _, count := range []int{1, 2, 100, requestsMax, 3*requestsMax + 1} {
				input := strings.Repeat(empty, min(count, 4*gatherMax/len(empty))) + "PING\r\n"
				if reqs, err := readAllAs(authenticated, []byte(input), len(input)); len(reqs) != 1 || err != io.EOF {
					t.Errorf("authenticated=%v, after %d of %.8q: %v, %v", authenticated, count, empty, reqs, err)
				}
			}
		}
	}
}

// TestManyArgumentsCostTheirBytes: a request that grows argument by argument must not be
// copied whole for each few of them.
func TestManyArgumentsCostTheirBytes(t *testing.T) {
	for _, arg := range []string{"$1\r\na\r\n", "$5000\r\n" + strings.Repeat("a", 5000) + "\r\n"} {
		const size = 4 << 20
		input := []byte("*1000001\r\n" + strings.Repeat(arg, size/len(arg)))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		readAll(input, 16<<10)
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took > 12*size {
			t.Errorf("%d bytes of arguments of %d bytes allocated %d", size, len(arg), took)
		}
	}
}

// TestArgumentsOutliveTheBuffer: arguments share memory with the read buffer or with a copy of it. Later reads don't
// change them.
//
// Library assumption (promise 8): redcon's ReadNextCommand (resp.go) returns slices of its input.
func TestArgumentsOutliveTheBuffer(t *testing.T) {
	var input []byte
	sizes := []int{10, readBufferKept + 1, 3 * readBufferKept, 10, readBufferKept / 2, 2 * readBufferKept, 10}
	for i, size := range sizes {
		input = append(input, multibulk([]string{"SET", strings.Repeat(string(rune('a'+i)), size)})...)
	}
	for _, piece := range []int{1000, readBufferKept, len(input)} {
		reqs, _ := readAll(bytes.Clone(input), piece)
		if len(reqs) != len(sizes) {
			t.Fatalf("%d commands in pieces of %d", len(reqs), piece)
		}
		for i, size := range sizes {
			if reqs[i].Args[1] != strings.Repeat(string(rune('a'+i)), size) {
				t.Errorf("in pieces of %d the argument of command %d has changed", piece, i)
			}
		}
	}
}

// pieces is a connection whose input arrives in the given pieces.
type pieces struct {
	net.Conn
	rest []string
}

func (c *pieces) Read(b []byte) (int, error) {
	if len(c.rest) == 0 {
		return 0, io.EOF
	}
	n := copy(b, c.rest[0])
	c.rest[0] = c.rest[0][n:]
	if c.rest[0] == "" {
		c.rest = c.rest[1:]
	}
	return n, nil
}

func (c *pieces) SetReadDeadline(time.Time) error { return nil }

// TestHeldInputIsReleased: promise 8. The last byte of an empty request may arrive after a large one, alone in the large buffer. What
// is counted for that buffer must be released, or clients with large commands would be refused in the end.
func TestHeldInputIsReleased(t *testing.T) {
	large := "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1048576\r\n" + strings.Repeat("x", 1<<20) + "\r\n"
	for _, empty := range []string{"\r\n", "*0\r\n", "*-1\r\n"} {
		last := len(empty) - 1
		conn := &pieces{rest: slices.Repeat([]string{large + empty[:last], empty[last:], large}, 10)}
		r := newTestReader(conn)
		for err := error(nil); err == nil; {
			_, err = r.next(nil)
		}
		r.release()
		if held := r.totals.InputHeld.Load(); held != 0 {
			t.Errorf("%q behind large commands: %d bytes are counted for ever", empty, held)
		}
	}
}

// TestPipelineIsReadInFewParts: each part takes a log entry. That must not depend on where in a command a read ends, nor on TLS, whose
// reads return one record each.
func TestPipelineIsReadInFewParts(t *testing.T) {
	for _, length := range []int{1, 30, 72, 73, 74, 75, 76, 77, 200, 456, 900} {
		pipeline := []byte(strings.Repeat(string(multibulk([]string{"LOCK.EXTEND", "job:0000", strings.Repeat("o", length), "30000"})), 1000))
		for _, piece := range []int{len(pipeline), tlsRecordMax} {
			conn := &chunks{size: piece}
			r := newTestReader(conn)
			for range 2 {
				conn.rest = pipeline
				parts := 0
				for n := 0; n < 1000; parts++ {
					reqs, err := r.next(nil)
					if err != nil {
						t.Fatal(err)
					}
					n += len(reqs)
				}
				if parts > 3 {
					t.Errorf("commands of %d bytes, in reads of %d: %d parts", len(pipeline)/1000, piece, parts)
				}
			}
			if r.makeRoom() != nil || len(r.buf) > readBufferKept {
				t.Errorf("the idle connection keeps %d bytes", len(r.buf))
			}
		}
	}
}

// TestPipelineIsGatheredBesideLargeValues: the buffers of other clients don't split a pipeline of renewals into dozens of entries.
func TestPipelineIsGatheredBesideLargeValues(t *testing.T) {
	pipeline := []byte(strings.Repeat(string(multibulk([]string{"LOCK.EXTEND", "job:0000", strings.Repeat("o", 75), "30000"})), 1000))
	r := newTestReader(&chunks{size: len(pipeline), rest: pipeline})
	r.totals.InputHeld.Store(InputHeldMax)
	for n, parts := 0, 1; n < 1000; parts++ {
		reqs, err := r.next(nil)
		n += len(reqs)
		if err != nil || parts > 3 {
			t.Fatalf("%d requests in %d parts: %v", n, parts, err)
		}
	}
}

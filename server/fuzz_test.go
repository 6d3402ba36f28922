package server

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/testenv/resptest"
	"github.com/redfence/redfence/server/internal/resp"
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

// requestsOf returns the requests in input, and the error behind them.
func requestsOf(input []byte) (reqs []resp.Request, err error) {
	conn := resp.NewConn(&chunks{rest: input, size: len(input) + 1}, resp.Config{
		Totals: new(resp.Totals), IdleTimeout: func() time.Duration { return 0 }, Closing: func() bool { return false },
		Warn: func(string, ...any) {},
	})
	conn.SetAuthenticated(true)
	for {
		more, err := conn.ReadRequests(nil)
		if err != nil {
			return reqs, err
		}
		reqs = append(reqs, more...)
	}
}

// repliesTo returns how many replies requests have. It returns false if that isn't known
// before they are executed.
func repliesTo(reqs []resp.Request, err error) (int, bool) {
	n := 0
	for _, r := range reqs {
		if r.Refusal != "" {
			n++
			continue
		}
		if isHTTP(r.Args[0]) {
			return n, true
		}
		spec, _ := fsm.Resolve(r.Args)
		if spec != nil && (strings.HasPrefix(spec.Name, "client|reply") || strings.HasPrefix(spec.Name, "client|kill") ||
			strings.HasSuffix(spec.Name, "subscribe") || spec.Group == "transactions") {
			return 0, false
		}
		n++
		if spec != nil && spec.Name == "quit" {
			return n, true
		}
	}
	var wrong resp.ProtocolError
	if errors.As(err, &wrong) {
		n++
	}
	return n, true
}

// FuzzRESP sends any bytes: they must never end in a panic or a hang, and each command must
// have exactly one reply (promises 8 and 9).
func FuzzRESP(f *testing.F) {
	for _, seed := range []string{
		"PING\r\n", "*1\r\n$4\r\nPING\r\n", "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n",
		"*0\r\n*-1\r\n\r\nPING\r\n", "HELLO 3\r\nGET k\r\nCONFIG GET *\r\nINFO\r\n", "SUBSCRIBE a\r\nPUBLISH a b\r\nRESET\r\n",
		"MULTI\r\nSET k v\r\nSELECT 3\r\nEXEC\r\n", "WATCH k\r\nMULTI\r\nEXEC\r\n", "*abc\r\n", "*1\r\n$-1\r\n", "*1\r\n$99999999\r\nx",
		"EVAL \"return {1,{2,'x'},false}\" 0\r\n", "SCAN 0\r\nSCAN 77\r\n", "CLIENT REPLY SKIP\r\nPING\r\nPING\r\n",
		"COMMAND DOCS\r\nCOMMAND GETKEYS EVAL x 1 k\r\n", "\x16\x03\x01\x00", "POST / HTTP/1.1\r\nHost: x\r\n\r\n", "set 'a\\'b' \"\\x41\"\r\n",
		"*1048577\r\n$1\r\na\r\n", "QUIT\r\nPING\r\n", "CLIENT LIST\r\nCLIENT KILL ID 1\r\n", "CONFIG SET timeout 0\r\nSLOWLOG GET\r\n",
		"\x00\r\nM \x00\x80\r", "PING\r\nPROXY UNKNOWN\r\nPING\r\n",
	} {
		f.Add([]byte(seed), uint8(3))
	}
	f.Fuzz(func(t *testing.T, input []byte, piece uint8) {
		size := int(piece)%64 + 1
		reqs, readErr := requestsOf(input)
		count, known := repliesTo(reqs, readErr)
		answered := converse(t, input, size)
		if known && answered != count {
			t.Fatalf("%d replies to %d commands, %v", answered, count, readErr)
		}
	})
}

// converse sends input to a session and returns the number of its replies. Each of them must
// be complete.
func converse(t *testing.T, input []byte, size int) int {
	fake := newFake(t)
	s, err := New(fake, Config{NodeID: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	fake.server = s
	near, far := net.Pipe()
	answers := make(chan []byte)
	go func() {
		b, _ := io.ReadAll(near)
		answers <- b
	}()
	conn := &inputConn{chunks: chunks{Conn: far, rest: input, size: size}}
	s.acceptClient(conn, endpoint{})
	var said []byte
	select {
	case said = <-answers:
	case <-time.After(20 * time.Second):
		t.Fatal("the connection hangs")
	}
	s.conns.running.Wait()
	n := 0
	for br := bufio.NewReader(bytes.NewReader(said)); ; n++ {
		if _, err := resptest.Read(br); err == io.EOF {
			return n
		} else if err != nil {
			t.Fatalf("half a reply at the end of %q", said)
		}
	}
}

// inputConn reads from its chunks and writes to the pipe.
type inputConn struct{ chunks }

func (s *inputConn) Read(b []byte) (int, error) { return s.chunks.Read(b) }

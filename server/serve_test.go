package server

import (
	"bufio"
	"context"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/testenv/resptest"
)

// testServer serves a fake on a loopback port for one test.
type testServer struct {
	*Server
	fake *fake
	addr string
}

func serveFake(t testing.TB, cfg Config) *testServer {
	t.Helper()
	f := newFake(t)
	cfg.NodeID = "n1"
	if cfg.Version == "" {
		cfg.Version = "test"
	}
	s, err := New(f, cfg)
	if err != nil {
		t.Fatal(err)
	}
	f.server = s
	applyPassword(t, s)
	ts := &testServer{Server: s, fake: f}
	ts.addr = ts.listen(t, fsm.SharedSpace)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if err := s.Shutdown(ctx); err != nil {
			t.Error("shutdown:", err)
		}
	})
	return ts
}

// applyPassword gives the cluster the server's password, as a node does at its start. Tests of an ACL file call SeedUsers themselves.
func applyPassword(t testing.TB, s *Server) {
	t.Helper()
	if s.cfg.Password == "" || s.cfg.ACLFile != "" {
		return
	}
	if err := s.SeedUsers(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// listen serves a keyspace on another port.
func (ts *testServer) listen(t testing.TB, space uint8) string {
	t.Helper()
	return listenWith(t, func(ln net.Listener) error { return ts.serveTest(ln, space) })
}

// listenWith has a new port served, and answers its address.
func listenWith(t testing.TB, serve func(net.Listener) error) string {
	t.Helper()
	ln, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		if err := serve(ln); err != nil {
			t.Error("serve:", err)
		}
	}()
	return ln.Addr().String()
}

// peer is a raw connection: what a test sends and reads is bytes.
type peer struct {
	t  testing.TB
	c  net.Conn
	br *bufio.Reader
}

func dial(t testing.TB, addr string) *peer { return dialAs(t, addr, clientEnd) }

// dialAs leaves it to the test what is spoken.
func dialAs(t testing.TB, addr string, end func(net.Conn) net.Conn) *peer {
	t.Helper()
	network := "tcp"
	if filepath.IsAbs(addr) {
		network = "unix"
	}
	c, err := net.Dial(network, addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(20 * time.Second))
	c = end(c)
	return &peer{t, c, bufio.NewReader(c)}
}

func (p *peer) write(s string) {
	p.t.Helper()
	if _, err := io.WriteString(p.c, s); err != nil {
		p.t.Fatal("write:", err)
	}
}

// bulk returns a command as clients send it.
var bulk = resptest.Command

// read reads one reply, with what is in it, as the bytes that came.
func (p *peer) read() string {
	p.t.Helper()
	r, err := resptest.Read(p.br)
	if err != nil {
		p.t.Fatalf("read: %v after %q", err, r.Raw)
	}
	return r.Raw
}

// do sends an inline command and reads one reply.
func (p *peer) do(line string) string {
	p.t.Helper()
	p.write(line + "\r\n")
	return p.read()
}

// want fails unless a command answers these bytes.
func (p *peer) want(line, reply string) {
	p.t.Helper()
	if got := p.do(line); got != reply {
		p.t.Fatalf("%s: got %q, want %q", line, got, reply)
	}
}

// closed fails unless the server has closed the connection, and returns what it said before.
func (p *peer) closed() string {
	p.t.Helper()
	b, err := io.ReadAll(p.br)
	if err != nil && !strings.Contains(err.Error(), "reset") {
		p.t.Fatal("not closed:", err)
	}
	return string(b)
}

func TestFirstCommands(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	p.want("PING", "+PONG\r\n")
	p.want("SET k v NX PX 30000", "+OK\r\n")
	p.want("SET k w NX PX 30000", "$-1\r\n")
	p.want("GET k", "$1\r\nv\r\n")
}

package client

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/server/replica/storage"
)

// served is a real node in virtual time, for what the fake one can't do: scripts and events.
type served struct {
	t     *testing.T
	conns chan net.Conn
	over  chan struct{}

	mu sync.Mutex
	// lose, if set, says that a command is executed and its reply lost.
	lose func(command string) bool
	// keep, if set, may take a command, which then doesn't arrive. Its connection breaks.
	keep func(command string) bool
	// onHeldBack, if set, is called when keep has taken a command.
	onHeldBack func()
}

// serve starts the node, and waits until it has a cluster. The test must run in a bubble of virtual time.
func serve(t *testing.T) *served {
	s := &served{t: t, conns: make(chan net.Conn), over: make(chan struct{})}
	began := time.Now()
	clock := func() time.Duration { return time.Since(began) }
	var front atomic.Pointer[server.Server]
	r, err := replica.Start(context.Background(), replica.Config{
		NodeID: "n1", RaftListen: "10.0.0.1:7379", Held: storage.NewMemory(), Fatal: func(err error) { t.Error(err) },
		Listen: func(string) (net.Listener, error) {
			return &served{conns: make(chan net.Conn), over: make(chan struct{})}, nil
		},
		OnEvents: func(events []fsm.Event) {
			if f := front.Load(); f != nil {
				f.Events(events)
			}
		},
		Mono: clock, Wall: func() int64 { return time.Now().AddDate(30, 0, 0).UnixMicro() }, // it begins in 2000
	})
	if err != nil {
		t.Fatal(err)
	}
	f, err := server.New(r, server.Config{NodeID: "n1", Elapsed: clock})
	if err != nil {
		t.Fatal(err)
	}
	front.Store(f)
	go f.Serve(s, fsm.SharedSpace)
	t.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = f.Shutdown(ctx) // connections may be open
		_ = r.Close()
		rest(context.Background(), time.Minute) // what is left sees it late
	})
	if err := r.CatchUp(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *served) Accept() (net.Conn, error) {
	select {
	case c := <-s.conns:
		return c, nil
	case <-s.over:
		return nil, net.ErrClosed
	}
}

func (s *served) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-s.over:
	default:
		close(s.over)
	}
	return nil
}

func (s *served) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 7379} }

// client returns a client whose clock is the bubble's.
func (s *served) client() *Client {
	s.t.Helper()
	cl, err := Open(Options{Addresses: []string{"a"}, Dial: func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		select {
		case s.conns <- far:
			return &lossy{Conn: near, s: s}, nil
		case <-s.over:
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: errors.New("connection refused")}
		}
	}})
	if err != nil {
		s.t.Fatal(err)
	}
	began := time.Now()
	cl.now = func() time.Duration { return time.Since(began) }
	return cl
}

// lossy is a client's end of a connection, which breaks when the reply arrives that is to be lost.
type lossy struct {
	net.Conn
	s    *served
	lost atomic.Bool // a subscription writes while it reads
}

func (c *lossy) Write(b []byte) (int, error) {
	c.s.mu.Lock()
	c.lost.Store(c.s.lose != nil && c.s.lose(string(b)))
	kept := c.s.keep != nil && c.s.keep(string(b))
	c.s.mu.Unlock()
	if kept {
		return len(b), c.Close()
	}
	return c.Conn.Write(b)
}

func (c *lossy) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.lost.Load() {
		c.Close()
		return 0, io.EOF
	}
	return n, err
}

// loseOnce has the first reply lost to each command that contains a text.
func (s *served) loseOnce(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	lost := map[string]bool{}
	s.lose = func(command string) bool {
		first := strings.Contains(command, text) && !lost[command]
		lost[command] = true
		return first
	}
}

// holdBack keeps the next command that contains a text from the node, and breaks its connection. deliver sends the command and waits
// for its reply.
func (s *served) holdBack(text string) (deliver func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var kept string
	s.keep = func(command string) bool {
		if kept != "" || !strings.Contains(command, text) {
			return false
		}
		kept = command
		if s.onHeldBack != nil {
			s.onHeldBack()
		}
		return true
	}
	return func() {
		near, far := net.Pipe()
		defer near.Close()
		s.conns <- far
		io.WriteString(near, kept)
		bufio.NewReader(near).ReadString('\n')
	}
}

// count returns a function that tells how often a text has been sent since.
func (s *served) count(text string) func() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	var n atomic.Int64
	s.lose = func(command string) bool {
		n.Add(int64(strings.Count(command, text)))
		return false
	}
	return n.Load
}

package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/internal/resp"
	"github.com/redfence/redfence/tests/bubble"
)

// pipeListener hands out one end of net.Pipe a connection, so that a Server can
// run in a bubble. A failure given to it comes before the next connection.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	fails  atomic.Int64 // accepts that fail for want of memory
	tries  atomic.Int64
}

func newPipeListener() *pipeListener {
	return &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	l.tries.Add(1)
	if l.fails.Add(-1) >= 0 {
		return nil, &net.OpError{Op: "accept", Err: syscall.ENOBUFS}
	}
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	select {
	case <-l.closed:
	default:
		close(l.closed)
	}
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 6379} }

func (l *pipeListener) dial() net.Conn { return clientEnd(l.dialBare()) }

// dialBare returns a connection without TLS, whatever the flag says.
func (l *pipeListener) dialBare() net.Conn {
	near, far := net.Pipe()
	l.conns <- far
	return near
}

// servePipes runs a Server in the test's bubble.
func servePipes(t *testing.T, cfg Config) (*testServer, *pipeListener) {
	t.Helper()
	f := newFake(t)
	return serveBackend(t, f, f, cfg)
}

// serveBackend is servePipes for a backend that wraps the fake f.
func serveBackend(t *testing.T, b Backend, f *fake, cfg Config) (*testServer, *pipeListener) {
	t.Helper()
	cfg.NodeID = "n1"
	if cfg.Elapsed == nil {
		cfg.Elapsed = func() time.Duration { return time.Since(f.start) }
	}
	s, err := New(b, cfg)
	if err != nil {
		t.Fatal(err)
	}
	f.server = s
	applyPassword(t, s)
	ln := newPipeListener()
	go s.serveTest(ln, fsm.SharedSpace)
	return &testServer{Server: s, fake: f}, ln
}

func stop(t *testing.T, ts *testServer) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := ts.Shutdown(ctx); err != nil {
		t.Error("shutdown:", err)
	}
}

// expect reads as many bytes as are expected.
func expect(t *testing.T, c net.Conn, want string) {
	t.Helper()
	b := make([]byte, len(want))
	if n, err := io.ReadFull(c, b); err != nil || string(b) != want {
		t.Fatalf("got %q %v, want %q", b[:n], err, want)
	}
}

// A new time-out applies to connections that are idle already, but not to those whose command
// waits.
func TestIdleTimeoutChanges(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, ln := servePipes(t, Config{})
		connect := func() net.Conn {
			c := ln.dial()
			go io.WriteString(c, "PING\r\n")
			expect(t, c, "+PONG\r\n")
			return c
		}
		set := func(seconds int) {
			op := ln.dial()
			defer op.Close()
			go fmt.Fprintf(op, "CONFIG SET timeout %d\r\n", seconds)
			expect(t, op, "+OK\r\n")
		}
		idle, waiting := connect(), connect()
		go io.WriteString(waiting, "BLPOP l 0\r\n")
		time.Sleep(time.Minute)
		set(2)
		began := time.Now()
		if n, err := idle.Read(make([]byte, 1)); n != 0 || !errors.Is(err, io.EOF) || time.Since(began) != 2*time.Second {
			t.Errorf("idle: %d %v after %v", n, err, time.Since(began))
		}
		lasting := connect()
		time.Sleep(time.Second)
		set(0)
		time.Sleep(time.Hour)
		go io.WriteString(lasting, "RPUSH l x\r\n")
		expect(t, lasting, ":1\r\n")
		expect(t, waiting, "*2\r\n$1\r\nl\r\n$1\r\nx\r\n")
		stop(t, ts)
	})
}

// An idle connection is closed, one that subscribes to channels is not.
func TestIdleTimeout(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, ln := servePipes(t, Config{IdleTimeout: 2 * time.Second})
		idle, listener := ln.dial(), ln.dial()
		go io.WriteString(listener, "SUBSCRIBE c\r\n")
		expect(t, listener, "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n")
		began := time.Now()
		if n, err := idle.Read(make([]byte, 1)); n != 0 || !errors.Is(err, io.EOF) || time.Since(began) != 2*time.Second {
			t.Errorf("idle: %d %v after %v", n, err, time.Since(began))
		}
		time.Sleep(time.Hour)
		go io.WriteString(listener, "PING\r\n")
		expect(t, listener, "*2\r\n$4\r\npong\r\n$0\r\n\r\n")
		stop(t, ts)
	})
}

// When connections can't be accepted the server waits and doesn't end the node, and serves
// again afterwards, Redis and HTTP alike.
func TestAcceptBacksOff(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		f := newFake(t)
		s, err := New(f, Config{NodeID: "n1"})
		if err != nil {
			t.Fatal(err)
		}
		ln := newPipeListener()
		ln.fails.Store(1 << 40)
		go s.serveTest(ln, fsm.SharedSpace)
		time.Sleep(time.Minute)
		if n := ln.tries.Load(); n > 70 || n < 50 {
			t.Errorf("%d accepts in a minute that all failed", n)
		}
		ln.fails.Store(0)
		c := ln.dial()
		go io.WriteString(c, "PING\r\n")
		expect(t, c, "+PONG\r\n")

		web, h := newPipeListener(), s.HTTPServer()
		web.fails.Store(3)
		go h.Serve(s.HTTPListener(web))
		probe := web.dialBare()
		go io.WriteString(probe, "GET /healthz HTTP/1.0\r\n\r\n")
		expect(t, probe, "HTTP/1.0 200 OK\r\n")
		h.Close()
		stop(t, &testServer{Server: s, fake: f})
	})
}

// The rest of a pipeline isn't executed once its client is gone: the replies would take memory
// from others.
func TestClientThatIsGone(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, ln := servePipes(t, Config{})
		ts.fake.single = true
		c := ln.dial()
		const reads = 400
		if _, err := io.WriteString(c, "SET k "+strings.Repeat("x", 20<<10)+"\r\n"+strings.Repeat("GETEX k PERSIST\r\n", reads)); err != nil {
			t.Fatal(err)
		}
		c.Close()
		stop(t, ts)
		if n := len(ts.fake.batches); n > reads/4 {
			t.Errorf("%d of %d commands were executed", n, reads)
		}
	})
}

// Many clients write a whole pipeline before they read its first reply.
func TestPipelineIsWrittenFirst(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, ln := servePipes(t, Config{})
		c := ln.dial()
		const pings = 200_000
		for range pings / 1000 {
			if _, err := io.WriteString(c, strings.Repeat("PING\r\n", 1000)); err != nil {
				t.Fatal(err)
			}
		}
		expect(t, c, strings.Repeat("+PONG\r\n", pings))
		stop(t, ts)
		if n := ts.stats.Traffic.InputHeld.Load(); n != 0 {
			t.Errorf("%d bytes are still counted", n)
		}
	})
}

// A client that never reads can send while there is room for its commands. Then its connection
// is closed, and the room is free again.
func TestClientThatNeverReads(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, ln := servePipes(t, Config{})
		c := ln.dial()
		began := time.Now()
		sent := 0
		for {
			n, err := io.WriteString(c, strings.Repeat("PING\r\n", 1000))
			sent += n
			if err != nil {
				break
			}
		}
		if sent < resp.PipelinesMax/4 || sent > 2*resp.PipelinesMax || time.Since(began) > 2*resp.PressedTimeout {
			t.Errorf("took %d bytes, closed after %v", sent, time.Since(began))
		}
		stop(t, ts)
		if n := ts.stats.Traffic.InputHeld.Load(); n != 0 {
			t.Errorf("%d bytes are still counted", n)
		}
	})
}

// A subscriber that falls too far behind is disconnected; others get everything.
func TestSlowListener(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, ln := servePipes(t, Config{})
		slow, soft := ln.dial(), ln.dial()
		for _, c := range []net.Conn{slow, soft} {
			go io.WriteString(c, "SUBSCRIBE c\r\n")
			expect(t, c, "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n")
		}
		message := func(n int) []fsm.Event {
			return []fsm.Event{{Kind: fsm.Published, Name: "publish", Key: "c", Payload: strings.Repeat("m", n)}}
		}
		// Over the soft limit for a minute.
		ts.Events(message(1))
		synctest.Wait()
		ts.Events(message(resp.UnreadSoftMax + 1))
		for range 50 {
			ts.Events(message(1))
			time.Sleep(time.Second)
		}
		if len(ts.conns.matching(isSubscriber)) != 2 {
			t.Error("closed before the minute was over")
		}
		time.Sleep(11 * time.Second)
		ts.Events(message(1))
		synctest.Wait()
		if n := len(ts.conns.matching(isSubscriber)); n != 0 {
			t.Errorf("%d listeners are left after a minute over the soft limit", n)
		}
		// Over the hard limit at once.
		hard := ln.dial()
		go io.WriteString(hard, "SUBSCRIBE c\r\n")
		expect(t, hard, "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n")
		ts.Events(message(1))
		synctest.Wait()
		ts.Events(message(resp.UnreadMax))
		synctest.Wait()
		if n := len(ts.conns.matching(isSubscriber)); n != 0 {
			t.Errorf("%d listeners are left over the hard limit", n)
		}
		stop(t, ts)
	})
}

func TestMaxClients(t *testing.T) {
	ts := serveFake(t, Config{MaxClients: 2})
	a, b := dial(t, ts.addr), dial(t, ts.addr)
	a.want("PING", "+PONG\r\n")
	b.want("PING", "+PONG\r\n")
	said := "-ERR max number of clients reached\r\n"
	for _, p := range []*peer{dial(t, ts.addr), dial(t, ts.addr), dial(t, ts.addr)} {
		if got := p.closed(); got != said {
			t.Errorf("the third client was told %q", got)
		}
	}
	b.want("QUIT", "+OK\r\n")
	b.closed()
	eventually(t, func() bool { return ts.conns.size() == 1 })
	dial(t, ts.addr).want("PING", "+PONG\r\n")
}

// Connections of all ports and of the unix socket count together.
func TestMaxClientsCountsAllPorts(t *testing.T) {
	ts := serveFake(t, Config{MaxClients: 3})
	path := filepath.Join(t.TempDir(), "s.sock")
	ln, err := Listen("unix:" + path)
	if err != nil {
		t.Fatal(err)
	}
	go ts.Serve(ln, fsm.SharedSpace)
	at := []struct{ network, addr string }{{"tcp", ts.inTheClear(t, 0)}, {"tcp", ts.inTheClear(t, 1)}, {"unix", path}}
	for _, want := range []string{"+PONG\r\n", "-ERR max number of clients reached\r\n"} {
		for _, a := range at {
			c, err := net.Dial(a.network, a.addr)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			c.SetDeadline(time.Now().Add(10 * time.Second))
			io.WriteString(c, "PING\r\n")
			expect(t, c, want)
		}
	}
}

// eventually polls a condition that becomes true soon.
func eventually(t *testing.T, cond func() bool) {
	t.Helper()
	deadline := time.Now().Add(10 * time.Second)
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for !cond() {
		if time.Now().After(deadline) {
			t.Fatal("it did not come true in 10 s")
		}
		<-tick.C
	}
}

// Unfinished commands take memory for what has arrived, not for what was announced, and all
// connections together are bounded.
func TestUnfinishedCommandsAreBounded(t *testing.T) {
	ts := serveFake(t, Config{})
	for range 20 {
		p := dial(t, ts.addr)
		p.write("*2\r\n$4\r\nECHO\r\n$500000000\r\nabc")
	}
	p := dial(t, ts.addr)
	p.write("*2\r\n$4\r\nECHO\r\n$10000000\r\n" + strings.Repeat("x", 1<<20))
	eventually(t, func() bool { return ts.stats.Traffic.InputHeld.Load() >= 15<<16 }) // all but what an idle connection keeps
	if held := ts.stats.Traffic.InputHeld.Load(); held > 4<<20 {
		t.Errorf("%d bytes are held", held)
	}
	p.c.Close()
	eventually(t, func() bool { return ts.stats.Traffic.InputHeld.Load() == 0 })
	ts.stats.Traffic.InputHeld.Store(resp.InputHeldMax)
	q := dial(t, ts.addr)
	_, _ = io.WriteString(q.c, "*2\r\n$4\r\nECHO\r\n$10000000\r\n"+strings.Repeat("x", 3<<20)) // which it may not read to the end
	if got := q.closed(); !strings.Contains(got, "too many unfinished commands") {
		t.Errorf("beyond the bound the client was told %q", got)
	}
	ts.stats.Traffic.InputHeld.Store(0)
}

// A command over the limit is skipped and refused; the connection goes on.
func TestCommandTooLong(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	go func() {
		fmt.Fprintf(p.c, "PING\r\n*2\r\n$4\r\nECHO\r\n$%d\r\n", fsm.CommandMax+1)
		io.Copy(p.c, io.LimitReader(zeros{}, fsm.CommandMax+1))
		io.WriteString(p.c, "\r\nECHO after\r\n")
	}()
	for _, want := range []string{"+PONG\r\n", fmt.Sprintf("-ERR command exceeds the limit of %d bytes\r\n", fsm.CommandMax), "$5\r\nafter\r\n"} {
		if got := p.read(); got != want {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
	if held := ts.stats.Traffic.InputHeld.Load(); held > 1<<20 {
		t.Errorf("%d bytes are held for a command that was refused", held)
	}
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) { return len(b), nil }

// Shutdown replies to the commands that were read and closes; later clients can't connect.
func TestShutdownAnswersWhatIsInFlight(t *testing.T) {
	ts := serveFake(t, Config{})
	entered, release := make(chan struct{}), make(chan struct{})
	ts.fake.before = func([]fsm.Command) {
		close(entered)
		<-release
	}
	p, idle := dial(t, ts.addr), dial(t, ts.addr)
	idle.want("PING", "+PONG\r\n")
	p.write("SET k v\r\n")
	<-entered
	down := make(chan error, 1)
	go func() { down <- ts.Shutdown(context.Background()) }()
	idle.closed()
	close(release)
	if got := p.closed(); got != "+OK\r\n" {
		t.Errorf("in flight was answered with %q", got)
	}
	if err := <-down; err != nil {
		t.Error(err)
	}
	if _, err := net.Dial("tcp", ts.addr); err == nil {
		t.Error("the port still accepts")
	}
}

// A Shutdown whose context has ended gives up commands that hang: their clients get an error
// if the backend notices, and are not waited for if it doesn't.
func TestShutdownDoesNotHang(t *testing.T) {
	ts := serveFake(t, Config{})
	entered, release := make(chan struct{}, 2), make(chan struct{})
	defer close(release)
	ts.fake.before = func(cmds []fsm.Command) {
		entered <- struct{}{}
		if cmds[0].Args[0] == "get" {
			<-ts.ctx.Done()
		} else {
			<-release
		}
	}
	p, q := dial(t, ts.addr), dial(t, ts.addr)
	p.write("SET k v\r\n")
	q.write("GET k\r\n")
	<-entered
	<-entered
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	if err := ts.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Error("shutdown:", err)
	}
	if got := p.closed(); got != "" {
		t.Errorf("a command without an answer was answered %q", got)
	}
	if got := q.closed(); got != "-"+errs.Closed.Str+"\r\n" {
		t.Errorf("a command that was given up was answered %q", got)
	}
}

// Clients come over IPv6 and a unix socket, too; a socket's file that a dead
// process left is replaced, one that is served is not.
func TestListen(t *testing.T) {
	ts := serveFake(t, Config{})
	path := filepath.Join(t.TempDir(), "s.sock")
	stale, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	stale.SetUnlinkOnClose(false)
	stale.Close()
	for _, addr := range []string{"unix:" + path, "[::1]:0"} {
		ln, err := Listen(addr)
		if err != nil {
			t.Fatal(err)
		}
		go ts.Serve(ln, fsm.SharedSpace)
		c, err := net.Dial(ln.Addr().Network(), ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		c.SetDeadline(time.Now().Add(10 * time.Second))
		io.WriteString(c, "PING\r\n")
		expect(t, c, "+PONG\r\n")
	}
	if _, err := Listen("unix:" + path); err == nil {
		t.Error("a socket that is served was taken over")
	}
}

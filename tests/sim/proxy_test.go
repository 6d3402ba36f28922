package sim

import (
	"bufio"
	"bytes"
	"context"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/internal/testenv/resptest"
	"github.com/redfence/redfence/internal/testenv/simnet"
	"github.com/redfence/redfence/server/proxy"
	"github.com/redfence/redfence/tests/bubble"
)

// front is a proxy on a host of its own, which its clients share.
type front struct {
	*proxy.Proxy
	c          *cluster
	host, addr string
	written    atomic.Int64 // writes to nodes
	dialCost   atomic.Int64 // the time that each other dial in progress adds to one, as TLS handshakes do on a busy CPU
	dials      atomic.Int64
	closeCost  atomic.Int64 // the time between the end of a connection's output and of its input, as TLS has one
	losing     atomic.Pointer[string]
	lastLink   atomic.Pointer[nodeConn] // the last that has sent a round
	blocked    sync.Map                 // of blockage, by the address of a node
}

// loseFrom makes the next connection that sends some text lose all its packets, beginning with those.
func (f *front) loseFrom(text string) { f.losing.Store(&text) }

// nodeConn is a connection of a proxy to a node.
type nodeConn struct {
	net.Conn
	f    *front
	lost atomic.Bool
}

func (c *nodeConn) Write(b []byte) (int, error) {
	c.f.written.Add(1)
	if bytes.Contains(b, []byte(relay.Begin)) {
		c.f.lastLink.Store(c)
	}
	if text := c.f.losing.Load(); text != nil && bytes.Contains(b, []byte(*text)) && c.f.losing.CompareAndSwap(text, nil) {
		c.lost.Store(true)
	}
	if c.lost.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c *nodeConn) Read(b []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(b); err != nil || !c.lost.Load() {
			return n, err
		}
	}
}

func (c *nodeConn) Close() error {
	if cost := c.f.closeCost.Load(); cost > 0 {
		_ = c.CloseWrite() // Close fails too
		time.Sleep(time.Duration(cost))
	}
	return c.Conn.Close()
}

func (c *nodeConn) CloseWrite() error { return c.Conn.(halfCloser).CloseWrite() }

type halfCloser interface{ CloseWrite() error }

// startProxy starts a proxy that is given the addresses of some nodes. Seat i is at port 638i.
func (c *cluster) startProxy(host string, given ...*node) *front {
	f := &front{c: c, host: host, addr: host + ":6379"}
	cfg := proxy.Config{Seats: 3, Dial: f.dial, Log: c.timeline.Logger().With("proxy", host), Host: "app " + host, Version: "test", Lookup: lookUpWorker}
	for _, n := range given {
		cfg.Nodes = append(cfg.Nodes, n.addr)
	}
	if c.roundTrip == nearRoundTrip {
		for _, n := range c.nodes {
			c.net.Delay(host, n.host, nearRoundTrip/2)
			c.net.Delay(n.host, host, nearRoundTrip/2)
		}
	}
	f.Proxy = proxy.New(cfg)
	for seat, port := range []string{":6379", ":6381", ":6382", ":6383"} {
		ln, err := c.net.Listen(host + port)
		if err != nil {
			c.t.Fatal(err)
		}
		go f.Serve(ln, seat, nil)
	}
	return f
}

func (f *front) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	if block, ok := f.blocked.Load(addr); ok {
		return block.(blockage)(ctx)
	}
	others := f.dials.Add(1) - 1
	defer f.dials.Add(-1)
	if !sleep.For(time.Duration(others*f.dialCost.Load()), ctx.Done()) {
		return nil, ctx.Err()
	}
	for {
		conn, err := f.c.net.Dial(f.host, addr, 20*time.Millisecond)
		switch timeout, _ := err.(net.Error); {
		case err == nil:
			return &nodeConn{Conn: conn, f: f}, nil
		case timeout == nil || !timeout.Timeout() || ctx.Err() != nil:
			return nil, err
		}
	}
}

// kill ends the proxy without a word.
func (f *front) kill() {
	f.c.net.Crash(f.host)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = f.Shutdown(ctx) // it reports the context
}

// metric returns the sum of a metric of the proxy, and the last value of its label node.
func (f *front) metric(name string) (sum float64, node string) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(f)
	families, err := registry.Gather()
	if err != nil {
		f.c.t.Fatal(err)
	}
	for _, family := range families {
		if family.GetName() != "redfence_proxy_"+name {
			continue
		}
		for _, m := range family.Metric {
			sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			for _, label := range m.Label {
				node = label.GetValue()
			}
		}
	}
	return sum, node
}

func (f *front) moves() int {
	n, _ := f.metric("moves_total")
	return int(n)
}

// node returns the node in use.
func (f *front) node() *node {
	_, id := f.metric("node")
	for _, n := range f.c.nodes {
		if n.id == id {
			return n
		}
	}
	return nil
}

// wire is a client that has no timeout and never retries.
type wire struct {
	net.Conn
	t  *testing.T
	in *bufio.Reader
}

func (c *cluster) dialWire(from, addr string) (*wire, error) {
	conn, err := c.net.Dial(from, addr, time.Second)
	return &wire{conn, c.t, bufio.NewReader(conn)}, err
}

// send writes a pipeline: commands with "; " between them, and spaces between their arguments.
func (w *wire) send(pipeline string) {
	var b strings.Builder
	for command := range strings.SplitSeq(pipeline, "; ") {
		b.WriteString(resptest.Command(strings.Fields(command)...))
	}
	_, _ = w.Write([]byte(b.String())) // the next read fails too
}

// read returns the next reply as text, or "closed".
func (w *wire) read() string {
	_ = w.SetReadDeadline(time.Now().Add(time.Minute)) // the read fails too
	r, err := resptest.Read(w.in)
	if timeout, ok := err.(net.Error); ok && timeout.Timeout() {
		return "no reply"
	} else if err != nil {
		return "closed"
	}
	return spell(r)
}

func spell(r resptest.Reply) string {
	var elems []string
	for _, e := range r.Elems {
		elems = append(elems, spell(e))
	}
	switch {
	case r.Kind == '_' || r.Kind != ':' && strings.HasSuffix(r.Raw, "-1\r\n") && len(r.Raw) == 5:
		return "nil"
	case strings.ContainsRune("*%~>", rune(r.Kind)):
		return "[" + strings.Join(elems, " ") + "]"
	case r.IsError():
		return "-" + r.Text
	}
	return r.Text
}

// expect fails the test unless the next replies begin with those of want, which has "; " between them.
func (w *wire) expect(want string) {
	w.t.Helper()
	for one := range strings.SplitSeq(want, "; ") {
		isNumber := one != "" && strings.Trim(one, "0123456789") == ""
		if got := w.read(); !strings.HasPrefix(got, one) || isNumber && got != one {
			w.t.Fatalf("got %.200q for %q of %q", got, one, want)
		}
	}
}

func (w *wire) do(pipeline, want string) {
	w.t.Helper()
	w.send(pipeline)
	w.expect(want)
}

// scene is a cluster with one proxy that uses the follower first, and prefers it.
type scene struct {
	*cluster
	proxy         *front
	first, second *node // followers, in the proxy's order
	admin         *wire // at the leader
}

func withProxy(t *testing.T, run func(s *scene)) { withProxyAt(t, time.Millisecond, run) }

// withProxyAt is withProxy with a round trip between the nodes.
func withProxyAt(t *testing.T, roundTrip time.Duration, run func(s *scene)) {
	bubble.Parallel(t)
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, rand.New(rand.NewPCG(1, 1)))
		c.roundTrip = roundTrip
		c.start()
		defer c.stop()
		leader := c.leader()
		s := &scene{cluster: c, first: c.nodes[leader.seat%3], second: c.nodes[(leader.seat+1)%3]}
		s.proxy = c.startProxy("10.0.1.1", s.first, s.second, leader)
		defer s.proxy.kill()
		s.admin = s.dial("10.0.2.1", leader.addr)
		w := s.connect()
		w.do("PING", "PONG")
		w.Close()
		run(s)
	})
}

func (s *scene) dial(from, addr string) *wire {
	w, err := s.dialWire(from, addr)
	if err != nil {
		s.t.Fatal(err)
	}
	return w
}

// connect returns a new client of the proxy.
func (s *scene) connect() *wire { return s.dial("10.0.1.100", s.proxy.addr) }

// hold stops one direction between the proxy and its node, and returns that node.
func (s *scene) hold(flow simnet.Flow) *node {
	n := s.proxy.node()
	s.net.Hold(s.proxy.host, n.host, flow)
	return n
}

// loseReplies sends a pipeline that runs on the proxy's node, whose replies never arrive. It returns before the proxy has moved: no other
// node answers it for 0.3 s.
func (s *scene) loseReplies(w *wire, pipeline string) {
	used := s.hold(simnet.Replies)
	for _, n := range s.nodes {
		if n != used {
			s.net.Hold(s.proxy.host, n.host, simnet.Replies)
			time.AfterFunc(300*time.Millisecond, func() { s.net.Hold(s.proxy.host, n.host, 0) })
		}
	}
	w.send(pipeline)
	time.Sleep(100 * time.Millisecond)
}

// move makes the proxy leave its node, and take it for failed.
func (s *scene) move() {
	s.t.Helper()
	n, before := s.hold(simnet.Requests|simnet.Replies), s.proxy.moves()
	s.dial("10.0.1.100", s.proxy.host+":6381").do("TIME", "[")
	time.Sleep(500 * time.Millisecond)
	s.net.Hold(s.proxy.host, n.host, 0)
	if s.proxy.moves() != before+1 {
		s.t.Fatalf("%d moves", s.proxy.moves()-before)
	}
}

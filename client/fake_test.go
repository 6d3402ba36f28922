package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv/resptest"
)

func init() { redis.SetLogger(silence{}) }

// silence drops what the driver says of nodes that a test has killed.
type silence struct{}

func (silence) Printf(context.Context, string, ...any) {}

// cluster stands for one in tests of the client's timing: exclusive locks, one
// state behind all nodes, and faults on demand. Its leases end exactly on time.
type cluster struct {
	t     *testing.T
	nodes map[string]*fakeNode

	mu     sync.Mutex
	tokens int64
	locks  map[string]*fakeLock
	lines  map[string][]*fakeWaiter
	gone   map[[3]string]bool // releases, by name, owner and hold
	counts map[string]int     // commands executed
	// refuse, if set, answers instead of the command; "" lets it pass.
	refuse func(node string, args []string) string
	// swallow, if set, says that the command is executed and its reply lost.
	swallow func(node string, args []string) bool
}

type fakeLock struct {
	owner string
	token int64
	until time.Time
	holds map[string]bool
}

type fakeWaiter struct {
	name, owner, hold, id string
	ttl                   time.Duration
	conn                  *fakeConn
	timer                 *time.Timer
}

type fakeNode struct {
	addr  string
	mu    sync.Mutex
	conns map[net.Conn]bool
	down  bool
	hung  chan struct{} // closed when the node goes on; nil while it runs
}

func newCluster(t *testing.T, addrs ...string) *cluster {
	c := &cluster{
		t: t, nodes: map[string]*fakeNode{}, locks: map[string]*fakeLock{},
		lines: map[string][]*fakeWaiter{}, gone: map[[3]string]bool{}, counts: map[string]int{},
	}
	for _, a := range addrs {
		c.nodes[a] = &fakeNode{addr: a, conns: map[net.Conn]bool{}}
	}
	return c
}

// client is one whose clock is the bubble's.
func (c *cluster) client(addrs ...string) *Client {
	c.t.Helper()
	cl, err := Open(Options{Addresses: addrs, Dial: c.dial})
	if err != nil {
		c.t.Fatal(err)
	}
	began := time.Now()
	cl.now = func() time.Duration { return time.Since(began) }
	return cl
}

func (c *cluster) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	n := c.nodes[addr]
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.down {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: errors.New("connection refused")}
	}
	near, far := net.Pipe()
	n.conns[far] = true
	go c.serve(n, far)
	return near, nil
}

func (n *fakeNode) kill() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.down = true
	for conn := range n.conns {
		conn.Close()
	}
	clear(n.conns)
}

func (n *fakeNode) start() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.down = false
}

func (n *fakeNode) stop() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hung = make(chan struct{})
}

func (n *fakeNode) cont() {
	n.mu.Lock()
	defer n.mu.Unlock()
	close(n.hung)
	n.hung = nil
}

func (n *fakeNode) pass() {
	n.mu.Lock()
	hung := n.hung
	n.mu.Unlock()
	if hung != nil {
		<-hung
	}
}

func (c *cluster) serve(n *fakeNode, conn net.Conn) {
	in := make(chan []string)
	defer func() {
		conn.Close()
		for range in { // the rest of a pipeline
		}
	}()
	go func() {
		defer close(in)
		r := bufio.NewReaderSize(conn, 64<<10) // takes a whole pipeline, as a socket does
		for {
			args, err := readCommand(r)
			if err != nil {
				return
			}
			in <- args
		}
	}()
	fc := &fakeConn{in: in, waits: map[string]*fakeWaiter{}, noticed: make(chan struct{}, 1)}
	defer c.endWaits(fc)
	for args := fc.read(); args != nil; args = fc.read() {
		n.pass()
		reply := ""
		if c.refuse != nil {
			reply = c.refuse(n.addr, args)
		}
		if reply == "" {
			reply = c.run(args, fc)
			if reply == "" {
				return
			}
		}
		n.pass()
		if c.swallow != nil && c.swallow(n.addr, args) {
			return
		}
		if _, err := io.WriteString(conn, reply); err != nil {
			return
		}
	}
}

func readCommand(r *bufio.Reader) (args []string, err error) {
	command, err := resptest.Read(r)
	for _, arg := range command.Elems {
		args = append(args, arg.Text)
	}
	return args, err
}

// run executes a command: "" if the connection is to be closed.
func (c *cluster) run(args []string, fc *fakeConn) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	name := strings.ToUpper(args[0])
	c.counts[name]++
	switch name {
	case "HELLO":
		return "%1\r\n+proto\r\n:3\r\n"
	case "CLIENT", "SELECT":
		return "+OK\r\n"
	case "EXISTS", "TIME":
		return ":0\r\n"
	case "LOCK.ACQUIRE":
		return c.acquire(args, fc)
	case "LOCK.EXTEND":
		if l := c.held(args[1]); l != nil && l.owner == args[2] && l.holds[holdOf(args)] {
			if until := time.Now().Add(millisOf(args[3])); holdOf(args) == "" || until.After(l.until) {
				l.until = until
			}
			return ":1\r\n"
		}
		return ":0\r\n"
	case "LOCK.RELEASE":
		if l := c.held(args[1]); l != nil && l.owner == args[2] && l.holds[holdOf(args)] {
			c.gone[[3]string{args[1], args[2], holdOf(args)}] = true
			delete(l.holds, holdOf(args))
			if len(l.holds) == 0 {
				delete(c.locks, args[1])
				c.next(args[1])
			}
			return ":1\r\n"
		}
		if c.gone[[3]string{args[1], args[2], holdOf(args)}] { // the first reply may have been lost
			return ":1\r\n"
		}
		return ":0\r\n"
	case "LOCK.POLL":
		return c.poll(fc, millisOf(args[1]))
	case "LOCK.LEAVE":
		if c.leave(fc.waits[args[1]]) {
			return ":1\r\n"
		}
		return ":0\r\n"
	case "LOCK.CHECK":
		if l := c.held(args[1]); l != nil && strconv.FormatInt(l.token, 10) == args[2] {
			return ":1\r\n"
		}
		return ":0\r\n"
	}
	return "-ERR unknown command '" + args[0] + "'\r\n"
}

// holdOf is the id of the hold that a command names, "" without one.
func holdOf(args []string) string {
	if i := slices.Index(args, "HOLD"); i > 0 {
		return args[i+1]
	}
	return ""
}

func millisOf(text string) time.Duration {
	n, _ := strconv.Atoi(text)
	return time.Duration(n) * time.Millisecond
}

func (c *cluster) held(name string) *fakeLock {
	l := c.locks[name]
	if l != nil && !time.Now().Before(l.until) {
		delete(c.locks, name)
		return nil
	}
	return l
}

func (c *cluster) grant(name, owner, hold string, ttl time.Duration) string {
	l := c.held(name)
	until := time.Now().Add(ttl)
	switch {
	case l == nil:
		c.tokens++
		l = &fakeLock{owner: owner, token: c.tokens, until: until, holds: map[string]bool{}}
		c.locks[name] = l
	case l.owner == owner && until.After(l.until):
		l.until = until
	case l.owner != owner:
		return ""
	}
	l.holds[hold] = true
	delete(c.gone, [3]string{name, owner, hold})
	time.AfterFunc(time.Until(l.until), func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.next(name)
	})
	return fmt.Sprintf("*2\r\n:%d\r\n:%d\r\n", l.token, ttl.Milliseconds())
}

func (c *cluster) acquire(args []string, fc *fakeConn) string {
	ttl := millisOf(args[3])
	if reply := c.grant(args[1], args[2], holdOf(args), ttl); reply != "" {
		return reply
	}
	if len(args) < 6 || strings.ToUpper(args[4]) != "WAIT" {
		return "_\r\n"
	}
	w := &fakeWaiter{name: args[1], owner: args[2], hold: holdOf(args), ttl: ttl, conn: fc, id: args[len(args)-1]}
	c.lines[w.name] = append(c.lines[w.name], w)
	fc.waits[w.id] = w
	w.timer = time.AfterFunc(millisOf(args[5]), func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.end(w, "TIMEOUT")
	})
	if !slices.Contains(args, "ASYNC") { // blocks for the tests of the driver, which expect no grant
		c.poll(fc, millisOf(args[5]))
		c.leave(w)
		return "_\r\n"
	}
	return "+WAITING\r\n"
}

// fakeConn is the state of a connection. The cluster's mutex guards its waits and notices.
type fakeConn struct {
	in <-chan []string
	// ahead is the command that has ended a poll.
	ahead   []string
	waits   map[string]*fakeWaiter
	notices []string
	noticed chan struct{}
}

// read returns the next command, or nil at the end of the connection.
func (fc *fakeConn) read() []string {
	args := fc.ahead
	if args == nil {
		return <-fc.in
	}
	fc.ahead = nil
	return args
}

// poll returns the notices. Without any it waits for one, for the timeout, or for the next command.
func (c *cluster) poll(fc *fakeConn, timeout time.Duration) string {
	if len(fc.notices) == 0 && timeout > 0 {
		c.mu.Unlock()
		select {
		case <-fc.noticed:
		case <-time.After(timeout):
		case fc.ahead = <-fc.in:
		}
		c.mu.Lock()
	}
	reply := fmt.Sprintf("*%d\r\n%s", 2*len(fc.notices), strings.Join(fc.notices, ""))
	fc.notices = nil
	return reply
}

// leave takes a waiter out of its queue, and reports whether it was there. w may be nil.
func (c *cluster) leave(w *fakeWaiter) bool {
	if w == nil || w.conn.waits[w.id] == nil {
		return false
	}
	w.timer.Stop()
	delete(w.conn.waits, w.id)
	c.lines[w.name] = slices.DeleteFunc(c.lines[w.name], func(other *fakeWaiter) bool { return other == w })
	return true
}

// end ends a wait with a notice.
func (c *cluster) end(w *fakeWaiter, status string) {
	if c.leave(w) {
		w.conn.notices = append(w.conn.notices, "+"+w.id+"\r\n+"+status+"\r\n")
		notify(w.conn.noticed)
	}
}

func (c *cluster) endWaits(fc *fakeConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range fc.waits {
		c.leave(w)
	}
}

// next serves the line of a free name.
func (c *cluster) next(name string) {
	if c.held(name) != nil || len(c.lines[name]) == 0 {
		return
	}
	w := c.lines[name][0]
	c.grant(name, w.owner, w.hold, w.ttl)
	// A real cluster drops the places of a hung node. Here the first place may be one, so the request's later places get the notice too.
	for _, place := range slices.Clone(c.lines[name]) {
		if place.owner == w.owner && place.hold == w.hold {
			c.end(place, "READY")
		}
	}
}

// holder is the owner of a lock, "" without one.
func (c *cluster) holder(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.held(name); l != nil {
		return l.owner
	}
	return ""
}

func (c *cluster) count(command string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.counts[command]
}

// waitingFor returns the length of a queue, once the nodes have handled what has reached them.
func (c *cluster) waitingFor(name string) int {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.lines[name])
}

// take ends a lock behind its holder's back.
func (c *cluster) take(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.locks, name)
	c.next(name)
}

func (c *cluster) until(name string) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if l := c.held(name); l != nil {
		return l.until
	}
	return time.Time{}
}

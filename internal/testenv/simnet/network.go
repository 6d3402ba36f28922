package simnet

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Network is a virtual network of hosts. A connection delivers bytes in order
// after its link's delay; a cut link holds them until it is mended, as TCP does
// while it sends again. All of it lives in one synctest bubble.
type Network struct {
	delay      time.Duration // of a link, until Delay changes it
	unbuffered bool

	mu        sync.Mutex
	listeners map[string]*listener
	links     map[link]*linkState
	conns     map[*conn]bool
	isolated  map[string]bool
	port      int
}

type link struct{ from, to string }

type linkState struct {
	cut     bool
	rejects bool // new connections
	blocked bool // the connections that from has dialed, in both directions
	held    Flow // of the connections that from has dialed
	mtu     int  // a longer write is held, and all behind it; 0 for no limit
	delay   time.Duration
	jitter  func() time.Duration
}

// Flow is a set of the directions of a connection.
type Flow int

// Requests flow from the host that has dialed, and Replies to it.
const (
	Requests Flow = 1 << iota
	Replies
)

// New returns a network in which every link has the same delay.
func New() *Network {
	return &Network{
		delay:     500 * time.Microsecond,
		listeners: map[string]*listener{}, links: map[link]*linkState{}, conns: map[*conn]bool{}, isolated: map[string]bool{},
	}
}

// NewUnbuffered returns a network without latency or buffers: a write waits for its reader, or for its deadline.
func NewUnbuffered() *Network {
	n := New()
	n.delay, n.unbuffered = 0, true
	return n
}

func (n *Network) state(l link) *linkState {
	s := n.links[l]
	if s == nil {
		s = &linkState{delay: n.delay}
		n.links[l] = s
	}
	return s
}

// Cut stops what from sends to to; Mend lets it pass, with what was held.
func (n *Network) Cut(from, to string) { n.set(from, to, func(s *linkState) { s.cut = true }) }

// Mend ends a Cut.
func (n *Network) Mend(from, to string) { n.set(from, to, func(s *linkState) { s.cut = false }) }

// Block sets whether a firewall drops the connections that one host dials to another.
func (n *Network) Block(from, to string, blocked bool) {
	n.set(from, to, func(s *linkState) { s.blocked = blocked })
}

// Hold stops these directions of the connections that one host dials to another, and resumes the others. Dials still succeed.
func (n *Network) Hold(from, to string, held Flow) {
	n.set(from, to, func(s *linkState) { s.held = held })
}

// Isolate breaks all connections of a host. Dials from and to it fail at once until Rejoin.
func (n *Network) Isolate(host string) {
	n.mu.Lock()
	n.isolated[host] = true
	conns := n.all()
	n.mu.Unlock()
	for _, c := range conns {
		if c.local == host || c.remote == host {
			c.reset()
		}
	}
}

// Rejoin ends an Isolate.
func (n *Network) Rejoin(host string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.isolated, host)
}

// SetMTU sets the longest write that passes from one host to another, 0 for no limit.
func (n *Network) SetMTU(from, to string, mtu int) {
	n.set(from, to, func(s *linkState) { s.mtu = mtu })
}

func (n *Network) set(from, to string, change func(*linkState)) {
	n.mu.Lock()
	change(n.state(link{from, to}))
	conns := n.all()
	n.mu.Unlock()
	for _, c := range conns {
		c.in.wake()
	}
}

// Reject sets whether a host is refused by the ports of another one, as by a firewall. Open connections stay.
func (n *Network) Reject(from, to string, rejects bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.state(link{from, to}).rejects = rejects
}

// Delay sets how long bytes take from one host to another.
func (n *Network) Delay(from, to string, d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.state(link{from, to}).delay = d
}

// Jitter sets a function that returns a further delay for each write from one host to another, nil for none.
func (n *Network) Jitter(from, to string, jitter func() time.Duration) {
	n.set(from, to, func(s *linkState) { s.jitter = jitter })
}

func (n *Network) stateOf(l link) linkState {
	n.mu.Lock()
	defer n.mu.Unlock()
	return *n.state(l)
}

func (n *Network) all() []*conn {
	var out []*conn
	for c := range n.conns {
		out = append(out, c)
	}
	return out
}

// Crash breaks all connections of a host and closes its listeners.
func (n *Network) Crash(host string) {
	n.mu.Lock()
	conns := n.all()
	var ls []*listener
	for _, l := range n.listeners {
		if l.host == host {
			ls = append(ls, l)
		}
	}
	n.mu.Unlock()
	for _, l := range ls {
		l.Close()
	}
	for _, c := range conns {
		if c.local == host || c.remote == host {
			c.reset()
		}
	}
}

// Reset breaks the connections between two hosts; new ones come through.
func (n *Network) Reset(a, b string) {
	n.mu.Lock()
	conns := n.all()
	n.mu.Unlock()
	for _, c := range conns {
		if c.local == a && c.remote == b || c.local == b && c.remote == a {
			c.reset()
		}
	}
}

// EndRequests half-closes the connections that one host has dialed to another. Their replies still pass.
func (n *Network) EndRequests(from, to string) {
	n.mu.Lock()
	conns := n.all()
	n.mu.Unlock()
	for _, c := range conns {
		if c.out.link == (link{from, to}) && c.out.flow == Requests {
			c.out.shut(io.EOF, syscall.EPIPE)
		}
	}
}

// Listen opens an address ("host:port" or "host") of a host.
func (n *Network) Listen(addr string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[addr] != nil {
		return nil, errors.New("address in use: " + addr)
	}
	host, _, _ := strings.Cut(addr, ":")
	l := &listener{net: n, addr: addr, host: host, queue: make(chan *conn, 64), done: make(chan struct{})}
	n.listeners[addr] = l
	return l, nil
}

// Dial connects a host to an address, waiting while the link is cut.
func (n *Network) Dial(from, addr string, timeout time.Duration) (net.Conn, error) {
	deadline := time.Now().Add(timeout)
	for {
		n.mu.Lock()
		l := n.listeners[addr]
		refused := l == nil || n.state(link{from, l.host}).rejects
		n.mu.Unlock()
		if refused {
			<-time.After(2 * n.delay)
			return nil, fmt.Errorf("%s: %w", addr, syscall.ECONNREFUSED)
		}
		if there := n.stateOf(link{from, l.host}); !there.cut && !there.blocked && !n.stateOf(link{l.host, from}).cut {
			return n.connect(from, l)
		}
		if !time.Now().Before(deadline) {
			return nil, os.ErrDeadlineExceeded
		}
		<-time.After(min(4*time.Millisecond, time.Until(deadline))) // a throttled host runs for 5 ms at a time
	}
}

func (n *Network) connect(from string, l *listener) (net.Conn, error) {
	<-time.After(n.stateOf(link{from, l.host}).delay)
	n.mu.Lock()
	if n.isolated[from] || n.isolated[l.host] {
		n.mu.Unlock()
		return nil, fmt.Errorf("%s: %w", l.addr, syscall.EHOSTUNREACH)
	}
	n.port++
	there := newStream(n, link{from, l.host}, link{from, l.host}, Requests)
	back := newStream(n, link{l.host, from}, there.link, Replies)
	a := &conn{net: n, local: from, remote: l.host, addr: address(l.addr), port: n.port, in: back, out: there}
	b := &conn{net: n, local: l.host, remote: from, addr: address(fmt.Sprintf("%s:%d", from, n.port)), port: n.port, in: there, out: back}
	n.conns[a], n.conns[b] = true, true
	n.mu.Unlock()
	select {
	case l.queue <- b:
	case <-l.done:
	}
	select {
	case <-l.done:
		a.reset()
		return nil, fmt.Errorf("%s: %w", l.addr, syscall.ECONNRESET)
	default:
		return a, nil
	}
}

type address string

func (a address) Network() string { return "tcp" }
func (a address) String() string  { return string(a) }

type listener struct {
	net   *Network
	addr  string
	host  string
	queue chan *conn
	once  sync.Once
	done  chan struct{}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.queue:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() {
		l.net.mu.Lock()
		if l.net.listeners[l.addr] == l {
			delete(l.net.listeners, l.addr)
		}
		l.net.mu.Unlock()
		close(l.done)
	})
	for {
		select {
		case c := <-l.queue:
			c.reset()
		default:
			return nil
		}
	}
}

func (l *listener) Addr() net.Addr { return address(l.addr) }

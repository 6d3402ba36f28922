// Package relay puts the TCP ports of a simulated machine in front of its servers. A test can close the ports, drop their packets,
// refuse some senders, and see or intercept their traffic. Dropping packets may need root. Only tests may import it.
package relay

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/freeport"
)

// Port is an address that clients connect to, and the address of the server behind it.
type Port struct {
	Outer, Inner string
}

// Machine relays connections to the ports of one machine. It is safe for concurrent use.
type Machine struct {
	ports []Port
	hooks Hooks // may be nil

	mu        sync.Mutex
	listeners []*net.TCPListener
	conns     map[*net.TCPConn]bool // the outer sides
	refused   []string              // IP addresses
	silent    bool
	delay     time.Duration
	received  []chunk
}

// chunk is the result of one read from a client.
type chunk struct {
	at   time.Time
	data []byte
}

// New returns a Machine whose ports are closed.
func New(ports ...Port) *Machine {
	return &Machine{ports: ports, conns: map[*net.TCPConn]bool{}}
}

// Start relays a free loopback address to target until the test ends. hooks may be nil.
func Start(tb testing.TB, target string, hooks Hooks) *Machine {
	tb.Helper()
	m := New(Port{Outer: freeport.Addrs(tb, 1)[0], Inner: target})
	m.hooks = hooks
	if err := m.Open(); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(m.Close)
	return m
}

// Listen calls serve in a new goroutine for each connection to addr, until the listener is closed. Its sockets can take a Filter.
func Listen(addr string, serve func(*net.TCPConn)) (*net.TCPListener, error) {
	// A keep-alive probe would break the silence, and Multipath TCP sockets take no filter.
	config := net.ListenConfig{KeepAlive: -1}
	config.SetMultipathTCP(false)
	l, err := config.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return nil, err
	}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go serve(conn.(*net.TCPConn))
		}
	}()
	return l.(*net.TCPListener), nil
}

// Addr returns the outer address of the first port.
func (m *Machine) Addr() string { return m.ports[0].Outer }

// Ports returns the ports of the machine.
func (m *Machine) Ports() []Port { return m.ports }

// Open listens on all ports.
func (m *Machine) Open() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.silent = false
	for _, p := range m.ports {
		l, err := Listen(p.Outer, func(conn *net.TCPConn) {
			if delay, ok := m.admit(conn); ok {
				time.AfterFunc(delay, func() { m.carry(conn, p.Inner) })
			}
		})
		if err != nil {
			return err
		}
		m.listeners = append(m.listeners, l)
	}
	return nil
}

// Close closes all ports and connections, as the death of the servers does.
func (m *Machine) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.listeners {
		l.Close()
	}
	m.listeners = nil
	for conn := range m.conns {
		if m.silent { // it would linger with its filter, and drop the SYN of a later connection from the same port
			_ = conn.SetLinger(0) // it may be closed already
		}
		conn.Close()
	}
}

// Silence makes the kernel drop every packet for the ports, until Close: a client gets no ACK, no RST and no accept. It returns
// errors.ErrUnsupported on other systems than Linux.
func (m *Machine) Silence() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.silent = true
	var sockets []syscall.Conn
	for _, l := range m.listeners {
		sockets = append(sockets, l)
	}
	for conn := range m.conns {
		sockets = append(sockets, conn)
	}
	for _, s := range sockets {
		if err := DropAll.Attach(s); err != nil && !errors.Is(err, net.ErrClosed) {
			return err
		}
	}
	return nil
}

// Refuse closes the present and future connections that come from an IP address.
func (m *Machine) Refuse(ip string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refused = append(m.refused, ip)
	for conn := range m.conns {
		if sender(conn) == ip {
			conn.Close()
		}
	}
}

// Delay holds back each new connection for d before it is relayed.
func (m *Machine) Delay(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.delay = d
}

// LastReceived returns when a client last sent text in one piece, or the zero time.
func (m *Machine) LastReceived(text string) time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range slices.Backward(m.received) {
		if bytes.Contains(c.data, []byte(text)) {
			return c.at
		}
	}
	return time.Time{}
}

func sender(conn net.Conn) string { return conn.RemoteAddr().(*net.TCPAddr).IP.String() }

// admit registers a new connection, and reports when and whether it is to be relayed.
func (m *Machine) admit(conn *net.TCPConn) (delay time.Duration, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.listeners == nil || slices.Contains(m.refused, sender(conn)) {
		conn.Close()
		return 0, false
	}
	m.conns[conn] = true
	if m.silent {
		_ = DropAll.Attach(conn) // it was established just before Silence, which has reported any error
	}
	return m.delay, !m.silent
}

// release closes a connection. A silent machine sends no FIN, so it keeps the connection until Close.
func (m *Machine) release(conn *net.TCPConn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.silent {
		delete(m.conns, conn)
		conn.Close()
	}
}

func (m *Machine) carry(client *net.TCPConn, inner string) {
	server, err := net.Dial("tcp", inner)
	if err != nil {
		m.release(client)
		return
	}
	defer server.Close()
	var request, reply Hook
	if m.hooks != nil {
		request, reply = m.hooks()
	}
	go func() {
		reply.copy(client, server)
		m.release(client)
	}()
	request.copy(server, io.TeeReader(client, recorder{m}))
}

// recorder keeps what clients send.
type recorder struct{ m *Machine }

func (r recorder) Write(data []byte) (int, error) {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()
	r.m.received = append(r.m.received, chunk{time.Now(), bytes.Clone(data)})
	return len(data), nil
}

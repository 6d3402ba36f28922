package process

import (
	"bytes"
	"encoding/binary"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/relay"
)

// Network carries what the nodes of a cluster say to one another, through a relay in
// front of each, and can cut nodes off from each other. Clients don't go through it.
type Network struct {
	mu         sync.Mutex
	cuts       map[[2]string]bool // unordered pairs, the lesser id first
	conns      map[net.Conn]route // both sides of what is relayed
	relays     map[*Node]net.Listener
	fault      fault
	faultEnded chan struct{}
	jitter     func() time.Duration // see SetJitter

	roundTrip atomic.Int64 // see SetRoundTrip
}

// StartApart is Start for nodes that a Network connects.
func StartApart(tb testing.TB, n int, flags ...string) (*Cluster, *Network) {
	tb.Helper()
	c, nw := NewApart(tb, n, flags...)
	for _, node := range c.Nodes {
		node.Start()
	}
	c.Ready()
	return c, nw
}

// NewApart is StartApart without starting. Cut doesn't work for nodes with TLS, which hides the sender.
func NewApart(tb testing.TB, n int, flags ...string) (*Cluster, *Network) {
	tb.Helper()
	nw := &Network{cuts: map[[2]string]bool{}, conns: map[net.Conn]route{}, relays: map[*Node]net.Listener{}, faultEnded: make(chan struct{})}
	c := plan(tb, n, func(node *Node) string { return nw.relay(tb, node, freeport.Addrs(tb, 1)[0]) }, flags...)
	return c, nw
}

// Nodes returns the nodes that the network connects, in any order.
func (nw *Network) Nodes() []*Node {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	return slices.Collect(maps.Keys(nw.relays))
}

// Reset closes all connections between the nodes, and returns their number.
func (nw *Network) Reset() int {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	for conn := range nw.conns {
		conn.Close()
	}
	return len(nw.conns) / 2
}

func pair(a, b string) [2]string {
	if a > b {
		a, b = b, a
	}
	return [2]string{a, b}
}

// Cut cuts two nodes off from each other: their connections break, and new ones do.
func (nw *Network) Cut(a, b string) {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	nw.cuts[pair(a, b)] = true
	for conn, ends := range nw.conns {
		if pair(ends.from, ends.to) == pair(a, b) {
			conn.Close()
		}
	}
}

// Isolate cuts a node off from others.
func (nw *Network) Isolate(n *Node, others []*Node) {
	for _, other := range others {
		nw.Cut(n.ID, other.ID)
	}
}

// Refuse closes the relay in front of a node and the connections through it, until the returned function is called. The other nodes
// are refused as by the port of a dead process; an open relay accepts their connections and closes them, as a proxy does.
func (nw *Network) Refuse(n *Node) (accept func()) {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	l := nw.relays[n]
	l.Close()
	for conn := range nw.conns {
		if conn.LocalAddr().String() == l.Addr().String() {
			conn.Close()
		}
	}
	return func() { nw.relay(n.tb, n, l.Addr().String()) }
}

// Heal ends all cuts.
func (nw *Network) Heal() {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	clear(nw.cuts)
}

// enter lets a relayed connection between two nodes be, unless they are cut off.
func (nw *Network) enter(ends route, conns ...net.Conn) bool {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	if nw.cuts[pair(ends.from, ends.to)] || nw.fault.reject && nw.fault.affects(ends) {
		return false
	}
	for _, conn := range conns {
		nw.conns[conn] = ends
		_ = nw.fault.apply(conn, ends) // setFault reports a system without filters
	}
	return true
}

func (nw *Network) leave(conns ...net.Conn) {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	for _, conn := range conns {
		delete(nw.conns, conn)
		conn.Close()
	}
}

// relay listens in front of a node and answers the address.
func (nw *Network) relay(tb testing.TB, node *Node, addr string) string {
	tb.Helper()
	l, err := relay.Listen(addr, func(conn *net.TCPConn) { nw.carry(conn, node) })
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { l.Close() })
	nw.mu.Lock()
	defer nw.mu.Unlock()
	nw.relays[node] = l
	return l.Addr().String()
}

func (nw *Network) carry(from net.Conn, node *Node) {
	defer from.Close()
	from.SetReadDeadline(time.Now().Add(5 * time.Second))
	said, sender := greeting(from)
	from.SetReadDeadline(time.Time{})
	ends := route{sender, node.ID}
	if sender == "" || !nw.awaitRoute(from, ends) || !nw.enter(ends) {
		return
	}
	to, err := (&net.Dialer{KeepAlive: -1}).Dial("tcp", node.Raft)
	if err != nil {
		return
	}
	defer nw.leave(from, to)
	if !nw.enter(ends, from, to) {
		return
	}
	if _, err := to.Write(said); err != nil {
		return
	}
	go func() {
		nw.forward(from, to)
		from.Close()
	}()
	nw.forward(to, from)
}

// greeting reads what a node says first, and who it is (see package wire).
func greeting(r io.Reader) (said []byte, node string) {
	head := make([]byte, 8)
	_, err := io.ReadFull(r, head)
	if err == nil && head[0] == 0x16 { // a TLS handshake
		return head, "unknown"
	}
	if err != nil || !bytes.HasPrefix(head, []byte("RFNC")) {
		return nil, ""
	}
	body := make([]byte, binary.BigEndian.Uint16(head[6:]))
	if _, err := io.ReadFull(r, body); err != nil {
		return nil, ""
	}
	rest := body[1+int(body[0]):] // behind the cluster's id
	return append(head, body...), string(rest[1 : 1+int(rest[0])])
}

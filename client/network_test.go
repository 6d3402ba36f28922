package client

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// fault is how an address fails.
type fault string

const (
	refusing fault = "refusing"           // no process listens
	silent   fault = "silent"             // the machine is off
	hung     fault = "hung"               // connections are accepted, and nothing is answered
	cutOff   fault = "no quorum"          // commands get CLUSTERDOWN after 3 s, and their connection is closed
	cutLong  fault = "no quorum for long" // as cutOff, but at once
	cutOld   fault = "no quorum, earlier release"
)

var faults = []fault{refusing, silent, hung, cutOff, cutLong, cutOld}

// network puts several IP addresses, a name server and faults in front of one real node.
type network struct {
	*served
	tls *tls.Config // of the nodes, if set

	mu     sync.Mutex
	ips    []string // of locks.test
	dns    func() error
	faults map[string]fault
	others map[string]*served  // the addresses that lead to another cluster
	conns  map[net.Conn]string // the far ends, with their addresses
}

func ip(i int) string { return fmt.Sprint("192.0.2.", i+1) }

func newNetwork(t *testing.T, nodes int) *network {
	nw := &network{served: serve(t), faults: map[string]fault{}, others: map[string]*served{}, conns: map[net.Conn]string{}}
	for i := range nodes {
		nw.ips = append(nw.ips, ip(i))
	}
	if _, err := nw.direct().Do(t.Context(), "TIME"); err != nil { // waits for the election
		t.Fatal(err)
	}
	return nw
}

// direct returns a client that no fault affects.
func (nw *network) direct() *Client {
	cl := nw.client()
	nw.t.Cleanup(func() { cl.Close() })
	return cl
}

// named returns a client that knows the cluster as locks.test.
func (nw *network) named(config *tls.Config) *Client {
	cl, err := Open(Options{Addresses: []string{"locks.test:6379"}, TLS: config})
	if err != nil {
		nw.t.Fatal(err)
	}
	nw.t.Cleanup(func() { cl.Close() })
	began := time.Now()
	cl.now, cl.lookup, cl.dial = func() time.Duration { return time.Since(began) }, nw.lookup, nw.dial
	return cl
}

func (nw *network) change(f func()) {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	f()
}

func (nw *network) lookup(context.Context, string) (ips []string, err error) {
	var dns func() error
	nw.change(func() { ips, dns = slices.Clone(nw.ips), nw.dns })
	if dns != nil {
		err = dns()
	}
	return ips, err
}

// fail gives the nodes with these numbers a fault; "" repairs them.
func (nw *network) fail(f fault, nodes ...int) {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	for _, i := range nodes {
		nw.faults[ip(i)] = f
		for conn, at := range nw.conns {
			if at == ip(i) && f == refusing {
				conn.Close()
			}
		}
	}
}

func (nw *network) faultOf(host string) (f fault) {
	nw.change(func() { f = nw.faults[host] })
	return f
}

// open returns the number of connections to a node.
func (nw *network) open(node int) (n int) {
	nw.change(func() {
		for _, at := range nw.conns {
			if at == ip(node) {
				n++
			}
		}
	})
	return n
}

func (nw *network) dial(ctx context.Context, _, addr string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(addr)
	switch nw.faultOf(host) {
	case refusing:
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	case silent:
		<-ctx.Done()
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
	}
	near, far := net.Pipe()
	nw.change(func() { nw.conns[far] = host })
	go nw.relay(far, host)
	return near, nil
}

// relay carries the commands of a connection to the node, and its replies back, as far as the address's fault lets them pass.
func (nw *network) relay(raw net.Conn, host string) {
	defer nw.change(func() { delete(nw.conns, raw) })
	defer raw.Close()
	front := raw
	if nw.tls != nil {
		front = tls.Server(raw, nw.tls)
	}
	back, node := net.Pipe()
	defer back.Close()
	to, members := nw.served, 3 // the real node stands for several
	nw.change(func() {
		if other := nw.others[host]; other != nil {
			to, members = other, 1
		}
	})
	select {
	case to.conns <- node:
	case <-to.over:
		return
	}
	go func() {
		defer raw.Close()
		for b := make([]byte, 4096); ; {
			n, err := back.Read(b)
			if err != nil {
				return
			}
			if nw.faultOf(host) == "" || b[0] == '%' || b[0] == '+' { // a node without a quorum completes the handshake
				front.Write(bytes.Replace(b[:n], []byte("members\r\n:1"), fmt.Append(nil, "members\r\n:", members), 1))
			}
		}
	}()
	for r := bufio.NewReaderSize(front, 64<<10); ; { // takes a whole pipeline, as a socket does
		args, err := readCommand(r)
		if err != nil {
			return
		}
		switch f := nw.faultOf(host); {
		case f == silent || f == hung:
		case f == "" || strings.EqualFold(args[0], "HELLO"):
			back.Write([]byte("*" + push(args...)[1:]))
		default:
			if f != cutLong {
				rest(context.Background(), 3*time.Second)
			}
			front.Write([]byte("-CLUSTERDOWN no leader: not executed\r\n"))
			if f != cutOld {
				return
			}
		}
	}
}

// Package freeport gives loopback addresses to the nodes of a test. Packages that are tested at the same time get
// different ones.
package freeport

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"testing"
)

// The system gives these ports to no outgoing connection: a node must find its own free again after a restart.
const (
	lowest = 10_000
	size   = 2_000 // ports of one test process; the first says that the range is taken
	ranges = 10
)

// own is the range of this process. A node that is about to start, or between two starts, holds its ports by
// nothing else.
var own struct {
	sync.Mutex
	taken net.Listener
	first int
	last  int // handed out last
}

// Addrs is Take for a test, which fails if there are not so many.
func Addrs(tb testing.TB, n int) []string {
	tb.Helper()
	addrs, err := Take(n)
	if err != nil {
		tb.Fatal(err)
	}
	return addrs
}

// Take returns n free loopback addresses. An address comes again only after all others of this process.
func Take(n int) ([]string, error) {
	own.Lock()
	defer own.Unlock()
	for r := 0; own.taken == nil; r++ {
		if r == ranges {
			return nil, errors.New("all ranges of ports are in use by other tests")
		}
		own.first = lowest + r*size
		own.last = own.first
		own.taken, _ = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", own.first))
	}
	var addrs []string
	for tries := 0; len(addrs) < n; tries++ {
		own.last++
		if own.last == own.first+size {
			own.last = own.first + 1
		}
		if err := probe(own.last); err == nil {
			addrs = append(addrs, fmt.Sprintf("127.0.0.1:%d", own.last))
		} else if tries > size {
			return nil, err
		}
	}
	return addrs, nil
}

// Cluster returns a PORT for make cluster. Its ports span more than one range, so they lie above all ranges.
func Cluster(tb testing.TB) int {
	tb.Helper()
	const first = lowest + ranges*size
	for port := first; port < first+100; port += 5 {
		// No node listens on PORT+1, so that port marks the others as taken.
		taken, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port+1))
		if err != nil {
			continue
		}
		tb.Cleanup(func() { taken.Close() })
		for _, offset := range []int{0, 2, 3, 4, 1000, 2000} {
			err = errors.Join(err, probe(port+offset), probe(port+offset+100), probe(port+offset+200))
		}
		if err == nil {
			return port
		}
	}
	tb.Fatal("no free ports for make cluster")
	return 0
}

// probe returns an error if a socket listens on the port. It doesn't listen itself: a child process that is about to start
// shares the sockets of this process until its exec, and the port would be in use for as long.
func probe(port int) error {
	syscall.ForkLock.RLock()
	s, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(s)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return err
	}
	defer syscall.Close(s)
	if err := syscall.SetsockoptInt(s, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return err
	}
	return syscall.Bind(s, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}})
}

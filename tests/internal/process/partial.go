package process

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/relay"
)

// Direction selects the connections of a node by the side that opened them, as a stateful firewall does.
type Direction int

// The directions of a connection.
const (
	Inbound Direction = 1 << iota
	Outbound
	Both = Inbound | Outbound
)

// route is the ids of a connection's dialer and acceptor.
type route struct{ from, to string }

// fault is a partial fault of one node's connections. The zero value affects none.
type fault struct {
	node      string
	direction Direction
	filter    relay.Filter
	reject    bool
}

func (f fault) affects(r route) bool {
	return f.direction&Inbound != 0 && r.to == f.node || f.direction&Outbound != 0 && r.from == f.node
}

// apply sets the filter of a socket on a route. The socket may be closed.
func (f fault) apply(socket any, r route) error {
	var filter relay.Filter
	if f.affects(r) {
		filter = f.filter
	}
	if err := filter.Attach(socket.(syscall.Conn)); !errors.Is(err, net.ErrClosed) {
		return err
	}
	return nil
}

// Drop drops packets of a node's present and future connections to its peers, until heal is called. It needs Linux, and may need root.
// Only one Drop or Reject is in effect at a time. The relay learns the dialer from the handshake, so an outbound SYN always passes.
func (nw *Network) Drop(tb testing.TB, n *Node, d Direction, filter relay.Filter) (heal func()) {
	nw.setFault(tb, fault{node: n.ID, direction: d, filter: filter})
	return func() { nw.setFault(tb, fault{}) }
}

// Reject closes a node's present and future outbound connections, until heal is called. Refuse does that for the inbound ones.
func (nw *Network) Reject(tb testing.TB, n *Node) (heal func()) {
	nw.setFault(tb, fault{node: n.ID, direction: Outbound, reject: true})
	return func() { nw.setFault(tb, fault{}) }
}

func (nw *Network) setFault(tb testing.TB, f fault) {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	var err error
	for n, l := range nw.relays {
		err = errors.Join(err, f.apply(l, route{to: n.ID}))
	}
	if errors.Is(err, errors.ErrUnsupported) {
		testenv.Missing(tb, "Linux, to drop packets")
	}
	for conn, r := range nw.conns {
		err = errors.Join(err, f.apply(conn, r))
		if f.reject && f.affects(r) {
			conn.Close()
		}
	}
	if err != nil {
		tb.Fatal(err)
	}
	nw.fault = f
	close(nw.faultEnded)
	nw.faultEnded = make(chan struct{})
}

// awaitRoute blocks while all packets of a route are dropped. It reports whether the dialer still waits on conn.
func (nw *Network) awaitRoute(conn net.Conn, r route) bool {
	nw.mu.Lock()
	f, ended := nw.fault, nw.faultEnded
	nw.mu.Unlock()
	if !f.affects(r) || f.filter != relay.DropAll {
		return true
	}
	<-ended
	conn.SetReadDeadline(time.Now().Add(time.Millisecond))
	defer conn.SetReadDeadline(time.Time{})
	_, err := conn.Read(make([]byte, 1))
	return errors.Is(err, os.ErrDeadlineExceeded)
}

// Throttle lets the process run only for quota in each period, like the CPU limit of a busy container, until heal is called.
func (n *Node) Throttle(quota, period time.Duration) (heal func()) {
	p, stop := n.cmd.Process, make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for p.Signal(syscall.SIGSTOP) == nil {
			<-time.After(period - quota)
			_ = p.Signal(syscall.SIGCONT) // the next signal fails too
			select {
			case <-time.After(quota):
			case <-stop:
				return
			}
		}
	})
	return func() { close(stop); running.Wait() }
}

// DelaySyncs delays each fsync of the process by d, until heal is called. It skips the test if strace can't attach.
func (n *Node) DelaySyncs(tb testing.TB, d time.Duration) (heal func()) {
	tb.Helper()
	cmd := exec.Command("strace", "-f", "-o", os.DevNull, "-p", fmt.Sprint(n.PID()), "-e", "trace=fsync,fdatasync",
		"-e", fmt.Sprint("inject=fsync,fdatasync:delay_enter=", d.Microseconds()))
	cmd.SysProcAttr = testenv.ChildAttr()
	stderr, err := cmd.StderrPipe()
	if err != nil {
		tb.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		tb.Skipf("NOT RUN: needs strace, to delay fsync: %v", err)
	}
	heal = func() { _, _ = cmd.Process.Kill(), cmd.Wait() } // the kernel detaches it
	if line, _ := bufio.NewReader(stderr).ReadString('\n'); !strings.Contains(line, "attached") {
		heal()
		tb.Skipf("NOT RUN: needs the permission to trace a process: %s", line)
	}
	go io.Copy(io.Discard, stderr)
	return heal
}

package main

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// Clients of the leader, directly and through `redfence proxy`. With connectSuffix, each cycle has its own connection.
const (
	directName    = "direct"
	proxyName     = "proxy"
	connectSuffix = "-connect"
)

// proxySeatsName is redsync on the seats of a proxy.
const proxySeatsName = "proxy-seats"

// measureProxy measures what the proxy costs. Short runs take turns, each round in the reverse order of the one before.
func measureProxy(t *testing.T, r *report, size scale) {
	c, proxy := process.Start(t, 3), freeport.Addrs(t, 1)[0]
	leader := c.Leader().Client
	pid := startPeer(t, proxyName, process.Binary(t), "proxy", "--addr", leader, "--listen", proxy)
	client := process.NewClient(proxy)
	process.Until(t, "the proxy serves", func() bool { return client.Ping(t.Context()).Err() == nil })
	client.Close()
	var all []system
	add := func(name, addr string) {
		leads := func() string { return c.Leader().ID }
		all = append(all,
			system{name: name, leader: leads, open: func(workers int) (fleet, error) { return openPlain([]string{addr}, workers), nil }},
			system{name: name + connectSuffix, leader: leads, open: func(int) (fleet, error) { return connectingFleet(addr), nil }})
	}
	add(directName, leader)
	add(proxyName, proxy)
	ofNodes := func() (seconds float64) {
		for _, n := range c.Nodes {
			seconds += processorSeconds(t, n.PID())
		}
		return seconds
	}
	for round := range size.Rounds {
		for _, workers := range workerCounts {
			for _, s := range all {
				runs, nodes, own := len(r.Runs), ofNodes(), processorSeconds(t, pid)
				measureAll(t, r, []system{s}, round, load{workers: workers, length: min(size.Length, proxyLength)})
				if len(r.Runs) == runs {
					continue
				}
				x := &r.Runs[runs]
				perCycle := 1e6 / float64(x.Cycles+2*int64(workers)) // each worker's first and last cycle are outside the run
				if x.Processor = (ofNodes() - nodes) * perCycle; strings.HasPrefix(s.name, proxyName) {
					x.ProxyCPU = (processorSeconds(t, pid) - own) * perCycle
				}
			}
		}
		slices.Reverse(all)
	}
}

// connectingFleet is the address of a server. Each cycle opens a connection and sends no handshake, like a request to a PHP program.
type connectingFleet string

func (f connectingFleet) worker(_ int, name string) locker {
	return &connectingLock{addr: string(f), name: name}
}

func (connectingFleet) close() {}

type connectingLock struct {
	addr, name string
	conn       net.Conn
}

func (l *connectingLock) acquire(context.Context) (err error) {
	if l.conn, err = net.DialTimeout("tcp", l.addr, ioWait); err != nil {
		return err
	}
	if err = l.call("+OK", "SET", l.name, "me", "NX", "PX", fmt.Sprint(lease.Milliseconds())); err != nil {
		l.conn.Close()
	}
	return err
}

func (l *connectingLock) release(context.Context) error {
	defer l.conn.Close()
	return l.call(":1", "EVAL", releaseText, "1", l.name, "me")
}

// call sends a command, and returns an error unless its reply is the line want.
func (l *connectingLock) call(want string, args ...string) error {
	request := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, arg := range args {
		request = fmt.Appendf(request, "$%d\r\n%s\r\n", len(arg), arg)
	}
	_ = l.conn.SetDeadline(time.Now().Add(ioWait)) // if that fails, so does the write
	if _, err := l.conn.Write(request); err != nil {
		return err
	}
	reply, err := bufio.NewReaderSize(l.conn, 64).ReadString('\n')
	if err == nil && reply != want+"\r\n" {
		err = fmt.Errorf("unexpected reply %q", reply)
	}
	return err
}

func (r *report) proxy(b *strings.Builder) {
	fmt.Fprintf(b, "\n## The proxy\n\nThree nodes. Clients use the leader, directly or through `redfence proxy`. With `%s`, each cycle opens a connection, and its acquire includes that. Ratios are taken within a round.\n\n", connectSuffix)
	b.WriteString("| workers | | cycles/s | times direct | p50 of an acquire, ms | CPU time of all nodes, µs a cycle | of the proxy |\n| --- | --- | --- | --- | --- | --- | --- |\n")
	for _, workers := range workerCounts {
		for _, suffix := range []string{"", connectSuffix} {
			for _, name := range []string{directName + suffix, proxyName + suffix} {
				figure := func(format string, of func(*run) float64) string { return r.figure(name, workers, 0, of).show(format) }
				fmt.Fprintf(b, "| %d | `%s` | %s | %s | %s | %s | %s |\n", workers, name, figure("%.0f", (*run).perSecond),
					r.ratio(name, directName+suffix, workers).show("%.2f"), figure("%.2f", func(x *run) float64 { return x.P50 }),
					figure("%.0f", func(x *run) float64 { return x.Processor }), figure("%.0f", func(x *run) float64 { return x.ProxyCPU }))
			}
		}
	}
}

package main

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// The systems of the part proxy, beside mastersName. With connectSuffix each cycle has its own connection, and with followerSuffix the
// proxy uses a follower.
const (
	directName     = "direct"
	proxyName      = "proxy"
	proxySeatsName = "proxy-seats"
	oneMasterName  = "one-master"
	connectSuffix  = "-connect"
	followerSuffix = "-follower"
)

var proxyRows = []string{
	mastersName, proxySeatsName, proxySeatsName + followerSuffix, oneMasterName, directName, proxyName, proxyName + followerSuffix,
	oneMasterName + connectSuffix, directName + connectSuffix, proxyName + connectSuffix,
}

// proxiedSystem is a system with its proxy, or nil.
type proxiedSystem struct {
	servedSystem
	proxy *process.Node
}

// measureProxy compares the proxy with direct clients and with durable Redis. Short runs take turns, each round in the reverse order of the
// one before.
func measureProxy(t *testing.T, r *report, size scale) {
	all := proxiedSystems(process.Start(t, 3))
	if path, err := exec.LookPath(*redisFlag); err != nil {
		r.NotRun[mastersName] = err.Error()
	} else {
		addrs := startRedis(t, path, 3, true)
		all = append(all,
			proxied(mastersName, addrs[0], nil, func(workers int) fleet { return openRedlock(addrs, workers) }),
			proxied(oneMasterName, addrs[0], nil, plainOn(addrs[0])),
			proxied(oneMasterName+connectSuffix, addrs[0], nil, connectingTo(addrs[0])))
	}
	for round := range size.Rounds {
		for _, workers := range workerCounts {
			for _, s := range all {
				s.measure(t, r, round, load{workers: workers, length: min(size.Length, proxyLength)})
			}
		}
		slices.Reverse(all)
	}
}

func proxiedSystems(c *process.Cluster) []proxiedSystem {
	leader := c.Leader()
	addr, atLeader, atFollower := leader.Client, c.StartProxy(leader), c.StartProxy(c.Others(leader)[0])
	all := []proxiedSystem{
		proxied(directName, addr, nil, plainOn(addr)),
		proxied(directName+connectSuffix, addr, nil, connectingTo(addr)),
		proxied(proxyName+connectSuffix, addr, atLeader, connectingTo(atLeader.Client)),
	}
	for suffix, p := range map[string]*process.Node{"": atLeader, followerSuffix: atFollower} {
		all = append(all,
			proxied(proxyName+suffix, addr, p, plainOn(p.Client)),
			proxied(proxySeatsName+suffix, addr, p, func(workers int) fleet { return openRedlock(p.Seats, workers) }))
	}
	for i := range all {
		all[i].leader = func() string { return c.Leader().ID }
	}
	return all
}

// proxied returns a system for which the CPU time of one server counts.
func proxied(name, server string, proxy *process.Node, open func(workers int) fleet) proxiedSystem {
	s := system{name: name, open: func(workers int) (fleet, error) { return open(workers), nil }}
	return proxiedSystem{servedSystem{system: s, servers: []string{server}}, proxy}
}

func plainOn(addr string) func(workers int) fleet {
	return func(workers int) fleet { return openPlain([]string{addr}, workers) }
}

func connectingTo(addr string) func(int) fleet {
	return func(int) fleet { return connectingFleet(addr) }
}

// measure also records the CPU time of the proxy.
func (s *proxiedSystem) measure(t *testing.T, r *report, round int, l load) {
	if s.proxy == nil {
		s.servedSystem.measure(t, r, round, l)
		return
	}
	runs, before := len(r.Runs), processorSeconds(t, s.proxy.PID())
	s.servedSystem.measure(t, r, round, l)
	if len(r.Runs) > runs {
		x := &r.Runs[runs]
		x.ProxyCPU = (processorSeconds(t, s.proxy.PID()) - before) * 1e6 / float64(x.Cycles+2*int64(l.workers))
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
	l.conn, err = net.DialTimeout("tcp", l.addr, ioWait)
	if err != nil {
		return err
	}
	err = l.call("+OK", "SET", l.name, "me", "NX", "PX", fmt.Sprint(lease.Milliseconds()))
	if err != nil {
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
	fmt.Fprintf(b, "\n## The proxy\n\nThree nodes, or Redis with `appendfsync always`. `%s` and `%s` have redsync, and the others one `SET` and "+
		"one script. With `%s`, each cycle opens a connection. Ratios are taken within a round.\n\n", mastersName, proxySeatsName, connectSuffix)
	fmt.Fprintf(b, "| workers | | cycles/s | times `%s` | p50 of an acquire, ms | CPU time of the leader or one master, µs a cycle | of the proxy |\n", mastersName)
	b.WriteString("| --- | --- | --- | --- | --- | --- | --- |\n")
	for _, workers := range workerCounts {
		for _, name := range proxyRows {
			figure := func(format string, of func(*run) float64) string { return r.figure(name, workers, 0, of).show(format) }
			fmt.Fprintf(b, "| %d | `%s` | %s | %s | %s | %s | %s |\n", workers, name, figure("%.0f", (*run).perSecond),
				r.ratio(name, mastersName, workers).show("%.2f"), figure("%.2f", func(x *run) float64 { return x.P50 }),
				figure("%.0f", func(x *run) float64 { return x.Processor }), figure("%.0f", func(x *run) float64 { return x.ProxyCPU }))
		}
	}
}

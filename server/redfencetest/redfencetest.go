// Package redfencetest starts real nodes of Redfence inside a Go test, as net/http/httptest starts servers.
//
// [Start] returns a [Cluster]. Connect to [Cluster.Addr] or [Cluster.Seats], and inject faults with [Cluster.StopLeader] and
// [Cluster.ExpireLease].
//
//	c := redfencetest.Start(t, 3)
//	rdb := redis.NewClient(&redis.Options{Addr: c.Addr()})
//
// The nodes listen on free ports of 127.0.0.1, keep their data in temporary directories, and stop when the test ends. A test that fails
// prints their logs. Tests with a cluster each may run in parallel. Methods fail the test if they can't do their job within a minute, so
// call them from the test's own goroutine.
package redfencetest

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/replica"
)

const (
	anyPort = "127.0.0.1:0"
	// timeout bounds each wait. It is long, since the machines that run tests are often overloaded.
	timeout = time.Minute
)

// Cluster is a running cluster.
type Cluster struct {
	Nodes []*Node // n1, n2, ...

	tb testing.TB
}

// Node is a node of a Cluster. Its addresses stay the same through a restart.
type Node struct {
	ID    string
	Addr  string   // of the shared port. Addresses are host:port, also with TLS
	Seats []string // addresses of the seats, of which there are three by default
	HTTP  string   // address of the web console and /metrics

	cluster *Cluster
	cfg     node.Config
	running *node.Node // nil while it is stopped
}

// Start starts a cluster of a number of nodes, usually 1 or 3, and returns when all of them serve. The functions in configure may change the
// settings of each node, such as its Password.
func Start(tb testing.TB, nodes int, configure ...func(*node.Config)) *Cluster {
	tb.Helper()
	if nodes < 1 {
		tb.Fatalf("redfencetest: %d nodes: want at least 1", nodes)
	}
	c, dir := &Cluster{tb: tb}, tb.TempDir()
	log := openLog(tb, filepath.Join(dir, "log"))
	// Each node must know the raft addresses of all, so these ports are opened first.
	var peers []replica.Peer
	var listeners []net.Listener
	for i := range nodes {
		ln, err := net.Listen("tcp", c.reserve(anyPort))
		c.must(err)
		tb.Cleanup(func() { _ = ln.Close() }) // its node has closed it, unless the start failed
		listeners, peers = append(listeners, ln), append(peers, replica.Peer{ID: fmt.Sprintf("n%d", i+1), Addr: ln.Addr().String()})
	}
	for i, peer := range peers {
		cfg := node.DefaultConfig()
		cfg.NodeID, cfg.DataDir, cfg.Cluster, cfg.RaftListen, cfg.Log = peer.ID, filepath.Join(dir, peer.ID), peers, peer.Addr, log.With("of", peer.ID)
		cfg.Listen, cfg.Seats, cfg.HTTPListen = []string{anyPort}, []string{anyPort, anyPort, anyPort}, []string{anyPort}
		for _, f := range configure {
			f(&cfg)
		}
		for _, addrs := range []*[]string{&cfg.Listen, &cfg.Seats, &cfg.SentinelListen, &cfg.HTTPListen} {
			*addrs = slices.Clone(*addrs) // configure may give one slice to all nodes
			for j, addr := range *addrs {
				(*addrs)[j] = c.reserve(addr)
			}
		}
		n := &Node{ID: cfg.NodeID, cluster: c, cfg: cfg}
		tb.Cleanup(n.Stop)
		n.start(listeners[i])
		c.Nodes = append(c.Nodes, n)
	}
	c.waitReady()
	return c
}

// openLog returns a logger whose lines are printed if the test fails.
func openLog(tb testing.TB, path string) *slog.Logger {
	tb.Helper()
	file, err := os.Create(path)
	if err != nil {
		tb.Fatalf("redfencetest: %v", err)
	}
	tb.Cleanup(func() {
		_ = file.Close()
		if text, err := os.ReadFile(path); err == nil && tb.Failed() {
			tb.Logf("redfencetest: log of the nodes:\n%s", text)
		}
	})
	return slog.New(slog.NewTextHandler(file, nil))
}

// Addr returns the address of the shared port of a node that runs. It prefers a follower, so that the address stays valid after StopLeader.
func (c *Cluster) Addr() string {
	c.tb.Helper()
	running := c.running()
	if len(running) == 0 {
		c.tb.Fatal("redfencetest: all nodes are stopped")
	}
	follower := slices.IndexFunc(running, func(n *Node) bool { return n.running.Replica().Status().Role != replica.RoleLeader })
	return running[max(0, follower)].Addr
}

// Addrs returns the address of the shared port of each node, for a client that fails over.
func (c *Cluster) Addrs() (addrs []string) {
	for _, n := range c.Nodes {
		addrs = append(addrs, n.Addr)
	}
	return addrs
}

// Seats returns the masters for a Redlock library: seat 1 of the first node, seat 2 of the second, and so on. With one node they are all
// on that node.
func (c *Cluster) Seats() (addrs []string) {
	for seat := range c.Nodes[0].Seats {
		addrs = append(addrs, c.Nodes[seat%len(c.Nodes)].Seats[seat])
	}
	return addrs
}

// Leader waits until all nodes that run follow one of them, and returns it.
func (c *Cluster) Leader() (leader *Node) {
	c.tb.Helper()
	if !c.hasQuorum() {
		c.tb.Fatalf("redfencetest: there is no leader without a quorum: %d of %d nodes run", len(c.running()), len(c.Nodes))
	}
	c.until("a leader is elected", func() bool {
		running := c.running()
		id := running[0].running.Replica().Status().Leader
		i := slices.IndexFunc(running, func(n *Node) bool { return n.ID == id })
		if i < 0 || slices.ContainsFunc(running, func(n *Node) bool { return n.running.Replica().Status().Leader != id }) {
			return false
		}
		leader = running[i]
		return true
	})
	return leader
}

// StopLeader stops the leader without a transfer of leadership, and returns it. If a quorum is left, it waits until that serves under a new leader.
func (c *Cluster) StopLeader() *Node {
	c.tb.Helper()
	leader := c.Leader()
	leader.Stop()
	c.waitReady()
	return leader
}

// Stop stops the node without a transfer of leadership, so that the other nodes hold an election as after a crash. It does nothing if the
// node is stopped.
func (n *Node) Stop() {
	n.cluster.tb.Helper()
	if n.running == nil {
		return
	}
	if err := n.running.Close(); err != nil {
		n.cluster.tb.Errorf("redfencetest: %s has failed: %v", n.ID, err)
	}
	n.running = nil
}

// Restart starts the node again with its data, after a Stop if it runs. If a quorum runs then, it waits until that serves. On Linux,
// a stopped node keeps the ports that it got for 127.0.0.1:0, the default. Otherwise the restart fails if another socket has taken one.
func (n *Node) Restart() {
	n.cluster.tb.Helper()
	n.Stop()
	n.start(nil)
	n.cluster.waitReady()
}

// start starts the node, with raft as its raft port if that is not nil, and keeps the ports that it gets for a restart.
func (n *Node) start(raft net.Listener) {
	n.cluster.tb.Helper()
	cfg := n.cfg
	cfg.ConfigureReplica = func(r *replica.Config) {
		if raft != nil {
			r.Listen = func(string) (net.Listener, error) { return raft, nil }
		}
		if n.cfg.ConfigureReplica != nil {
			n.cfg.ConfigureReplica(r)
		}
	}
	running, err := node.Start(context.Background(), cfg)
	n.cluster.must(err)
	a := running.Addrs()
	n.running, n.Addr, n.Seats, n.HTTP = running, address.Plain(a.Shared[0]), nil, address.Plain(cmp.Or(a.HTTP...))
	if len(cfg.Listen) == 0 {
		n.Addr = "unix:" + cfg.UnixSocket
	}
	for _, seat := range a.Seats {
		n.Seats = append(n.Seats, address.Plain(seat))
	}
	n.cfg.Listen, n.cfg.Seats, n.cfg.SentinelListen, n.cfg.HTTPListen = a.Shared[:len(cfg.Listen)], a.Seats, a.Sentinel, a.HTTP
}

// running returns the nodes that the test has not stopped. It fails the test if one of them has failed.
func (c *Cluster) running() (nodes []*Node) {
	c.tb.Helper()
	for _, n := range c.Nodes {
		if n.running != nil {
			c.must(n.running.Err())
			nodes = append(nodes, n)
		}
	}
	return nodes
}

func (c *Cluster) hasQuorum() bool { return len(c.running()) > len(c.Nodes)/2 }

// waitReady waits until the nodes that run serve, if they are a quorum.
func (c *Cluster) waitReady() {
	c.tb.Helper()
	if !c.hasQuorum() {
		return
	}
	c.Leader()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	for _, n := range c.running() {
		c.must(n.running.WaitReady(ctx))
	}
}

// until polls a condition.
func (c *Cluster) until(what string, done func() bool) {
	c.tb.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(timeout); !done(); <-tick.C {
		if time.Now().After(deadline) {
			c.tb.Fatalf("redfencetest: timeout after %v while waiting until %s", timeout, what)
		}
	}
}

func (c *Cluster) must(err error) {
	c.tb.Helper()
	if err != nil {
		c.tb.Fatalf("redfencetest: %v", err)
	}
}

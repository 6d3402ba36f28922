package replica

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

// cluster has nodes in one process, on the test's network.
type cluster struct {
	t     *testing.T
	cfgs  []Config
	nodes []*Node // nil while stopped
}

// newCluster starts size nodes named n1, n2, ... and waits until all are ready.
func newCluster(t *testing.T, size int, change ...func(*Config)) *cluster {
	t.Helper()
	c := planCluster(t, size, change...)
	for i := range c.nodes {
		c.start(i)
	}
	c.ready()
	return c
}

func planCluster(t *testing.T, size int, change ...func(*Config)) *cluster {
	t.Helper()
	c := &cluster{t: t, nodes: make([]*Node, size)}
	var line []Peer
	for i := range size {
		cfg := testConfig(t, fmt.Sprintf("n%d", i+1), t.TempDir())
		c.cfgs, line = append(c.cfgs, cfg), append(line, Peer{ID: cfg.NodeID, Addr: cfg.RaftListen})
	}
	for i := range c.cfgs {
		cfg := &c.cfgs[i]
		cfg.Cluster = line
		cfg.Heartbeat = 200 * time.Millisecond
		for _, f := range change {
			f(cfg)
		}
	}
	return c
}

// outlastStalls is for tests in real time: a stalled machine causes no election, and fails no command.
func outlastStalls(cfg *Config) {
	cfg.Heartbeat, cfg.NoLeaderWait, cfg.AnswerWait = 1500*time.Millisecond, time.Minute, time.Minute
}

func (c *cluster) start(i int) *Node {
	c.t.Helper()
	c.nodes[i] = start(c.t, c.cfgs[i])
	return c.nodes[i]
}

func (c *cluster) stop(i int) {
	c.t.Helper()
	if err := c.nodes[i].Close(); err != nil {
		c.t.Fatalf("close %s: %v", c.cfgs[i].NodeID, err)
	}
	c.nodes[i] = nil
}

// ready waits until all running nodes are ready.
func (c *cluster) ready() {
	c.t.Helper()
	for _, n := range c.nodes {
		if n != nil {
			ready(c.t, n)
		}
	}
}

// leader waits for a serving leader and returns its index.
func (c *cluster) leader() int {
	c.t.Helper()
	found := -1
	eventually(c.t, 10*time.Second, "a leader", func() bool {
		for i, n := range c.nodes {
			if n != nil && n.leader.Term() != nil {
				found = i
				return true
			}
		}
		return false
	})
	return found
}

// another returns the index of a running node that is none of these.
func (c *cluster) another(not ...int) int {
	c.t.Helper()
next:
	for i, n := range c.nodes {
		if n == nil {
			continue
		}
		for _, x := range not {
			if x == i {
				continue next
			}
		}
		return i
	}
	c.t.Fatal("no other node runs")
	return -1
}

func TestEveryNodeServes(t *testing.T) { inVirtualTime(t, testEveryNodeServes) }

func testEveryNodeServes(t *testing.T) {
	c := newCluster(t, 3)
	for i, n := range c.nodes {
		key := fmt.Sprint("k", i)
		wantReply(t, do(t, n, "set", key, "v", "nx", "px", "60000"), reply.OK)
		for _, other := range c.nodes {
			wantReply(t, do(t, other, "get", key), reply.String("v"))
			wantReply(t, do(t, other, "set", key, "w", "nx"), reply.Null)
		}
	}
	c.awaitEqualStates()
}

// awaitEqualStates waits until three nodes have the same hash at the same index.
func (c *cluster) awaitEqualStates() {
	c.t.Helper()
	eventually(c.t, 5*time.Second, "equal state machines", func() bool {
		i1, h1 := c.nodes[0].StateHash()
		i2, h2 := c.nodes[1].StateHash()
		i3, h3 := c.nodes[2].StateHash()
		return i1 == i2 && i2 == i3 && h1 == h2 && h2 == h3
	})
}

func TestClusterWithoutItsLeader(t *testing.T) { inVirtualTime(t, testClusterWithoutItsLeader) }

func testClusterWithoutItsLeader(t *testing.T) {
	c := newCluster(t, 3)
	first := c.leader()
	do(t, c.nodes[first], "set", "k", "v", "px", "60000")
	c.stop(first)
	other := c.nodes[c.another(first)]
	wantReply(t, do(t, other, "get", "k"), reply.String("v"))
	wantReply(t, do(t, other, "incr", "c"), reply.Integer(1))
	c.start(first)
	c.ready()
	wantReply(t, do(t, c.nodes[first], "incr", "c"), reply.Integer(2))
}

func TestErrNoLeaderInTime(t *testing.T) { inVirtualTime(t, testErrNoLeaderInTime) }

func testErrNoLeaderInTime(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.NoLeaderWait = 700 * time.Millisecond })
	l := c.leader()
	for i := range c.nodes {
		if i != l {
			c.stop(i)
		}
	}
	eventually(t, 5*time.Second, "not ready", func() bool { return c.nodes[l].Ready() != nil })
	for _, name := range []string{"get", "incr"} {
		began := time.Now()
		_, err := c.nodes[l].Do(t.Context(), fsm.Client{}, []fsm.Command{command(name, "k")})
		if err != ErrNoLeader {
			t.Fatalf("%s: got %v, want %v", name, err, ErrNoLeader)
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Fatalf("%s: it took %v", name, took)
		}
	}
	began := time.Now()
	if err := c.nodes[l].CatchUp(t.Context()); err != ErrNoLeader || time.Since(began) > 2*time.Second {
		t.Fatalf("CatchUp, which precedes a subscription: got %v after %v, want %v", err, time.Since(began), ErrNoLeader)
	}
}

func (c *cluster) wipe(i int) {
	c.t.Helper()
	if err := os.RemoveAll(c.cfgs[i].Dir); err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) join(id string, change ...func(*Config)) {
	c.t.Helper()
	cfg := testConfig(c.t, id, c.t.TempDir())
	cfg.Join = c.cfgs[0].RaftListen
	cfg.Heartbeat = 200 * time.Millisecond
	for _, f := range change {
		f(&cfg)
	}
	c.cfgs = append(c.cfgs, cfg)
	c.nodes = append(c.nodes, nil)
	ready(c.t, c.start(len(c.nodes)-1))
}

// kill stops a node without notice: its connections break first.
func (c *cluster) kill(i int) {
	c.t.Helper()
	c.nodes[i].port.Shutdown()
	c.stop(i)
}

// wantHalted waits until a node is halted, and checks that Ready and commands return the reason.
func wantHalted(t *testing.T, n *Node, reason string) {
	t.Helper()
	eventually(t, 10*time.Second, "the node is halted", func() bool { return n.Status().Role == RoleHalted })
	if err := n.Ready(); err == nil || !strings.Contains(err.Error(), reason) {
		t.Errorf("Ready returned %v, want %q", err, reason)
	}
	for _, words := range []string{"set lock bob nx", "get lock"} {
		_, err := n.Do(t.Context(), client("x"), cmds(strings.Fields(words)...))
		if halted := (*HaltedError)(nil); !errors.As(err, &halted) || !strings.Contains(err.Error(), reason) {
			t.Errorf("%s: %v, want %q", words, err, reason)
		}
	}
}

// voter returns whether a member has a vote, and whether n knows the member.
func voter(n *Node, id string) (votes, known bool) {
	for _, m := range n.Status().Members {
		if m.Node == id {
			return m.Voter, true
		}
	}
	return false, false
}

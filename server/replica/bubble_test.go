package replica

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv/simnet"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/bubble"
)

// networks has the *simnet.Network of each *testing.T that runs in virtual time.
var networks sync.Map

// inVirtualTime runs a test in virtual time, where a stalled machine causes no timeouts. Its nodes have real disks. Their network has
// latency, so that time passes under load, and a fault meets commands in flight.
//
// Virtual time stands still while a goroutine waits for a mutex. So a test that blocks the state machine runs in real time.
func inVirtualTime(t *testing.T, test func(*testing.T)) {
	bubble.Parallel(t)
	bubble.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.UnixMicro(testWall()))) // Recover and Restore refuse the year 2000
		networks.Store(t, simnet.New())
		t.Cleanup(func() {
			time.Sleep(time.Minute) // for goroutines of the closed nodes that wait for a timer
			networks.Delete(t)
		})
		test(t)
	})
}

// runInVirtualTime is inVirtualTime for a subtest.
func runInVirtualTime(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { inVirtualTime(t, test) })
}

// localhost is the host of all nodes, except for those of onOwnHost.
const localhost = "127.0.0.1"

// networkOf returns the virtual network of a test, or nil in real time.
func networkOf(t *testing.T) *simnet.Network {
	stored, _ := networks.Load(t)
	network, _ := stored.(*simnet.Network)
	return network
}

// dial connects on the test's network, which is the loopback in real time.
func dial(ctx context.Context, t *testing.T, addr string) (net.Conn, error) {
	if network := networkOf(t); network != nil {
		return network.Dial(localhost, addr, 0)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// listen listens on the test's network.
func listen(t *testing.T, addr string) (net.Listener, error) {
	if network := networkOf(t); network != nil {
		return network.Listen(addr)
	}
	return net.Listen("tcp", addr)
}

// onOwnHost puts each node of a cluster on a host of its own, for faults of the test's network. Its id is its host and its address.
//
// A failed dial has no errno, as if the host were gone. ECONNREFUSED would start an early election, which hides a missing handover.
func onOwnHost(t *testing.T) func(*Config) {
	return func(cfg *Config) {
		network, host := networkOf(t), cfg.NodeID
		for i, p := range cfg.Cluster {
			cfg.Cluster[i].Addr = p.ID
		}
		cfg.RaftListen = host
		cfg.Dial = func(_ context.Context, addr string) (net.Conn, error) {
			conn, err := network.Dial(host, addr, 0)
			if err != nil {
				return nil, errors.New(err.Error())
			}
			return conn, nil
		}
	}
}

// hold applies simnet's Hold to all connections that these nodes dial.
func (c *cluster) hold(held simnet.Flow, from ...*Node) {
	for _, n := range from {
		for _, to := range c.cfgs {
			networkOf(c.t).Hold(n.cfg.NodeID, to.NodeID, held)
		}
	}
}

// inBubble runs f with a cluster in virtual time, with disks in memory and a network without latency.
func inBubble(t *testing.T, size int, change func(*Config), f func(t *testing.T, nodes []*Node)) {
	bubble.Test(t, func(t *testing.T) {
		networks.Store(t, simnet.NewUnbuffered())
		t.Cleanup(func() { networks.Delete(t) })
		var line []Peer
		for _, id := range []string{"n1", "n2", "n3", "n4", "n5"}[:size] {
			line = append(line, Peer{id, id})
		}
		var nodes []*Node
		for _, p := range line {
			cfg := testConfig(t, p.ID, "")
			cfg.Held, cfg.Cluster = storage.NewMemory(), line
			cfg.Heartbeat = 200 * time.Millisecond
			onOwnHost(t)(&cfg)
			if change != nil {
				change(&cfg)
			}
			n, err := Start(context.Background(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			nodes = append(nodes, n)
		}
		for _, n := range nodes {
			ready(t, n)
		}
		f(t, nodes)
		for _, n := range nodes {
			if err := n.Close(); err != nil {
				t.Error(err)
			}
		}
	})
}

// roles returns the serving leader and the other nodes.
func roles(t *testing.T, nodes []*Node) (leader *Node, others []*Node) {
	t.Helper()
	eventually(t, 5*time.Second, "a node leads", func() bool {
		leader, others = nil, nil
		for _, n := range nodes {
			if n.leader.Term() != nil {
				leader = n
			} else {
				others = append(others, n)
			}
		}
		return leader != nil
	})
	return leader, others
}

func leaderOf(nodes []*Node) *Node {
	for _, n := range nodes {
		if n.leader.Term() != nil {
			return n
		}
	}
	return nil
}

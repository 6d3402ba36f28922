package replica

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/freeport"
)

// newSeparateNodes returns nodes with fixed addresses that were started without a --cluster line. Those in joins have joined
// n1.
func newSeparateNodes(t *testing.T, size int, joins ...int) *cluster {
	t.Helper()
	c := planCluster(t, size)
	for i := range c.cfgs {
		c.cfgs[i].RaftListen, c.cfgs[i].Cluster = freeport.Addrs(t, 1)[0], nil
	}
	for _, i := range joins {
		c.cfgs[i].Join = c.cfgs[0].RaftListen
	}
	for i := range c.nodes {
		ready(t, c.start(i))
	}
	return c
}

// waitForID waits until a node's state machine has the id of its cluster.
func (c *cluster) waitForID(i int) {
	c.t.Helper()
	eventually(c.t, 10*time.Second, "the node has the cluster's id", func() bool {
		has := false
		c.nodes[i].state.View(func(s *fsm.State) { has = s.Cluster().Cluster != "" })
		return has
	})
}

// setClusterLine gives every node the same --cluster line.
func (c *cluster) setClusterLine() {
	var line []Peer
	for _, cfg := range c.cfgs {
		line = append(line, Peer{cfg.NodeID, cfg.RaftListen})
	}
	for i := range c.cfgs {
		c.cfgs[i].Cluster, c.cfgs[i].Join = line, ""
	}
}

// TestNodeThatNeverJoined checks that a node that was started without --join halts once all nodes have the same --cluster
// line. The cluster with more members serves, whichever node starts first (promise 1).
func TestNodeThatNeverJoined(t *testing.T) {
	bubble.Parallel(t)
	for _, order := range [][]int{{0, 1, 2}, {1, 2, 0}} {
		runInVirtualTime(t, fmt.Sprint(order), func(t *testing.T) {
			c := newSeparateNodes(t, 3, 2)
			do(t, c.nodes[0], "set", "lock", "alice", "nx")
			for i := range c.nodes {
				c.stop(i)
			}
			c.setClusterLine()
			for _, i := range order {
				c.start(i)
			}
			wantHalted(t, c.nodes[1], "makes this node a cluster of its own")
			ready(t, c.nodes[0])
			ready(t, c.nodes[2])
			wantReply(t, do(t, c.nodes[2], "get", "lock"), reply.String("alice"))
			for i := range c.nodes { // the node is still halted if it starts alone
				c.stop(i)
			}
			c.start(1)
			wantHalted(t, c.nodes[1], "has not reported a change")
			c.start(0)
			c.start(2)
			ready(t, c.nodes[0])
			c.stop(1)
			c.wipe(1)
			ready(t, c.start(1))
			wantReply(t, do(t, c.nodes[1], "get", "lock"), reply.String("alice"))
		})
	}
}

// TestKeepingTheHaltedNode follows the steps by which a halted node's error and docs/recovery.md keep that node's data.
func TestKeepingTheHaltedNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newSeparateNodes(t, 3, 2)
		do(t, c.nodes[1], "set", "lock", "bob", "nx")
		c.stop(1)
		c.setClusterLine()
		wantHalted(t, c.start(1), "and then restart this node")
		for i := range c.nodes {
			c.stop(i)
		}
		c.wipe(0)
		c.wipe(2)
		for _, i := range []int{0, 2, 1} {
			c.start(i)
			time.Sleep(time.Minute) // the operator moves to the next machine
		}
		for _, n := range c.nodes {
			ready(t, n)
			wantReply(t, do(t, n, "get", "lock"), reply.String("bob"))
		}
	})
}

// TestTwoClustersOfOne checks that of two clusters of one node each, which start while the network is cut, only the older one
// serves when it is whole again (promise 1).
func TestTwoClustersOfOne(t *testing.T) { inVirtualTime(t, testTwoClustersOfOne) }

func testTwoClustersOfOne(t *testing.T) {
	for _, change := range []func(*cluster){
		func(*cluster) {},
		func(c *cluster) { // both nodes were recovered from one cluster
			for i := range c.nodes {
				time.Sleep(time.Second) // the first is older
				if _, err := Recover(Config{Dir: c.cfgs[i].Dir}, 0, false); err != nil {
					t.Fatal(err)
				}
			}
		},
	} {
		c := newSeparateNodes(t, 2)
		for i := range c.nodes {
			c.stop(i)
		}
		change(c)
		c.setClusterLine()
		var cut atomic.Bool
		for i := range c.cfgs {
			c.cfgs[i].Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				if cut.Load() {
					return nil, errors.New("the network is cut")
				}
				return dial(ctx, t, addr)
			}
		}
		cut.Store(true)
		ready(t, c.start(0))
		ready(t, c.start(1))
		cut.Store(false)
		wantHalted(t, c.nodes[1], "makes this node a cluster of its own")
		ready(t, c.nodes[0])
	}
}

// TestRecoveryByMistake checks that a node halts if it was recovered though the others serve, also if its settings name no
// other node. The others go on (promise 1).
func TestRecoveryByMistake(t *testing.T) { inVirtualTime(t, testRecoveryByMistake) }

func testRecoveryByMistake(t *testing.T) {
	for _, named := range []bool{true, false} {
		c := newCluster(t, 3)
		i := c.another(c.leader())
		c.waitForID(i)
		c.stop(i)
		others := []int{c.another(i)}
		others = append(others, c.another(others[0]))
		do(t, c.nodes[others[0]], "set", "lock", "alice", "nx", "px", "600000")
		if _, err := Recover(Config{Dir: c.cfgs[i].Dir}, 0, false); err != nil {
			t.Fatal(err)
		}
		line := c.cfgs[i].Cluster
		if !named {
			c.cfgs[i].Cluster = nil
		}
		c.start(i)
		wantHalted(t, c.nodes[i], "which still serves")
		for _, j := range others {
			ready(t, c.nodes[j])
		}
		// The others restart one by one while it runs, and it joins them with an empty disk.
		for _, j := range others {
			c.stop(j)
			ready(t, c.start(j))
		}
		c.stop(i)
		c.wipe(i)
		c.cfgs[i].Cluster = line
		ready(t, c.start(i))
		wantReply(t, do(t, c.nodes[i], "get", "lock"), reply.String("alice"))
	}
}

// TestRecoveryByMistakeDuringAnElection checks the same if the others have no leader for a moment, or one of them restarts,
// while the recovered node starts (promise 1).
func TestRecoveryByMistakeDuringAnElection(t *testing.T) {
	inVirtualTime(t, testRecoveryByMistakeDuringAnElection)
}

func testRecoveryByMistakeDuringAnElection(t *testing.T) {
	for _, named := range []bool{true, false} {
		c := newCluster(t, 3)
		leader := c.leader()
		i := c.another(leader)
		c.waitForID(i)
		c.stop(i)
		do(t, c.nodes[leader], "set", "lock", "alice", "nx", "px", "600000")
		if _, err := Recover(Config{Dir: c.cfgs[i].Dir}, 0, false); err != nil {
			t.Fatal(err)
		}
		if !named {
			c.cfgs[i].Cluster = nil
		}
		c.stop(leader)
		c.start(i)
		c.start(leader)
		wantHalted(t, c.nodes[i], "which still serves")
		other := c.another(i, leader)
		ready(t, c.nodes[leader])
		ready(t, c.nodes[other])
		wantReply(t, do(t, c.nodes[other], "get", "lock"), reply.String("alice"))
	}
}

// TestClusterSettingsThatCameLate checks that a node that was first started without --cluster and --join, and so has a
// cluster of its own, halts when it is started with them. Both clusters would grant the same locks.
func TestClusterSettingsThatCameLate(t *testing.T) { inVirtualTime(t, testClusterSettingsThatCameLate) }

func testClusterSettingsThatCameLate(t *testing.T) {
	c := newCluster(t, 3)
	alone := testConfig(t, "n4", t.TempDir())
	alone.RaftListen = freeport.Addrs(t, 1)[0]
	n := start(t, alone)
	ready(t, n)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	line, join := alone, alone
	line.Cluster = append(slices.Clone(c.cfgs[0].Cluster), Peer{alone.NodeID, alone.RaftListen})
	startHalted(t, line, "both would grant the same locks")
	join.Join = c.cfgs[c.leader()].RaftListen
	startHalted(t, join, "both would grant the same locks")
	join.Dir = t.TempDir()
	ready(t, start(t, join))
}

// TestRestoredNodeMeetsAnotherCluster checks that a restored node halts if other nodes have data, of the old cluster or of
// the same backup, whether --cluster or --join names them. Two clusters would grant the same locks.
func TestRestoredNodeMeetsAnotherCluster(t *testing.T) {
	inVirtualTime(t, testRestoredNodeMeetsAnotherCluster)
}

func testRestoredNodeMeetsAnotherCluster(t *testing.T) {
	c := newCluster(t, 3)
	file := saveBackup(t, c.nodes[0])
	c.stop(0)
	line, join := c.cfgs[0], c.cfgs[0]
	join.Cluster, join.Join = nil, c.cfgs[1].RaftListen
	for _, cfg := range []Config{line, join} {
		cfg.Dir = t.TempDir()
		if _, err := RestoreBackup(file, cfg, 0); err != nil {
			t.Fatal(err)
		}
		startHalted(t, cfg, "has data of cluster")
	}
}

// startHalted starts a node, checks that it is halted with a reason, and closes it.
func startHalted(t *testing.T, cfg Config, reason string) {
	t.Helper()
	n := start(t, cfg)
	wantHalted(t, n, reason)
	if err := n.Close(); err != nil {
		t.Error(err)
	}
}

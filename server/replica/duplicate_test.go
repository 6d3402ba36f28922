package replica

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/tests/freeport"
)

// newGrowingCluster returns a cluster of one node, which other nodes can join. The settings of the first one never name them.
func newGrowingCluster(t *testing.T, change ...func(*Config)) *cluster {
	t.Helper()
	c := newCluster(t, 1, append(change, func(cfg *Config) { cfg.Cluster = nil })...)
	c.stop(0)
	c.cfgs[0].RaftListen = freeport.Addrs(t, 1)[0]
	ready(t, c.start(0))
	return c
}

// copyData returns a copy of a running node's directory, made while nothing was written there.
func (c *cluster) copyData(i int) (dir string) {
	c.t.Helper()
	eventually(c.t, 10*time.Second, "a whole copy", func() bool {
		before := c.nodes[i].raft.LastIndex()
		if c.nodes[i].state.Applied() != before {
			return false
		}
		dir = c.t.TempDir() + "/image"
		err := os.CopyFS(dir, os.DirFS(c.cfgs[i].Dir))
		return err == nil && c.nodes[i].raft.LastIndex() == before
	})
	return dir
}

// TestEmptyDiskOfTheFirstNode checks that the first node of a cluster halts if it lost its disk and is started as usual. It
// would bootstrap another cluster, which grants the lock that alice holds (promise 1).
func TestEmptyDiskOfTheFirstNode(t *testing.T) { inVirtualTime(t, testEmptyDiskOfTheFirstNode) }

func testEmptyDiskOfTheFirstNode(t *testing.T) {
	c := newGrowingCluster(t)
	c.join("n2")
	c.join("n3")
	do(t, c.nodes[1], "set", "lock", "alice", "nx", "px", "600000")
	c.stop(0)
	c.wipe(0)
	c.start(0)
	wantHalted(t, c.nodes[0], "it is a member of cluster "+c.nodes[1].Status().Cluster)
	// It is also halted after the next starts, whether other nodes run or not.
	c.stop(0)
	c.start(0)
	wantHalted(t, c.nodes[0], "it is a member of cluster")
	c.stop(0)
	c.stop(1)
	c.stop(2)
	c.start(0)
	wantHalted(t, c.nodes[0], "redfence recover")
	c.start(1)
	c.start(2)
	c.stop(0)
	c.wipe(0)
	c.cfgs[0].Join = c.cfgs[1].RaftListen // as the error says
	ready(t, c.start(0))
	ready(t, c.nodes[1])
}

// TestOldDiskOfAClusterOfOne checks that a node halts with a copy of its disk from the time before other nodes joined its
// cluster (promise 1).
func TestOldDiskOfAClusterOfOne(t *testing.T) { inVirtualTime(t, testOldDiskOfAClusterOfOne) }

func testOldDiskOfAClusterOfOne(t *testing.T) {
	for _, named := range []bool{true, false} {
		c := newGrowingCluster(t)
		old := c.copyData(0)
		c.join("n2")
		c.join("n3")
		c.stop(0)
		c.cfgs[0].Dir = old
		if named {
			for _, cfg := range c.cfgs {
				c.cfgs[0].Cluster = append(c.cfgs[0].Cluster, Peer{cfg.NodeID, cfg.RaftListen})
			}
		}
		c.start(0)
		wantHalted(t, c.nodes[0], "is an old copy")
	}
}

// TestOldDiskOfAMember checks that a member halts with an old copy of its directory. The copy lacks acknowledged entries, and
// its vote could elect a leader that lacks them, too.
func TestOldDiskOfAMember(t *testing.T) { inVirtualTime(t, testOldDiskOfAMember) }

func testOldDiskOfAMember(t *testing.T) {
	for _, restarted := range []bool{true, false} {
		c := newCluster(t, 3)
		i := c.another(c.leader())
		old := c.copyData(i)
		do(t, c.nodes[c.leader()], "set", "lock", "alice", "nx", "px", "600000")
		eventually(t, 10*time.Second, "the leader knows that the member has the lock", func() bool {
			l := c.nodes[c.leader()]
			p, _ := l.progress.Member(c.cfgs[i].NodeID, l.raft.Term())
			return p.Index == l.raft.LastIndex()
		})
		c.stop(i)
		if restarted {
			ready(t, c.start(i))
			c.stop(i)
		}
		c.cfgs[i].Dir = old
		c.start(i)
		wantHalted(t, c.nodes[i], "is an old copy")
	}
}

// TestCopiedDirectory checks that a copy of a running node's directory halts, wherever it runs. It needs virtual time: a node
// starts if no other answers its check within a second, as on a machine that stalls.
func TestCopiedDirectory(t *testing.T) { inVirtualTime(t, testCopiedDirectory) }

func testCopiedDirectory(t *testing.T) {
	for _, named := range []bool{true, false} {
		c := newCluster(t, 3)
		i := c.another(c.leader())
		cfg := c.cfgs[i]
		cfg.Dir, cfg.RaftListen = c.copyData(i), freeport.Addrs(t, 1)[0]
		if !named { // the copy can't reach the original node
			cfg.Cluster = nil
			cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				if addr == c.cfgs[i].RaftListen {
					return nil, errors.New("no route")
				}
				return dial(ctx, t, addr)
			}
		}
		copied := start(t, cfg)
		wantHalted(t, copied, "a copied directory can't join the cluster")
		if err := c.nodes[i].Ready(); err != nil {
			t.Errorf("the original node: %v", err)
		}
		for _, n := range c.nodes {
			if slices.Contains(n.peers.Addresses(cfg.NodeID), cfg.RaftListen) {
				t.Errorf("%s has the address of the copy", n.cfg.NodeID)
			}
		}
		c.stop(i)
		ready(t, c.start(i)) // while the copy's process still runs
	}
}

// TestCopyThatHasRun checks that a node halts if a copy of its directory has run in its place. The log shows that.
func TestCopyThatHasRun(t *testing.T) { inVirtualTime(t, testCopyThatHasRun) }

func testCopyThatHasRun(t *testing.T) {
	c := newCluster(t, 3)
	i := c.another(c.leader())
	image := c.copyData(i)
	c.stop(i)
	original := c.cfgs[i].Dir
	c.cfgs[i].Dir = image
	ready(t, c.start(i))
	do(t, c.nodes[i], "incr", "c")
	c.stop(i)
	c.cfgs[i].Dir = original
	c.start(i)
	wantHalted(t, c.nodes[i], "old copy")
}

// TestOldDirectoryOfAMovedNode checks that the old directory of a node that was moved with its data halts when it starts
// again, and that the moved node goes on.
func TestOldDirectoryOfAMovedNode(t *testing.T) { inVirtualTime(t, testOldDirectoryOfAMovedNode) }

func testOldDirectoryOfAMovedNode(t *testing.T) {
	c := newCluster(t, 3)
	i := c.another(c.leader())
	moved := c.cfgs[i]
	moved.Dir, moved.RaftListen = c.copyData(i), freeport.Addrs(t, 1)[0]
	c.stop(i)
	n := start(t, moved)
	ready(t, n)
	do(t, n, "incr", "c")
	c.start(i)
	wantHalted(t, c.nodes[i], "old copy")
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	ready(t, start(t, moved))
}

// TestReplacedDisk checks that a node halts with a disk that was replaced by another one.
func TestReplacedDisk(t *testing.T) { inVirtualTime(t, testReplacedDisk) }

func testReplacedDisk(t *testing.T) {
	c := newCluster(t, 3)
	i := c.another(c.leader())
	former := c.cfgs[i].Dir
	c.stop(i)
	c.cfgs[i].Dir = t.TempDir()
	ready(t, c.start(i))
	c.stop(i)
	c.cfgs[i].Dir = former
	c.start(i)
	wantHalted(t, c.nodes[i], "is a former disk")
	wantHalted(t, c.nodes[i], "keep this one off")
}

// TestOldDiskThatHasServedAndWasUpgraded checks a disk from before the others joined, whose starts and entries have outgrown theirs while
// they were down. Alone, it has also raised the log format above theirs (promise 1).
func TestOldDiskThatHasServedAndWasUpgraded(t *testing.T) {
	inVirtualTime(t, testOldDiskThatHasServedAndWasUpgraded)
}

func testOldDiskThatHasServedAndWasUpgraded(t *testing.T) {
	c := newGrowingCluster(t, func(cfg *Config) { cfg.testVersion = wire.Oldest })
	old := c.copyData(0)
	c.join("n2")
	c.join("n3")
	last := c.nodes[0].raft.LastIndex()
	for i := range c.nodes {
		c.stop(i)
		c.cfgs[i].testVersion = wire.Oldest
	}
	c.cfgs[0].Dir, c.cfgs[0].testVersion = old, wire.Latest
	n := c.start(0)
	ready(t, n)
	for n.raft.LastIndex() < 2*last {
		do(t, n, "incr", "c")
	}
	c.start(1)
	c.start(2)
	wantHalted(t, n, "is an old copy")
}

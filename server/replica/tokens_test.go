package replica

import (
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

// TestTokensOfLaterClusters checks that the tokens of a later cluster are higher, so that those of two clusters can be told
// apart.
func TestTokensOfLaterClusters(t *testing.T) { inVirtualTime(t, testTokensOfLaterClusters) }

func testTokensOfLaterClusters(t *testing.T) {
	const tokensPerSecond = 1 << 15 // see membership.TokenFloor
	wall := int64(1_800_000_000_000_000)
	for _, size := range []int{1, 3} {
		last := uint64(0)
		for _, change := range []func(*Config){
			func(cfg *Config) { cfg.Wall = func() int64 { return wall } },
			func(cfg *Config) { cfg.Wall = func() int64 { return wall + 1e6 } },
			func(cfg *Config) { // one clock is behind, or all are and an operator sets a floor
				cfg.Wall = func() int64 { return wall + 2e6 }
				if size == 1 || cfg.NodeID == "n1" {
					cfg.Wall, cfg.TokenFloor = func() int64 { return 0 }, uint64(wall/1e6+2)*tokensPerSecond
				}
			},
		} {
			c := newCluster(t, size, change)
			do(t, c.nodes[0], "set", "lock", "v", "nx")
			token := uint64(do(t, c.nodes[0], "lock.token", "lock").Int)
			if token <= last || token > fsm.TokenFloorMax {
				t.Errorf("%d nodes: the first token is %d, and the last one of the cluster before is %d", size, token, last)
			}
			last = token + tokensPerSecond - 2
		}
	}
}

// TestTokensOfAnOldDisk checks that an old disk of a cluster of one, which serves because it reaches no other node, grants
// higher tokens than its cluster has granted since. So a resource can tell them apart.
func TestTokensOfAnOldDisk(t *testing.T) { inVirtualTime(t, testTokensOfAnOldDisk) }

func testTokensOfAnOldDisk(t *testing.T) {
	c := newGrowingCluster(t)
	old := c.copyData(0)
	c.join("n2")
	do(t, c.nodes[1], "set", "lock", "alice", "nx", "px", "600000")
	alice := do(t, c.nodes[1], "lock.token", "lock").Int
	c.stop(0)
	c.stop(1)
	c.cfgs[0].Dir = old
	ready(t, c.start(0))
	wantReply(t, do(t, c.nodes[0], "set", "lock", "bob", "nx", "px", "600000"), reply.OK)
	if bob := do(t, c.nodes[0], "lock.token", "lock").Int; bob <= alice {
		t.Errorf("alice has token %d, bob %d", alice, bob)
	}
}

// TestTokensOfAMajorityWithOldDisks checks that a majority of old disks that lack a lock grants the lock again with a higher
// token.
func TestTokensOfAMajorityWithOldDisks(t *testing.T) {
	inVirtualTime(t, testTokensOfAMajorityWithOldDisks)
}

func testTokensOfAMajorityWithOldDisks(t *testing.T) {
	c := newCluster(t, 3)
	var old []string
	for i := range c.nodes {
		old = append(old, c.copyData(i))
	}
	do(t, c.nodes[0], "set", "lock", "alice", "nx", "px", "600000")
	alice := do(t, c.nodes[0], "lock.token", "lock").Int
	for i := range c.nodes {
		c.stop(i)
		c.cfgs[i].Dir = old[i]
	}
	c.start(0)
	c.start(1)
	c.ready()
	wantReply(t, do(t, c.nodes[0], "set", "lock", "bob", "nx", "px", "600000"), reply.OK)
	if bob := do(t, c.nodes[0], "lock.token", "lock").Int; bob <= alice {
		t.Errorf("alice has token %d, bob %d", alice, bob)
	}
}

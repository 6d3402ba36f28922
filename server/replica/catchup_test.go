package replica

import (
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv/simnet"
	"github.com/redfence/redfence/server/replica/internal/consensus"
)

// TestCatchUpAfterTheLastWrite checks that a follower catches up without waiting for raft's commit timeout. Each SUBSCRIBE waits for that.
func TestCatchUpAfterTheLastWrite(t *testing.T) { inVirtualTime(t, testCatchUpAfterTheLastWrite) }

func testCatchUpAfterTheLastWrite(t *testing.T) {
	c := newCluster(t, 3)
	leader := c.leader()
	follower := c.nodes[c.another(leader)]
	for range 9 {
		do(t, c.nodes[leader], "incr", "n")
		written := c.nodes[leader].state.Applied()
		began := time.Now()
		if err := follower.CatchUpNow(t.Context()); err != nil || follower.state.Applied() < written {
			t.Fatalf("applied %d of %d: %v", follower.state.Applied(), written, err)
		}
		if took := time.Since(began); took > consensus.CommitTimeout*4/5 {
			t.Errorf("a catch-up took %v: it waited for the commit timeout", took)
		}
	}
}

// TestCatchUpWithoutWriting checks the catch-up of logins, which clients without a password can cause as often as they like.
func TestCatchUpWithoutWriting(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		do(t, leader, "incr", "n")
		written := leader.state.Applied()
		_, before := others[0].producer.LastBatch()
		if err := others[0].CatchUp(t.Context()); err != nil || others[0].state.Applied() < written {
			t.Errorf("applied %d of %d: %v", others[0].state.Applied(), written, err)
		}
		if _, after := others[0].producer.LastBatch(); after != before {
			t.Errorf("it has sent %d batches", after-before)
		}
	})
}

// TestCatchUpWhenTheLeaderHangs checks that a catch-up ends soon after the election, and doesn't wait for the former leader. A client whose
// node has died subscribes again at just that moment.
func TestCatchUpWhenTheLeaderHangs(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := newCluster(t, 3, onOwnHost(t))
		leader := c.leader()
		follower, hung := c.nodes[c.another(leader)], c.cfgs[leader].NodeID
		for _, other := range c.cfgs {
			networkOf(t).Hold(other.NodeID, hung, simnet.Requests|simnet.Replies)
			networkOf(t).Hold(hung, other.NodeID, simnet.Requests|simnet.Replies)
		}
		began := time.Now()
		if err := follower.CatchUpNow(t.Context()); err != nil || time.Since(began) > 1500*time.Millisecond {
			t.Errorf("a catch-up took %v: %v", time.Since(began), err)
		}
	})
}

package replica

import (
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica/consensus"
)

// TestCatchUpAfterTheLastWrite checks that a follower catches up without waiting for raft's commit timeout. Each SUBSCRIBE waits for that.
func TestCatchUpAfterTheLastWrite(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	leader := c.leader()
	follower := c.nodes[c.another(leader)]
	const rounds = 9
	slow := 0
	for range rounds {
		do(t, c.nodes[leader], "incr", "n")
		written := c.nodes[leader].state.Applied()
		began := time.Now()
		if err := follower.CatchUpNow(t.Context()); err != nil || follower.state.Applied() < written {
			t.Fatalf("applied %d of %d: %v", follower.state.Applied(), written, err)
		}
		if time.Since(began) > consensus.CommitTimeout*4/5 {
			slow++
		}
	}
	if slow > rounds/2 {
		t.Errorf("%d of %d catch-ups waited for the commit timeout", slow, rounds)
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

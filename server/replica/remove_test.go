package replica

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
)

// TestRemoveAStoppedMember checks that any node can remove a stopped member, and that the member doesn't disturb the others
// if it comes back.
func TestRemoveAStoppedMember(t *testing.T) { inVirtualTime(t, testRemoveAStoppedMember) }

func testRemoveAStoppedMember(t *testing.T) {
	c := newCluster(t, 3)
	leader := c.leader()
	dead := c.another(leader)
	asked := c.nodes[c.another(leader, dead)]
	id := c.cfgs[dead].NodeID
	remove := func(node string) (err error) {
		eventually(t, 30*time.Second, "there is a leader for long enough", func() bool {
			err = asked.Remove(t.Context(), node)
			return !errors.Is(err, ErrNoLeader) && !errors.Is(err, ErrUnknownOutcome)
		})
		return err
	}
	refused := func(node, why string) {
		t.Helper()
		var e *RemovalError
		if err := remove(node); !errors.As(err, &e) {
			t.Fatalf("removing %s, %s: got %v", node, why, err)
		}
	}
	refused(id, "which runs")
	refused(c.cfgs[leader].NodeID, "which leads")
	refused("n9", "which is unknown")
	c.stop(dead)
	remove(id) // the next lines check the result
	eventually(t, 5*time.Second, "the member is removed", func() bool {
		_, known := voter(asked, id)
		return !known
	})
	n := c.start(dead)
	eventually(t, 20*time.Second, "the node reports its removal", func() bool {
		err := n.Ready()
		return err != nil && strings.Contains(err.Error(), "removed from the cluster")
	})
	wantReply(t, do(t, asked, "incr", "c"), reply.Integer(1))
	if n.Ready() == nil {
		t.Error("the removed node is ready")
	}
}

// TestRemovedNodeIsNotReady checks that a node reports its removal. Without a leader it would wait in vain.
func TestRemovedNodeIsNotReady(t *testing.T) { inVirtualTime(t, testRemovedNodeIsNotReady) }

func testRemovedNodeIsNotReady(t *testing.T) {
	c := newCluster(t, 3)
	l := c.leader()
	removed := c.another(l)
	if err := c.nodes[l].raft.RemoveMember(c.cfgs[removed].NodeID); err != nil {
		t.Fatal(err)
	}
	eventually(t, 10*time.Second, "the node reports its removal", func() bool {
		err := c.nodes[removed].Ready()
		return err != nil && strings.Contains(err.Error(), "removed from the cluster")
	})
}

// TestSlowRemoval checks that a removal has an unknown outcome if it takes longer than the node that asks waits. A second
// request would be refused because of the first one.
func TestSlowRemoval(t *testing.T) { inVirtualTime(t, testSlowRemoval) }

func testSlowRemoval(t *testing.T) {
	var slow atomic.Bool
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.testFault = func(op string) error {
			if slow.Load() && op == "append" {
				<-time.After(1500 * time.Millisecond)
			}
			return nil
		}
	})
	leader := c.leader()
	dead := c.another(leader)
	asked := c.nodes[c.another(leader, dead)]
	c.stop(dead)
	slow.Store(true)
	defer slow.Store(false)
	err := asked.Remove(t.Context(), c.cfgs[dead].NodeID)
	var refused *RemovalError
	if errors.As(err, &refused) {
		t.Errorf("the removal was in progress, and Remove returned %v", err)
	}
}

package replica

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
)

// TestFollowersWriteBeforeTheLeader checks that the followers write and acknowledge an entry before the leader's own disk has
// it, and that the entry isn't committed by that (promise 4).
//
// Library assumption (promise 4): hashicorp/raft counts the leader's copy only after StoreLogs has returned, in dispatchLogs (raft.go).
func TestFollowersWriteBeforeTheLeader(t *testing.T) {
	inVirtualTime(t, testFollowersWriteBeforeTheLeader)
}

func testFollowersWriteBeforeTheLeader(t *testing.T) {
	var slow atomic.Pointer[chan struct{}] // closed when the leader's slow write ends
	var leader atomic.Pointer[string]
	c := planCluster(t, 3)
	for i := range c.cfgs {
		id := c.cfgs[i].NodeID
		c.cfgs[i].testFault = func(op string) error {
			if l, wait := leader.Load(), slow.Load(); op == "append" && wait != nil && *l == id {
				<-*wait
			}
			return nil
		}
		c.start(i)
	}
	c.ready()
	n := c.nodes[c.leader()]
	wantReply(t, do(t, n, "incr", "c"), reply.Integer(1))

	// Raft sends entries one by one until a member has all; then it opens the connection on which they are sent early.
	eventually(t, 10*time.Second, "both others have an entry before the leader has written it", func() bool {
		written, disk, answer := n.raft.LastIndex(), make(chan struct{}), make(chan reply.Value, 1)
		leader.Store(&n.cfg.NodeID)
		slow.Store(&disk)
		defer func() {
			slow.Store(nil)
			close(disk)
			<-answer
		}()
		go func() { answer <- do(t, n, "incr", "c") }()
		for began := time.Now(); time.Since(began) < 500*time.Millisecond; <-time.After(time.Millisecond) {
			if !othersHave(c, n, written+1) {
				continue
			}
			if n.raft.CommitIndex() > written || n.state.Applied() > written || len(answer) > 0 {
				t.Errorf("with entry %d on its way to the leader's disk, %d is committed", written+1, n.raft.CommitIndex())
			}
			return true
		}
		return false
	})
	wantReply(t, do(t, n, "exists", "c"), reply.Integer(1))
}

// othersHave returns true if every other member has acknowledged an entry to the leader n.
func othersHave(c *cluster, n *Node, index uint64) bool {
	for _, other := range c.nodes {
		if at, _ := n.progress.Member(other.cfg.NodeID, n.raft.Term()); other != n && at.Index < index {
			return false
		}
	}
	return true
}

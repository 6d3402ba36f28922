package replica

import (
	"bytes"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// heldEntries delays the messages to one node that contain a text. Heartbeats and the node's own connections pass.
type heldEntries struct {
	text    string
	to      atomic.Value // string: the address of the node
	release chan struct{}
}

func (h *heldEntries) inject(cfg *Config) {
	dial := cfg.Dial
	cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return &heldEntriesConn{conn, h, addr}, nil
	}
}

type heldEntriesConn struct {
	net.Conn
	held *heldEntries
	addr string
}

func (c *heldEntriesConn) Write(p []byte) (int, error) {
	if c.held.to.Load() == c.addr && bytes.Contains(p, []byte(c.held.text)) {
		<-c.held.release
	}
	return c.Conn.Write(p)
}

// TestNotReadyUntilCaughtUp checks that a restarted node isn't ready while it lacks the entries that it missed, although it forwards
// commands. A rolling restart would stop the next node, and nothing would be committed until this one has caught up.
func TestNotReadyUntilCaughtUp(t *testing.T) { inVirtualTime(t, testNotReadyUntilCaughtUp) }

func testNotReadyUntilCaughtUp(t *testing.T) {
	held := &heldEntries{text: "written while it was down", release: make(chan struct{})}
	release := sync.OnceFunc(func() { close(held.release) })
	defer release()
	c := newCluster(t, 3, held.inject)
	first := c.leader()
	late := c.another(first)
	// With a snapshot the node knows from its start that it is a voter.
	if err := c.nodes[late].raft.Snapshot(1000); err != nil {
		t.Fatal(err)
	}
	c.stop(late)
	held.to.Store(c.cfgs[late].RaftListen)
	do(t, c.nodes[first], "set", "k", held.text)
	missed := c.nodes[c.leader()].raft.CommitIndex()
	n := c.start(late)
	eventually(t, 10*time.Second, "the leader serves the node", func() bool { return n.servedBy() != "" })
	do(t, n, "incr", "c")
	if n.Ready() == nil {
		t.Errorf("the node is ready at entry %d of %d", n.raft.LastIndex(), missed)
	}
	release()
	ready(t, n)
	if last := n.raft.LastIndex(); last < missed {
		t.Errorf("the node is ready at entry %d of %d", last, missed)
	}
}

// TestNotReadyWhileReplaying checks that a restarted node isn't ready before it has applied its log. A rolling restart would stop the
// leader, and the next one could serve no command until it has finished its replay.
func TestNotReadyWhileReplaying(t *testing.T) { inVirtualTime(t, testNotReadyWhileReplaying) }

func testNotReadyWhileReplaying(t *testing.T) {
	c := newCluster(t, 3)
	late := c.another(c.leader())
	if err := c.nodes[late].raft.Snapshot(1000); err != nil {
		t.Fatal(err)
	}
	do(t, c.nodes[late], "_acl", "setuser", "u", "on")
	do(t, c.nodes[late], "incr", "n")
	written := c.nodes[c.leader()].raft.CommitIndex()
	eventually(t, 10*time.Second, "the node has the commands in its log", func() bool { return c.nodes[late].raft.LastIndex() >= written })
	c.stop(late)
	held := make(chan struct{})
	release := sync.OnceFunc(func() { close(held) })
	defer release()
	var changes atomic.Int32
	c.cfgs[late].OnUsersChanged = func() {
		if changes.Add(1) > 1 { // the first is the snapshot
			<-held
		}
	}
	n := c.start(late)
	eventually(t, 10*time.Second, "the node has the entry of its start", func() bool {
		opened, _ := n.producer.LastBatch()
		return opened > 0 && n.raft.LastIndex() >= opened
	})
	if n.Ready() == nil {
		t.Errorf("the node is ready at entry %d of %d", n.state.Applied(), written)
	}
	release()
	ready(t, n)
}

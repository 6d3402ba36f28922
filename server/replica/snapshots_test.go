package replica

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/storage"
)

// TestSnapshotsBySize checks that the log is truncated by its size, and that a node that was away gets a snapshot
// (promise 10).
func TestSnapshotsBySize(t *testing.T) { inVirtualTime(t, testSnapshotsBySize) }

func testSnapshotsBySize(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.SnapshotBytes = 4 << 20 })
	leader := c.leader()
	late := c.another(leader)
	c.stop(late)
	value := strings.Repeat("v", 100_000)
	for i := range 300 { // 30 MB into ten keys
		do(t, c.nodes[leader], "set", fmt.Sprint("k", i%10), value)
	}
	if taken := c.nodes[leader].counters.Snapshots.Load(); taken < 4 {
		t.Fatalf("%d snapshots for 30 MB of log, one each 4 MB wanted", taken)
	}
	do(t, c.nodes[leader], "set", "last", "one")
	if files := snapshotsIn(t, c.cfgs[leader].Dir); len(files) > storage.SnapshotsKept {
		t.Fatalf("%d snapshots are kept", len(files))
	}
	first, err := c.nodes[leader].stores.Log.FirstIndex()
	if err != nil || first < 100 {
		t.Fatalf("the log begins at %d (%v)", first, err)
	}
	missed := false
	c.cfgs[late].OnMissedEvents = func() { missed = true }
	c.start(late)
	c.ready()
	eventually(t, 10*time.Second, "the node has caught up", func() bool {
		i1, h1 := c.nodes[leader].StateHash()
		i2, h2 := c.nodes[late].StateHash()
		return i1 == i2 && h1 == h2
	})
	if c.nodes[late].counters.SnapshotsLoaded.Load() == 0 || !missed {
		t.Fatal("the node caught up without a snapshot, or OnMissedEvents was not called")
	}
	// The node restarts from the leader's snapshot, and counts for a majority.
	c.stop(late)
	c.start(late)
	other := c.another(leader, late)
	c.stop(other)
	wantReply(t, do(t, c.nodes[late], "get", "last"), reply.String("one"))
	wantReply(t, do(t, c.nodes[late], "incr", "c"), reply.Integer(1))
}

// TestSnapshotsByScriptCost checks that the cost of scripts counts towards the next snapshot like log, so that a restart
// doesn't repeat them all (promises 8 and 10).
func TestSnapshotsByScriptCost(t *testing.T) { inVirtualTime(t, testSnapshotsByScriptCost) }

func testSnapshotsByScriptCost(t *testing.T) {
	c := newCluster(t, 1, func(cfg *Config) { cfg.SnapshotBytes = 1 << 20 })
	for range 20 { // 40,000,000 instructions, in some 10 kB of log
		do(t, c.nodes[0], "eval", "while true do end", "0")
	}
	eventually(t, 10*time.Second, "a snapshot is taken", func() bool { return c.nodes[0].counters.Snapshots.Load() >= 1 })
}

// TestSnapshotsByAge checks that the newest snapshot doesn't grow old, however little is written.
func TestSnapshotsByAge(t *testing.T) {
	inBubble(t, 1, nil, func(t *testing.T, nodes []*Node) {
		for want := range uint64(3) {
			do(t, nodes[0], "incr", "c")
			<-time.After(time.Second)
			if got := nodes[0].counters.Snapshots.Load(); got != want {
				t.Errorf("%d snapshots after %d hours, want %d", got, want, want)
			}
			<-time.After(time.Hour)
		}
	})
}

// TestSnapshotsByCommandCost checks that short commands count towards the next snapshot by the time that they take, which
// limits the replay after a restart.
func TestSnapshotsByCommandCost(t *testing.T) { inVirtualTime(t, testSnapshotsByCommandCost) }

func testSnapshotsByCommandCost(t *testing.T) {
	n := newCluster(t, 1, func(cfg *Config) { cfg.SnapshotBytes = 1 << 20 }).nodes[0]
	do(t, n, "rpush", "l", "a", "b")
	const commands = 60_000
	var pipeline []fsm.Command
	for range 5_000 {
		pipeline = append(pipeline, fsm.Command{Args: []string{"lset", "l", "1", "x"}})
	}
	for range commands / len(pipeline) {
		if _, err := n.Do(t.Context(), client("x"), pipeline); err != nil {
			t.Fatal(err)
		}
	}
	const stepsPerByte, commandSteps = 8, 512                   // see package statemachine
	atMost := n.cfg.SnapshotBytes * stepsPerByte / commandSteps // between two snapshots
	want := uint64(commands / (atMost + 2*int64(len(pipeline))))
	eventually(t, 10*time.Second, "snapshots", func() bool { return n.Stats().Snapshots.Load() >= want })
	if want < 2 {
		t.Errorf("the test expects %d snapshots only", want)
	}
}

// throttledConn writes slowly while slow is set.
type throttledConn struct {
	net.Conn
	slow *atomic.Bool
}

func (c throttledConn) Write(p []byte) (written int, err error) {
	for len(p) > 0 && err == nil {
		part := p
		if c.slow.Load() {
			part = p[:min(len(p), 16<<10)]
			<-time.After(50 * time.Millisecond)
		}
		var n int
		n, err = c.Conn.Write(part)
		written, p = written+n, p[n:]
	}
	return written, err
}

// TestLogBehindASnapshotInFlight checks that the leader keeps the log behind a snapshot while it sends that over a slow
// connection, though it takes several more. The member then needs no other snapshot (promise 10).
func TestLogBehindASnapshotInFlight(t *testing.T) { inVirtualTime(t, testLogBehindASnapshotInFlight) }

func testLogBehindASnapshotInFlight(t *testing.T) {
	var slow atomic.Bool
	var late string
	c := planCluster(t, 3, func(cfg *Config) {
		cfg.SnapshotBytes = 4 << 20
		cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := dial(ctx, t, addr)
			if err != nil || addr != late {
				return conn, err
			}
			return throttledConn{conn, &slow}, nil
		}
	})
	late = c.cfgs[2].RaftListen
	c.start(0)
	c.start(1)
	c.start(2)
	c.ready()
	value := strings.Repeat("v", 100_000)
	write := func(n *Node, count int) {
		for i := range count {
			do(t, n, "set", fmt.Sprint("k", i%40), value)
		}
	}
	for {
		c.stop(2)
		c.wipe(2)
		leader := c.leader()
		n := c.nodes[leader]
		for n.stores.Log.GetLog(1, new(raft.Log)) == nil { // the store reads deleted entries until it begins a new file
			write(n, 40)
		}
		slow.Store(true)
		c.start(2)
		eventually(t, 20*time.Second, "a snapshot is on its way", func() bool {
			return n.progress.Snapshot("n3") > 0 || c.leader() != leader
		})
		for taken := n.counters.Snapshots.Load(); n.counters.Snapshots.Load() < taken+2; {
			write(n, 40)
		}
		first, err := n.stores.Log.FirstIndex()
		sent := n.progress.Snapshot("n3")
		slow.Store(false)
		c.ready()
		if sent == 0 {
			t.Log("the snapshot arrived too early, or the leader has changed: once more")
			continue
		}
		if first > sent || err != nil {
			t.Errorf("the log begins at entry %d (%v), and the member needs all behind entry %d", first, err, sent)
		}
		return
	}
}

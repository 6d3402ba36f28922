package replica

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// TestRollingUpgrade checks that all nodes serve while they are upgraded one by one. Entries get the newer format when the
// last node can read it, not before. After that a node with the older version is refused, unless it reads the same format.
func TestRollingUpgrade(t *testing.T) { inVirtualTime(t, testRollingUpgrade) }

func testRollingUpgrade(t *testing.T) {
	const older = wire.Oldest
	c := newCluster(t, 3, func(cfg *Config) { cfg.testVersion = older })
	want := int64(0)
	count := func() {
		t.Helper()
		for _, n := range c.nodes {
			want++
			wantReply(t, do(t, n, "incr", "c"), reply.Integer(want))
		}
	}
	format := func() byte { return c.nodes[c.leader()].state.EntryVersion() }
	count()
	for i := range c.nodes {
		if got := format(); got != older.EntryVersion() {
			t.Fatalf("%d of 3 nodes are new, and entries have format %d", i, got)
		}
		c.stop(i)
		c.cfgs[i].testVersion = wire.Latest
		ready(t, c.start(i))
		count()
	}
	eventually(t, 10*time.Second, "entries have the newer format", func() bool {
		count()
		return format() == fsm.EntryVersion
	})
	// The format outlives the leader and the log: a new leader finds it in the snapshot.
	for i, n := range c.nodes {
		if err := n.Snapshot(); err != nil {
			t.Fatal(err)
		}
		c.stop(i)
		ready(t, c.start(i))
	}
	if got := format(); got != fsm.EntryVersion {
		t.Errorf("after a restart entries have format %d", got)
	}
	back := c.another(c.leader())
	c.stop(back)
	c.cfgs[back].testVersion = older
	log := new(logBuffer)
	c.cfgs[back].Log = slog.New(slog.NewTextHandler(log, nil))
	c.start(back)
	if older.EntryVersion() == fsm.EntryVersion {
		c.ready()
		count()
		return
	}
	eventually(t, 10*time.Second, "the older node logs why it is refused", func() bool {
		return strings.Contains(log.String(), "upgrade the older one")
	})
	if c.nodes[back].Ready() == nil {
		t.Error("a refused node is ready")
	}
}

// TestUnreadableEntryEndsTheNode checks that an entry that this version can't read ends the node with its index and kind, and
// that no later entry is applied.
func TestUnreadableEntryEndsTheNode(t *testing.T) { inVirtualTime(t, testUnreadableEntryEndsTheNode) }

func testUnreadableEntryEndsTheNode(t *testing.T) {
	fatal := make(chan error, 1)
	cfg := testConfig(t, "n1", t.TempDir())
	cfg.Fatal = func(err error) { fatal <- err }
	cfg.NoLeaderWait, cfg.AnswerWait = 100*time.Millisecond, 100*time.Millisecond
	n := start(t, cfg)
	ready(t, n)
	// A newer leader would have written this entry.
	e := fsm.AppendEntry(nil, &fsm.Entry{Kind: fsm.Batches})
	e[0] = fsm.EntryVersion + 1
	future := n.raft.Apply(e)
	select {
	case err := <-fatal:
		for _, want := range []string{"log index", "kind 1", fmt.Sprint("version ", fsm.EntryVersion+1), "upgrade the binary"} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%q does not contain %q", err, want)
			}
		}
	case <-time.After(5 * time.Second):
		t.Fatal("the node goes on")
	}
	if n.Ready() == nil {
		t.Error("the node is ready")
	}
	if _, err := n.Do(t.Context(), client("x"), cmds("incr", "c")); err != ErrClosed {
		t.Errorf("got %v, want %v", err, ErrClosed)
	}
	n.Close()
	// The error is the one of a closed node, but the index is set.
	_ = future.Error()
	if applied := n.state.Applied(); applied >= future.Index() {
		t.Errorf("applied up to %d: the entry at %d was skipped", applied, future.Index())
	}
}

package replica

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/bubble"
)

// TestElectionDuringAReplay checks that a node that replays a long log after its start doesn't keep the others from electing
// a leader, and doesn't stay the leader while it can't serve. In the end it has the same state.
func TestElectionDuringAReplay(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, outlastStalls, func(cfg *Config) { cfg.Held = storage.NewMemory() })
	first := c.leader()
	late := c.another(first)
	third := c.another(first, late)
	do(t, c.nodes[first], "eval", "redis.log(redis.LOG_WARNING, 'held') return 1", "0")
	for range 3000 { // more than raft passes to a state machine before it waits
		do(t, c.nodes[first], "incr", "c")
	}
	c.stop(late)
	held := make(chan struct{})
	release := sync.OnceFunc(func() { close(held) })
	defer release()
	var replays atomic.Bool
	c.cfgs[late].ScriptLog = func(int, string) {
		replays.Store(true)
		<-held
	}
	committed := c.nodes[first].raft.CommitIndex()
	n := c.start(late)
	eventually(t, 10*time.Second, "the node replays its log", func() bool {
		return replays.Load() && n.raft.CommitIndex() >= committed
	})
	c.kill(first)
	eventually(t, 30*time.Second, "a leader among the others", func() bool { return c.nodes[third].leader.Term() != nil })
	if v := do(t, c.nodes[third], "incr", "c"); v.Int != 3001 {
		t.Errorf("the counter is %d on the new leader, want 3001", v.Int)
	}
	release()
	eventually(t, 10*time.Second, "the same state", func() bool {
		i, h := n.StateHash()
		j, g := c.nodes[third].StateHash()
		return i == j && h == g
	})
}

func TestStateAfterARestart(t *testing.T) {
	bubble.Parallel(t)
	for _, kind := range []string{LogStoreWAL, LogStoreBolt} {
		runInVirtualTime(t, kind, func(t *testing.T) {
			cfg := testConfig(t, "n1", t.TempDir())
			cfg.LogStore = kind
			n := start(t, cfg)
			ready(t, n)
			wantReply(t, do(t, n, "set", "k", "v", "nx", "px", "60000"), reply.OK)
			wantReply(t, do(t, n, "set", "k", "w", "nx", "px", "60000"), reply.Null)
			wantReply(t, do(t, n, "get", "k"), reply.String("v"))
			wantReply(t, do(t, n, "incr", "c"), reply.Integer(1))
			cluster := n.Status().Cluster
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}
			n = start(t, cfg)
			ready(t, n)
			wantReply(t, do(t, n, "get", "k"), reply.String("v"))
			wantReply(t, do(t, n, "incr", "c"), reply.Integer(2))
			if got := n.Status().Cluster; got != cluster || got == "" {
				t.Fatalf("cluster %q, want %q", got, cluster)
			}
		})
	}
}

// TestRestartUnderLoad checks that a node that starts under full load gets its producer id at once: batches don't hold up
// internal proposals. If they do, each command waits for most of a second.
func TestRestartUnderLoad(t *testing.T) { inVirtualTime(t, testRestartUnderLoad) }

func testRestartUnderLoad(t *testing.T) {
	c := newCluster(t, 3)
	var total outcomes
	for range repeats(5, 1) {
		l := c.leader()
		// Otherwise each round replays all earlier ones.
		_ = c.nodes[l].Snapshot() // there may be nothing new
		c.kill(l)
		var load sync.WaitGroup
		for _, n := range c.nodes {
			if n != nil {
				wg := total.incrConcurrently(t, n, "c", 64, 150)
				load.Go(wg.Wait)
			}
		}
		c.leader()
		n := c.start(l)
		ready(t, n)
		began := time.Now()
		do(t, n, "incr", "x")
		if took := time.Since(began); took > 500*time.Millisecond {
			t.Errorf("the first command after a restart took %v", took)
		}
		load.Wait()
	}
}

// TestFormerLeaderServesAgain checks that a node serves when it leads again, after other entries have replaced those that
// were in flight when it ended, also if nothing else has been written since.
func TestFormerLeaderServesAgain(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		former, others := roles(t, nodes)
		term := former.raft.Term()
		if err := former.Close(); err != nil {
			t.Fatal(err)
		}
		s, err := former.cfg.Held.Open("", nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		last, err := s.Log.LastIndex()
		for i := range uint64(5) {
			entry := fsm.AppendEntry(nil, &fsm.Entry{Kind: fsm.Batches})
			err = errors.Join(err, s.Log.StoreLog(&raft.Log{Index: last + 1 + i, Term: term, Data: entry}))
		}
		if err != nil {
			t.Fatal(err)
		}
		heir, _ := roles(t, others)
		again, err := Start(t.Context(), former.cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer again.Close()
		ready(t, again)
		id := again.cfg.NodeID
		if err := heir.raft.TransferLeadership(id); err != nil {
			t.Fatal(err)
		}
		wantReply(t, do(t, heir, "incr", "c"), reply.Integer(1))
	})
}

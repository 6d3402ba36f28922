package replica

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

func proposedEntries(n *Node) uint64 { return n.counters.EntriesProposed.Load() }

func TestIdleClusterWritesOnlyHashChecks(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		do(t, nodes[0], "set", "for", "ever")
		<-time.After(5 * time.Second)
		sum := func() (n uint64) {
			for _, x := range nodes {
				n += proposedEntries(x)
			}
			return n
		}
		before := sum()
		<-time.After(10 * time.Minute)
		if wrote := sum() - before; wrote < 18 || wrote > 20 {
			t.Fatalf("%d entries in ten idle minutes, want two a minute", wrote)
		}
	})
}

func TestCheckpointsDuringALease(t *testing.T) {
	inBubble(t, 1, nil, func(t *testing.T, nodes []*Node) {
		<-time.After(3 * time.Second)
		do(t, nodes[0], "set", "k", "v", "px", "60000")
		before := proposedEntries(nodes[0])
		<-time.After(20 * time.Second)
		if wrote := proposedEntries(nodes[0]) - before; wrote < 19 || wrote > 21 {
			t.Fatalf("%d checkpoints in 20 s, want one a second", wrote)
		}
	})
}

func TestCheckpointsOfANewTerm(t *testing.T) {
	inBubble(t, 1, nil, func(t *testing.T, nodes []*Node) {
		do(t, nodes[0], "set", "k", "v", "px", "60000")
		before := proposedEntries(nodes[0])
		<-time.After(time.Second)
		if wrote := proposedEntries(nodes[0]) - before; wrote < 8 || wrote > 11 {
			t.Fatalf("%d checkpoints in the first second, want about ten", wrote)
		}
	})
}

// TestOneEntryEndsALease checks that only one entry ends a lease, also if several entries may be in flight.
func TestOneEntryEndsALease(t *testing.T) {
	inBubble(t, 3, func(cfg *Config) { cfg.EntriesInFlight = 16 }, func(t *testing.T, nodes []*Node) {
		<-time.After(3 * time.Second)
		do(t, nodes[0], "set", "k", "v", "px", "100")
		// A follower may lack the entry of a command that was answered already.
		leads := func(n *Node) bool { return n.raft.IsLeader() }
		leader := nodes[slices.IndexFunc(nodes, leads)]
		before := leader.raft.LastIndex()
		<-time.After(500 * time.Millisecond)
		wantReply(t, do(t, nodes[0], "exists", "k"), reply.Integer(0))
		if wrote := leader.raft.LastIndex() - before; wrote != 1 {
			t.Errorf("%d entries for the end of one lease", wrote)
		}
	})
}

// TestLeaseExpires checks that an entry ends a lease in time, without a command of a client.
func TestLeaseExpires(t *testing.T) {
	var mu sync.Mutex
	var expired []time.Time
	inBubble(t, 3, func(cfg *Config) {
		cfg.KeyEvents = true
		cfg.OnEvents = func(events []fsm.Event) {
			mu.Lock()
			defer mu.Unlock()
			for _, e := range events {
				if e.Name == "expired" && e.Key == "k" {
					expired = append(expired, time.Now())
				}
			}
		}
	}, func(t *testing.T, nodes []*Node) {
		began := time.Now()
		do(t, nodes[1], "set", "k", "v", "px", "1500")
		<-time.After(1490 * time.Millisecond)
		wantReply(t, do(t, nodes[2], "get", "k"), reply.String("v"))
		<-time.After(20 * time.Millisecond)
		wantReply(t, do(t, nodes[2], "get", "k"), reply.Null)
		<-time.After(time.Second)
		mu.Lock()
		defer mu.Unlock()
		if len(expired) != 3 {
			t.Fatalf("%d expired events, want one on each of three nodes", len(expired))
		}
		for _, at := range expired {
			if took := at.Sub(began); took < 1500*time.Millisecond || took > 1520*time.Millisecond {
				t.Errorf("expired event after %v", took)
			}
		}
	})
}

// TestStarvedLeaderHandsOver checks that a leader that is starved for more than half of ten seconds hands over.
func TestStarvedLeaderHandsOver(t *testing.T) {
	began := time.Now()
	var starving atomic.Pointer[string]
	inBubble(t, 3, func(cfg *Config) {
		id := cfg.NodeID
		last, shown := time.Duration(0), time.Duration(0)
		var mu sync.Mutex
		cfg.Mono = func() time.Duration {
			mu.Lock()
			defer mu.Unlock()
			now := time.Since(began)
			passed := now - last
			if node := starving.Load(); node != nil && *node == id {
				passed *= 10 // the process runs for a tenth of the time
			}
			last, shown = now, shown+passed
			return shown
		}
	}, func(t *testing.T, nodes []*Node) {
		var leader *Node
		for _, n := range nodes {
			if n.leader.Term() != nil {
				leader = n
			}
		}
		starving.Store(&leader.cfg.NodeID)
		eventually(t, 15*time.Second, "another node leads", func() bool { return leader.leader.Term() == nil })
		if leader.Status().LostTime < time.Second {
			t.Errorf("only %v were lost", leader.Status().LostTime)
		}
		wantReply(t, do(t, leader, "incr", "c"), reply.Integer(1))
	})
}

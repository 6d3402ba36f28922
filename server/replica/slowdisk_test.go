package replica

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
)

// slowDisks makes the writes to the log slow on some nodes. Their ids are in nodes, each between spaces.
func slowDisks(nodes *atomic.Pointer[string], takes time.Duration) func(*Config) {
	return func(cfg *Config) {
		id := " " + cfg.NodeID + " "
		cfg.testFault = func(op string) error {
			if ids := nodes.Load(); op == "append" && ids != nil && strings.Contains(*ids, id) {
				<-time.After(takes)
			}
			return nil
		}
	}
}

// TestLeaderWithASlowDisk checks that a leader is replaced if its disk is slow, but not so slow that the node ends, and that
// it doesn't lead again.
func TestLeaderWithASlowDisk(t *testing.T) {
	for _, takes := range []time.Duration{700 * time.Millisecond, 1500 * time.Millisecond, 4 * time.Second} {
		t.Run(takes.String(), func(t *testing.T) {
			var slow atomic.Pointer[string]
			inBubble(t, 3, slowDisks(&slow, takes), func(t *testing.T, nodes []*Node) {
				leader := leaderOf(nodes)
				do(t, leader, "set", "lease", "v", "px", "600000") // its checkpoints are written
				ids := " " + leader.cfg.NodeID + " "
				slow.Store(&ids)
				began := time.Now()
				eventually(t, 5*time.Second, "another node leads", func() bool {
					return slices.ContainsFunc(nodes, func(n *Node) bool { return n != leader && n.leader.Term() != nil })
				})
				t.Logf("after %v", time.Since(began))
				eventually(t, 3*takes, "the former leader follows", func() bool { return leader.follower.ServedBy() != "" })
				began = time.Now()
				wantReply(t, do(t, leader, "incr", "c"), reply.Integer(1))
				if took := time.Since(began); took > takes {
					t.Errorf("a command still takes %v", took)
				}
				<-time.After(2 * time.Minute)
				if leaderOf(nodes) == leader {
					t.Error("the former leader leads again")
				}
			})
		})
	}
}

// TestAllDisksAreSlow checks that the leader stays, and stays ready, if all disks are slow.
func TestAllDisksAreSlow(t *testing.T) {
	for _, takes := range []time.Duration{400 * time.Millisecond, 1500 * time.Millisecond} {
		t.Run(takes.String(), func(t *testing.T) {
			var slow atomic.Pointer[string]
			inBubble(t, 3, slowDisks(&slow, takes), func(t *testing.T, nodes []*Node) {
				do(t, nodes[0], "set", "lease", "v", "px", "6000000")
				leader, others := roles(t, nodes)
				term := leader.raft.Term()
				all := " n1  n2  n3 "
				slow.Store(&all)
				for end := time.Now().Add(2 * time.Minute); time.Now().Before(end); {
					do(t, others[0], "incr", "c")
					if err := leader.Ready(); err != nil || !leader.raft.IsLeaderIn(term) {
						t.Fatalf("term %d became %d; the leader says %v", term, leader.raft.Term(), err)
					}
				}
			})
		})
	}
}

// TestReadsDuringALongWrite checks that a leader sends heartbeats during a long write to its log, however many reads wait for
// them. It keeps its term, and the reads are answered meanwhile.
func TestReadsDuringALongWrite(t *testing.T) {
	var slow atomic.Pointer[string]
	inBubble(t, 3, slowDisks(&slow, 4*time.Second), func(t *testing.T, nodes []*Node) {
		leader := leaderOf(nodes)
		do(t, leader, "set", "k", "v", "px", "600000")
		<-time.After(time.Minute)
		term := leader.raft.Term()
		ids := " n1  n2  n3 " // or it would be replaced
		slow.Store(&ids)
		written := make(chan error, 8)
		for range cap(written) {
			go func() {
				_, err := leader.Do(t.Context(), client("w"), cmds("set", "other", "v"))
				written <- err
			}()
			<-time.After(time.Millisecond)
		}
		reads, longest, took := 0, time.Duration(0), make(chan time.Duration)
		for end := time.Now().Add(9 * time.Second); time.Now().Before(end); reads++ {
			go func() {
				began := time.Now()
				wantReply(t, do(t, leader, "get", "k"), reply.String("v"))
				took <- time.Since(began)
			}()
			<-time.After(time.Millisecond)
		}
		for range reads {
			longest = max(longest, <-took)
		}
		for range cap(written) {
			if err := <-written; err != nil {
				t.Error(err)
			}
		}
		if now := leader.raft.Term(); now != term || longest > leader.cfg.Heartbeat {
			t.Errorf("term %d became %d; of %d reads one took %v", term, now, reads, longest)
		}
	})
}

// TestHungAlone checks that a node turns new clients away only while the other nodes serve, and also between two hung writes.
func TestHungAlone(t *testing.T) {
	var slow atomic.Pointer[string]
	var refuses atomic.Bool
	inBubble(t, 3, func(cfg *Config) {
		slowDisks(&slow, 20*time.Second)(cfg)
		if cfg.NodeID == "n1" {
			cfg.OnHungAlone = refuses.Store
		}
	}, func(t *testing.T, nodes []*Node) {
		do(t, nodes[0], "set", "lease", "v", "px", "600000")
		for ids, lasts := range map[string]int{" n1 ": 50, " n1  n2  n3 ": 10} {
			slow.Store(&ids)
			<-time.After(7 * time.Second)
			for range lasts {
				if leader, alone := nodes[0].Status().Leader, ids == " n1 "; refuses.Load() != alone || !alone && leader != "" {
					t.Errorf("with hung disks at%s, n1 refuses clients: %v, and names the leader %q", ids, refuses.Load(), leader)
				}
				<-time.After(time.Second)
			}
			slow.Store(nil)
			<-time.After(time.Minute)
			ready(t, nodes[0])
			if refuses.Load() {
				t.Error("n1 refuses clients after its disk has recovered")
			}
		}
	})
}

// TestHaltedNodeAcceptsClients checks that a node that halts while its disk hangs opens its ports again, to give clients the reason.
func TestHaltedNodeAcceptsClients(t *testing.T) {
	var slow atomic.Pointer[string]
	var refuses atomic.Bool
	inBubble(t, 3, func(cfg *Config) {
		slowDisks(&slow, 20*time.Second)(cfg)
		cfg.OnHungAlone = refuses.Store
	}, func(t *testing.T, nodes []*Node) {
		do(t, nodes[0], "set", "lease", "v", "px", "600000")
		ids := " n1 "
		slow.Store(&ids)
		eventually(t, 10*time.Second, "n1 refuses clients", refuses.Load)
		nodes[0].halt(ErrClosed)
		eventually(t, time.Minute, "n1 accepts clients", func() bool { return !refuses.Load() })
	})
}

package replica

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/tests/freeport"
)

// duringEarlyCommit runs a test on three distant nodes, while the leader has sent an early commit that no follower can write for 4 s.
// prepare runs before that, and returns the test.
func duringEarlyCommit(t *testing.T, prepare func(t *testing.T, c *cluster) func(leader, follower *Node)) {
	inVirtualTime(t, func(t *testing.T) {
		var slow atomic.Pointer[string]
		c := newCluster(t, 3, slowDisks(&slow, 4*time.Second), func(cfg *Config) {
			cfg.CountsSubscribers = func(string) bool { return true }
		})
		networkOf(t).Delay(localhost, localhost, 5*time.Millisecond)
		test := prepare(t, c)
		leader, followers := roles(t, c.nodes)
		eventually(t, time.Minute, "the leader has measured the delay", func() bool {
			return leader.progress.RoundTrip([]string{followers[0].cfg.NodeID}) >= 10*time.Millisecond
		})
		ids := " " + followers[0].cfg.NodeID + " " + followers[1].cfg.NodeID + " "
		slow.Store(&ids)
		defer slow.Store(nil)
		go func() { _, _ = followers[0].Do(t.Context(), client("x"), cmds("set", "", "v")) }() // any outcome is allowed
		eventually(t, time.Second, "the leader sends an early commit", func() bool {
			return leader.progress.EarlyCommit(leader.raft.Term()) > leader.raft.CommitIndex()
		})
		test(leader, followers[0])
	})
}

// TestContactDuringAnEarlyCommit checks that leases and counts of subscribers don't wait for the followers' disks.
func TestContactDuringAnEarlyCommit(t *testing.T) {
	duringEarlyCommit(t, func(t *testing.T, _ *cluster) func(leader, follower *Node) {
		return func(leader, follower *Node) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			for role, n := range map[string]*Node{"leader": leader, "follower": follower} {
				if err := n.ConfirmContact(ctx); err != nil {
					t.Errorf("the %s's lease: %v", role, err)
				}
				if answers, err := n.Survey(ctx, "count"); err != nil || len(answers) != 2 {
					t.Errorf("the %s's count: %q, %v", role, answers, err)
				}
			}
			// Releases since 0.3.0 renew their lease with this read.
			if _, err := follower.Do(ctx, fsm.Client{User: fsm.System}, cmds("exists", "")); err != nil {
				t.Errorf("the lease of an earlier release: %v", err)
			}
		}
	})
}

// TestStateDuringAnEarlyCommit checks that the requests which resemble a proof of contact wait for the entry (promise 5).
func TestStateDuringAnEarlyCommit(t *testing.T) {
	for name, seesWrite := range map[string]func(ctx context.Context, leader, follower *Node) (bool, error){
		"a client's read": func(ctx context.Context, _, follower *Node) (bool, error) {
			return exists(ctx, follower, client("x"), cmds("exists", ""))
		},
		"a node's read": func(ctx context.Context, leader, _ *Node) (bool, error) {
			return exists(ctx, leader, fsm.Client{User: fsm.System}, cmds("exists", "", "other"))
		},
		"a member's index": func(ctx context.Context, leader, follower *Node) (bool, error) {
			early := leader.progress.EarlyCommit(leader.raft.Term())
			index, err := follower.members.Reached(ctx)
			return index >= early, err
		},
	} {
		t.Run(name, func(t *testing.T) {
			duringEarlyCommit(t, func(t *testing.T, _ *cluster) func(leader, follower *Node) {
				return func(leader, follower *Node) {
					ctx, cancel := context.WithTimeout(t.Context(), time.Second)
					defer cancel()
					if sees, err := seesWrite(ctx, leader, follower); err == nil && !sees {
						t.Error("the answer lacks a write that a follower may have acknowledged")
					}
				}
			})
		})
	}
}

func exists(ctx context.Context, n *Node, from fsm.Client, read []fsm.Command) (bool, error) {
	answers, err := n.Do(ctx, from, read)
	return err == nil && answers[0].Value.Int > 0, err
}

// TestRivalDuringAnEarlyCommit checks that a node with a cluster of its own halts beside one whose followers' disks stall (promise 1).
func TestRivalDuringAnEarlyCommit(t *testing.T) {
	duringEarlyCommit(t, func(t *testing.T, c *cluster) func(leader, follower *Node) {
		cfg := testConfig(t, "n4", t.TempDir())
		cfg.RaftListen = freeport.Addrs(t, 1)[0]
		alone := start(t, cfg)
		wantReply(t, do(t, alone, "set", "lock", "bob"), reply.OK)
		if err := alone.Close(); err != nil {
			t.Fatal(err)
		}
		return func(leader, _ *Node) {
			cfg.Join = leader.cfg.RaftListen
			began := time.Now()
			startHalted(t, cfg, "both would grant the same locks")
			if took := time.Since(began); took > time.Second {
				t.Errorf("it halted only after %v", took)
			}
		}
	})
}

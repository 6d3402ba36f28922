package replica

import (
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// TestStallNeedsAQuorum checks that a leader is replaced if a quorum can't reach it, although it serves the rest, and not for fewer.
func TestStallNeedsAQuorum(t *testing.T) {
	for blocked, replaced := range map[int]bool{2: false, 3: true} {
		behindFirewall(t, 5, nil, func(f *failover) {
			term := f.leader.raft.Term()
			f.set(drops, f.leader, f.others[4-blocked:]...)
			<-time.After(5 * time.Second)
			if f.leader.raft.IsLeaderIn(term) == replaced {
				f.t.Errorf("%d of 5 nodes can't reach the leader; it was replaced: %v", blocked, !replaced)
			}
		})
	}
}

// TestStallBesideABlockedFollower checks that the best candidate holds up no election if it can't reach the voters.
func TestStallBesideABlockedFollower(t *testing.T) {
	behindFirewall(t, 5, nil, func(f *failover) {
		for _, n := range f.others[:3] {
			f.set(drops, n, f.others[3])
		}
		f.set(drops, f.leader, f.others...)
		eventually(f.t, 8*time.Second, "another node leads", func() bool { return leaderOf(f.others) != nil })
	})
}

// TestStallsBackOff checks that elections become rare if each leader is slow, as under a load that follows the leader.
func TestStallsBackOff(t *testing.T) {
	var slow atomic.Pointer[string]
	inBubble(t, 3, slowDisks(&slow, time.Second), func(t *testing.T, nodes []*Node) {
		do(t, nodes[0], "set", "lease", "v", "px", "600000")
		changes := 0 // a split vote is one change, but an early election on two nodes
		for end := time.Now().Add(3 * time.Minute); time.Now().Before(end); <-time.After(clockTick) {
			if l := leaderOf(nodes); l != nil {
				ids := " " + l.cfg.NodeID + " "
				if old := slow.Swap(&ids); old != nil && *old != ids {
					changes++
				}
			}
		}
		if elections := earlyElections(nodes); elections < 2 || elections > 2*7 || changes > 7 {
			t.Errorf("%d early elections and %d changes of leader in three minutes, want 2 to 14 and at most 7", elections, changes)
		}
	})
}

// TestSeparateStalls checks that elections don't back off while they help.
func TestSeparateStalls(t *testing.T) {
	behindFirewall(t, 3, nil, func(f *failover) {
		for range 6 {
			f.set(drops, f.leader, f.others...)
			eventually(f.t, 4*time.Second, "another node leads", func() bool { return leaderOf(f.others) != nil })
			f.set(nil, f.leader, f.others...)
			<-time.After(20 * time.Second)
			f.leader, f.others = roles(f.t, append(f.others, f.leader))
		}
	})
}

// TestBrokenLinkIsLogged checks that both ends log a link that is broken in one direction, and that the follower logs its recovery.
func TestBrokenLinkIsLogged(t *testing.T) {
	var log logBuffer
	behindFirewall(t, 3, func(cfg *Config) { cfg.Log = slog.New(slog.NewTextHandler(&log, nil)) }, func(f *failover) {
		wantLog := func(text string) {
			eventually(f.t, 10*time.Second, "the log says "+text, func() bool { return strings.Contains(log.String(), text) })
		}
		f.set(drops, f.others[0], f.leader)
		wantLog("this node can't serve")
		wantLog("the link " + f.leader.cfg.NodeID + " -> " + f.others[0].cfg.NodeID + " is broken")
		f.set(nil, f.others[0], f.leader)
		wantLog("this node is serving clients again")
	})
}

// TestSlowFollowerIsNotReady checks that it stays so between its writes, that the leader names its disk, and that the others stay ready.
func TestSlowFollowerIsNotReady(t *testing.T) {
	var slow atomic.Pointer[string]
	inBubble(t, 3, slowDisks(&slow, 1500*time.Millisecond), func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		ids := " " + others[0].cfg.NodeID + " "
		slow.Store(&ids)
		do(t, leader, "set", "lease", "v", "px", "600000")
		<-time.After(time.Second)
		for range 100 {
			for i, m := range leader.Status().Members {
				isSlow := nodes[i] == others[0]
				if err := nodes[i].Ready(); (err != nil) != isSlow || strings.Contains(m.Fault, "the disk is slow") != isSlow {
					t.Fatalf("%s says %v, and the leader says %q of it", m.Node, err, m.Fault)
				}
			}
			began := time.Now()
			if err := others[0].AwaitCurrent(t.Context()); time.Since(began) > 0 {
				t.Fatalf("a new client has waited %v for %v", time.Since(began), err)
			}
			<-time.After(clockTick)
		}
		slow.Store(nil)
		ready(t, others[0])
	})
}

// TestRefusalWithoutAQuorum checks that commands wait for a leader at first, and are refused at once later.
func TestRefusalWithoutAQuorum(t *testing.T) {
	const wait = 300 * time.Millisecond
	behindFirewall(t, 3, func(cfg *Config) { cfg.NoLeaderWait = wait }, func(f *failover) {
		f.killLast()
		f.killLeader()
		n := f.others[0]
		refusedAfter := func(args ...string) time.Duration {
			began := time.Now()
			if _, err := n.Do(f.t.Context(), client("x"), cmds(args...)); !errors.Is(err, ErrNoLeader) {
				f.t.Errorf("%s: %v", args[0], err)
			}
			return time.Since(began)
		}
		<-time.After(3 * n.cfg.Heartbeat)
		if took := refusedAfter("incr", "c"); took < wait {
			f.t.Errorf("refused after %v while an election may still succeed", took)
		}
		<-time.After(2 * n.cfg.Heartbeat)
		began := time.Now()
		refusedAfter("incr", "c")
		refusedAfter("get", "c")
		if !errors.Is(n.AwaitCurrent(f.t.Context()), ErrNoLeader) || !errors.Is(n.CatchUp(f.t.Context()), ErrNoLeader) || time.Since(began) > 0 {
			f.t.Errorf("not all were refused at once: %v have passed", time.Since(began))
		}
	})
}

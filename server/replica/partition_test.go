package replica

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/testenv/simnet"
)

// newFaultyCluster returns a cluster for network faults. Commands wait this long for a leader, and half as long again for an
// answer.
func newFaultyCluster(t *testing.T, wait time.Duration) *cluster {
	return newCluster(t, 3, onOwnHost(t), func(cfg *Config) { cfg.NoLeaderWait, cfg.AnswerWait = wait, wait+wait/2 })
}

// TestCommandsOfACutOffLeader checks that commands that a leader has appended have an unknown outcome if it is cut off: they
// have not failed. They run at most once, and not after the client has its answer and they were cancelled.
func TestCommandsOfACutOffLeader(t *testing.T) { inVirtualTime(t, testCommandsOfACutOffLeader) }

func testCommandsOfACutOffLeader(t *testing.T) {
	c := newFaultyCluster(t, 400*time.Millisecond)
	var total outcomes
	for range 3 {
		l := c.leader()
		leader, addr := c.nodes[l], c.cfgs[l].RaftListen
		before := total.acked.Load()
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				for total.incr(t, leader, "c") {
				}
			})
		}
		eventually(t, 5*time.Second, "some are acknowledged", func() bool { return total.acked.Load() > before+100 })
		networkOf(t).Isolate(addr)
		wg.Wait()
		if _, err := leader.Do(t.Context(), client("x"), cmds("get", "c")); !errors.Is(err, ErrNoLeader) {
			t.Fatalf("a read on a leader that is cut off: %v", err)
		}
		other := c.nodes[c.another(l)]
		eventually(t, 5*time.Second, "another leader serves", func() bool {
			_, err := other.Do(t.Context(), client("x"), cmds("incrby", "c", "0"))
			return err == nil
		})
		networkOf(t).Rejoin(addr)
		ready(t, leader)
		// The outcome of all earlier commands is known once a later one is answered.
		eventually(t, 5*time.Second, "the node that was cut off has caught up", func() bool {
			_, err := leader.Do(t.Context(), client("x"), cmds("incrby", "c", "0"))
			return err == nil
		})
		final := do(t, other, "incrby", "c", "0").Int
		total.check(t, final)
		<-time.After(100 * time.Millisecond)
		wantReply(t, do(t, other, "incrby", "c", "0"), reply.Integer(final))
	}
	if total.unknown.Load() == 0 {
		t.Error("no outcome was unknown: no cut met a command")
	}
}

// TestLostAnswersAreUnknown checks that the outcome of a command is unknown if its entry has reached the other nodes and
// their answers are lost. One of them commits it as the next leader.
func TestLostAnswersAreUnknown(t *testing.T) { inVirtualTime(t, testLostAnswersAreUnknown) }

func testLostAnswersAreUnknown(t *testing.T) {
	networks.Store(t, simnet.NewUnbuffered())
	c := newFaultyCluster(t, 400*time.Millisecond)
	l := c.leader()
	leader, addr := c.nodes[l], c.cfgs[l].RaftListen
	var total outcomes
	total.incrConcurrently(t, leader, "c", 4, 5).Wait()
	arrived := func(index uint64) {
		for _, n := range c.nodes {
			eventually(t, time.Second, "the entry has arrived", func() bool { return n.raft.LastIndex() >= index })
		}
	}
	arrived(leader.raft.LastIndex()) // also on the slowest node
	// No answer may be in flight: the leader would wait for it, and not send the next entry to that node.
	synctest.Wait()
	c.hold(simnet.Replies, leader)
	before := leader.raft.LastIndex()
	wg := total.incrConcurrently(t, leader, "c", 4, 1)
	arrived(before + 1)
	networkOf(t).Isolate(addr)
	wg.Wait()
	other := c.nodes[c.another(l)]
	eventually(t, 5*time.Second, "another leader serves", func() bool {
		_, err := other.Do(t.Context(), client("x"), cmds("get", "c"))
		return err == nil
	})
	c.hold(0, leader)
	networkOf(t).Rejoin(addr)
	ready(t, leader)
	final := do(t, leader, "incrby", "c", "0").Int
	total.check(t, final)
	if final == total.acked.Load() || total.unknown.Load() == 0 {
		t.Errorf("counter %d, %d of unknown outcome: no entry arrived without an answer", final, total.unknown.Load())
	}
}

// TestCommandsOfACutOffFollower checks that the commands in flight on a follower that is cut off get their answers if it
// comes back in time.
func TestCommandsOfACutOffFollower(t *testing.T) { inVirtualTime(t, testCommandsOfACutOffFollower) }

func testCommandsOfACutOffFollower(t *testing.T) {
	c := newFaultyCluster(t, 5*time.Second)
	l := c.leader()
	f := c.another(l)
	var total outcomes
	for range 5 {
		before := total.acked.Load()
		wg := total.incrConcurrently(t, c.nodes[f], "c", 20, 20)
		eventually(t, 5*time.Second, "some are acknowledged", func() bool { return total.acked.Load() > before+50 })
		networkOf(t).Isolate(c.cfgs[f].RaftListen)
		<-time.After(30 * time.Millisecond)
		networkOf(t).Rejoin(c.cfgs[f].RaftListen)
		wg.Wait()
		if u := total.unknown.Load() + total.refused.Load(); u > 0 {
			t.Errorf("%d commands have no answer", u)
		}
		total.check(t, do(t, c.nodes[l], "incrby", "c", "0").Int)
	}
}

// TestContextEndsAWait checks that a command whose context has ended leaves the queue.
func TestContextEndsAWait(t *testing.T) { inVirtualTime(t, testContextEndsAWait) }

func testContextEndsAWait(t *testing.T) {
	c := newFaultyCluster(t, 400*time.Millisecond)
	l := c.leader()
	networkOf(t).Isolate(c.cfgs[l].RaftListen)
	eventually(t, 5*time.Second, "the node no longer leads", func() bool { return c.nodes[l].leader.Term() == nil })
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := c.nodes[l].Do(ctx, fsm.Client{}, cmds("incr", "c")); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v", err)
	}
	if _, err := c.nodes[l].Do(ctx, fsm.Client{}, cmds("get", "c")); !errors.Is(err, context.Canceled) {
		t.Fatalf("got %v", err)
	}
	if waits := c.nodes[l].counters.QueueCommands.Load(); waits != 0 {
		t.Fatalf("%d commands wait", waits)
	}
}

// TestLossOfTheMajority checks that a command returns an error within 4 s if the majority is lost, also on the leader. Most
// lock libraries hang up after 1 to 5 s.
func TestLossOfTheMajority(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		leader := leaderOf(nodes)
		for _, n := range nodes {
			networkOf(t).Isolate(n.cfg.NodeID)
		}
		var wg sync.WaitGroup
		for _, n := range nodes {
			wg.Go(func() {
				began := time.Now()
				_, err := n.Do(t.Context(), client("x"), cmds("set", "lock of "+n.cfg.NodeID, "v", "nx", "px", "30000"))
				if took := time.Since(began); err == nil || took > 4*time.Second {
					t.Errorf("%s: %v after %v, want an error within 4 s", n.cfg.NodeID, err, took)
				}
				if n == leader && !errors.Is(err, ErrUnknownOutcome) {
					t.Errorf("%v for a command in the leader's log, want %v", err, ErrUnknownOutcome)
				}
			})
		}
		wg.Wait()
		for _, n := range nodes {
			networkOf(t).Rejoin(n.cfg.NodeID)
		}
	})
}

// TestNodeCatchesUpAtOnce checks that a node that was cut off gets the missing entries as soon as it is back, however long
// that took. Then the next node may be stopped.
func TestNodeCatchesUpAtOnce(t *testing.T) {
	for _, away := range []time.Duration{time.Second, 5 * time.Second, 10 * time.Second, 20 * time.Second, 30 * time.Second, 64 * time.Second} {
		inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
			leader, others := roles(t, nodes)
			networkOf(t).Isolate(others[0].cfg.NodeID)
			for range 10 {
				do(t, leader, "incr", "c")
				<-time.After(away / 10)
			}
			networkOf(t).Rejoin(others[0].cfg.NodeID)
			ready(t, others[0])
			networkOf(t).Isolate(others[1].cfg.NodeID)
			began := time.Now()
			wantReply(t, do(t, leader, "incr", "c"), reply.Integer(11))
			if took := time.Since(began); took > 100*time.Millisecond {
				t.Errorf("with one node back after %v and the other gone, a command took %v", away, took)
			}
			networkOf(t).Rejoin(others[1].cfg.NodeID)
		})
	}
}

// TestBrokenConnections checks that neither the next command nor the next handover is delayed if all connections between the
// nodes break at once, as after a restart of a switch or a firewall.
func TestBrokenConnections(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		for i := range 20 {
			<-time.After(2*time.Second + time.Duration(i)*37*time.Millisecond)
			for _, n := range nodes {
				networkOf(t).Isolate(n.cfg.NodeID)
			}
			for _, n := range nodes {
				networkOf(t).Rejoin(n.cfg.NodeID)
			}
			leader, _ := roles(t, nodes)
			began := time.Now()
			if i%2 == 1 {
				_, others := leader.raft.Voters()
				_ = leader.raft.TransferLeadership(others[0]) // it may be cut off
			}
			do(t, leader, "incr", "c")
			if took := time.Since(began); took > 100*time.Millisecond {
				t.Errorf("command %d took %v (handover: %v)", i, took, i%2 == 1)
			}
		}
	})
}

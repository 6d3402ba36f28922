package replica

import (
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/internal/transport"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
)

// TestWipedVoterDoesNotVote checks that a wiped voter doesn't help to elect a leader that lacks acknowledged entries, while
// the only node that has them is stopped.
func TestWipedVoterDoesNotVote(t *testing.T) { inVirtualTime(t, testWipedVoterDoesNotVote) }

func testWipedVoterDoesNotVote(t *testing.T) {
	c := newCluster(t, 3)
	leader := c.leader()
	cut := c.another(leader)
	wiped := c.another(leader, cut)
	c.stop(cut)
	wantReply(t, do(t, c.nodes[leader], "set", "l", "tok", "nx", "px", "600000"), reply.OK)
	c.stop(leader)
	c.stop(wiped)
	c.wipe(wiped)
	c.cfgs[wiped].NoLeaderWait, c.cfgs[cut].NoLeaderWait = 100*time.Millisecond, 100*time.Millisecond
	c.start(wiped)
	c.start(cut)
	// This takes as long as many elections.
	for range 15 {
		for _, i := range []int{wiped, cut} {
			if _, err := c.nodes[i].Do(t.Context(), client("x"), cmds("get", "l")); err != ErrNoLeader {
				t.Fatalf("node %d answered %v, without a node that has the log", i+1, err)
			}
		}
	}
	c.start(leader)
	c.ready()
	wantReply(t, do(t, c.nodes[wiped], "get", "l"), reply.String("tok"))
	id := c.cfgs[wiped].NodeID
	eventually(t, 10*time.Second, "the wiped node has its vote back", func() bool {
		votes, _ := voter(c.nodes[c.leader()], id)
		return votes
	})
}

// TestWipedNodeJoinsAnIdleCluster checks that an idle cluster adds a wiped node again within ten seconds, without a command
// of a client, and that its vote then counts.
func TestWipedNodeJoinsAnIdleCluster(t *testing.T) { inVirtualTime(t, testWipedNodeJoinsAnIdleCluster) }

func testWipedNodeJoinsAnIdleCluster(t *testing.T) {
	c := newCluster(t, 3)
	leader := c.leader()
	do(t, c.nodes[leader], "set", "l", "tok", "px", "600000")
	wiped := c.another(leader)
	id, disk := c.cfgs[wiped].NodeID, c.nodes[wiped].self.Get().Disk
	c.stop(wiped)
	c.wipe(wiped)
	c.start(wiped)
	began := time.Now()
	eventually(t, 10*time.Second, "the node votes with its new disk", func() bool {
		votes, _ := voter(c.nodes[leader], id)
		return votes && c.nodes[leader].peers.Match(id, c.nodes[wiped].self.Get().Disk) == peers.SameDisk
	})
	t.Logf("back with a vote after %v", time.Since(began))
	if c.nodes[wiped].self.Get().Disk == disk {
		t.Fatal("a wiped disk kept its id")
	}
	other := c.another(leader, wiped)
	c.stop(other)
	wantReply(t, do(t, c.nodes[wiped], "get", "l"), reply.String("tok"))
	wantReply(t, do(t, c.nodes[wiped], "incr", "c"), reply.Integer(1))
}

// TestWipedNodeHasNoVoteBeforeItHasTheLog checks that a wiped node has no vote, and shows its lag, until its new disk has the
// log. Entries that it acknowledged with the old disk don't count.
func TestWipedNodeHasNoVoteBeforeItHasTheLog(t *testing.T) {
	inVirtualTime(t, testWipedNodeHasNoVoteBeforeItHasTheLog)
}

func testWipedNodeHasNoVoteBeforeItHasTheLog(t *testing.T) {
	c := newCluster(t, 3)
	l := c.leader()
	leader, wiped := c.nodes[l], c.another(l)
	id := c.cfgs[wiped].NodeID
	for range 2 * CaughtUpWithin {
		do(t, leader, "incr", "c")
	}
	c.stop(wiped)
	c.wipe(wiped)
	written := make(chan struct{})
	c.cfgs[wiped].testFault = func(op string) error {
		<-written
		return nil
	}
	began := time.Now()
	c.start(wiped)
	answers := func() transport.MemberProgress {
		p, _ := leader.progress.Member(id, leader.raft.Term())
		return p
	}
	eventually(t, 10*time.Second, "the new disk's node answers heartbeats", func() bool {
		return leader.peers.Match(id, c.nodes[wiped].self.Get().Disk) == peers.SameDisk && answers().Answered.After(began)
	})
	if err := leader.members.Promote(leader.leader.Term()); err != nil {
		t.Fatal(err)
	}
	if votes, known := voter(leader, id); votes || !known {
		t.Errorf("the node has a vote (%v) and no log", votes)
	}
	if lag := answers().Index + CaughtUpWithin; lag > leader.raft.LastIndex() {
		t.Errorf("the node has caught up for the leader: entry %d", answers().Index)
	}
	if c.nodes[wiped].Ready() == nil {
		t.Error("the node is ready: an operator may replace the next disk")
	}
	close(written)
	ready(t, c.nodes[wiped])
	if votes, _ := voter(leader, id); !votes {
		t.Error("the node is ready and has no vote")
	}
}

// TestWipedNodeIsNotReadyWithItsFormerVote checks that a wiped node isn't ready while it has read no more of the log than the
// configuration from before the wipe, in which it has a vote.
func TestWipedNodeIsNotReadyWithItsFormerVote(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		do(t, leader, "set", "k", strings.Repeat("v", 4<<20)) // fills the first message of the log, which has the former configuration
		for range CaughtUpWithin {
			do(t, leader, "incr", "c")
		}
		if err := others[0].Close(); err != nil {
			t.Fatal(err)
		}
		cfg, appends, rest := others[0].cfg, 0, make(chan struct{})
		cfg.Held = storage.NewMemory()
		cfg.testFault = func(op string) error {
			if op == "append" {
				appends++
				if appends > 1 {
					<-rest
				}
			}
			return nil
		}
		wiped := start(t, cfg)
		eventually(t, 10*time.Second, "the node is served and reads the former configuration", func() bool {
			votes, _ := wiped.raft.Voters()
			return votes && wiped.servedBy() != "" && wiped.state.Applied() > 1
		})
		if err := wiped.Ready(); err == nil || !strings.Contains(err.Error(), "non-voter") {
			t.Errorf("with a part of the log Ready returned %v", err)
		}
		if votes, _ := voter(leader, cfg.NodeID); votes {
			t.Error("the leader has given the node its vote")
		}
		close(rest)
		ready(t, wiped)
		if votes, _ := voter(leader, cfg.NodeID); !votes {
			t.Error("the node is ready and has no vote")
		}
		if err := wiped.Close(); err != nil {
			t.Error(err)
		}
	})
}

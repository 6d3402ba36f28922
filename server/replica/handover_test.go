package replica

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/internal/health"
)

// TestLeaderAfterAFailedHandover checks that a leader serves when it leads again after a handover in vain to a member that
// takes no entries.
func TestLeaderAfterAFailedHandover(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		if err := others[0].Close(); err != nil {
			t.Fatal(err)
		}
		end := newHungMember(t, others[0])
		do(t, leader, "incr", "c")
		if err := others[1].Close(); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
		if err := leader.Handover(t.Context()); err == nil {
			t.Error("the leader handed over to a member that takes no entries")
		}
		end()
		other, err := Start(t.Context(), others[1].cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer other.Close()
		id := leader.cfg.NodeID
		eventually(t, 20*time.Second, "the former leader leads again", func() bool {
			if other.raft.IsLeader() {
				_ = other.raft.TransferLeadership(id)
			}
			return leader.raft.IsLeader() && other.raft.Leader() == id
		})
		wantReply(t, do(t, leader, "incr", "c"), reply.Integer(2))
	})
}

func TestHandover(t *testing.T) { inVirtualTime(t, testHandover) }

func testHandover(t *testing.T) {
	c := newCluster(t, 3)
	first := c.leader()
	began := time.Now()
	if err := c.nodes[first].Handover(context.Background()); err != nil {
		t.Fatal(err)
	}
	wantReply(t, do(t, c.nodes[first], "incr", "c"), reply.Integer(1))
	if took := time.Since(began); took > 2*time.Second {
		t.Fatalf("handover and a command took %v", took)
	}
	if c.leader() == first {
		t.Fatal("the former leader leads again at once")
	}
}

// TestResignationEndsWithItsTerm checks that a node that has resigned stays the leader if its successor hands leadership back at once.
func TestResignationEndsWithItsTerm(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		<-time.After(time.Second) // any handover of the start is over
		first, others := roles(t, nodes)
		term := first.raft.Term()
		first.assess(health.Event{Starved: true})
		second, _ := roles(t, others)
		synctest.Wait() // until its followers have answered
		if _, err := second.TransferLeadership(t.Context(), first.cfg.NodeID); err != nil {
			t.Error(err)
		}
		<-time.After(time.Second)
		if !first.raft.IsLeaderIn(term + 2) {
			t.Errorf("%s leads in term %d, want %s in term %d", first.raft.Leader(), first.raft.Term(), first.cfg.NodeID, term+2)
		}
	})
}

// TestHandoverWhileAllNodesEnd checks that it is no failure if leadership ends before it is handed over, as when all nodes are told
// to end at once.
func TestHandoverWhileAllNodesEnd(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		do(t, leader, "set", "lock", "a", "px", "60000")
		for _, n := range others {
			n.Close()
		}
		if err := leader.Handover(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// hangingConn reads nothing once its node hangs, until the test ends.
type hangingConn struct {
	net.Conn
	hangs, ends <-chan struct{}
}

func (c hangingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	select {
	case <-c.hangs:
		<-c.ends
	default:
	}
	return n, err
}

type hangingListener struct {
	net.Listener
	hangs, ends <-chan struct{}
}

func (l hangingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return hangingConn{conn, l.hangs, l.ends}, err
}

// TestHandoverSkipsAHungMember checks that a leader doesn't hand over to a member that hangs. In an idle cluster such a
// member seems to have the whole log.
func TestHandoverSkipsAHungMember(t *testing.T) { inVirtualTime(t, testHandoverSkipsAHungMember) }

func testHandoverSkipsAHungMember(t *testing.T) {
	hangs := map[string]chan struct{}{}
	ends := make(chan struct{})
	c := newCluster(t, 3, func(cfg *Config) {
		stops := make(chan struct{})
		hangs[cfg.NodeID] = stops
		cfg.Listen = func(addr string) (net.Listener, error) {
			l, err := listen(t, addr)
			return hangingListener{l, stops, ends}, err
		}
	})
	defer close(ends)
	l := c.leader()
	hung := c.another(l)
	close(hangs[c.cfgs[hung].NodeID])
	eventually(t, 5*time.Second, "the leader misses the member's answers", func() bool {
		p, _ := c.nodes[l].progress.Member(c.cfgs[hung].NodeID, c.nodes[l].leader.Term().Number)
		return time.Since(p.Answered) > 2*c.cfgs[l].Heartbeat
	})
	if err := c.nodes[l].Handover(context.Background()); err != nil {
		t.Fatal(err)
	}
	wantReply(t, do(t, c.nodes[c.another(l, hung)], "incr", "c"), reply.Integer(1))
}

// TestHandoverToAMemberThatStops checks that a leader accepts commands again soon after a handover to a member that stopped
// answering at that moment.
func TestHandoverToAMemberThatStops(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		if err := others[0].Close(); err != nil {
			t.Fatal(err)
		}
		heir := newFakeMember(t, others[0])
		over := make(chan struct{})
		asked := make(chan struct{}, 1)
		go func() {
			stopped := false
			for {
				select {
				case rpc := <-heir.Consumer():
					switch ask := rpc.Command.(type) {
					case *raft.AppendEntriesRequest:
						if !stopped {
							rpc.Respond(&raft.AppendEntriesResponse{Term: ask.Term, LastLog: ask.PrevLogEntry + uint64(len(ask.Entries)), Success: true}, nil)
						}
					case *raft.TimeoutNowRequest:
						stopped = true
						asked <- struct{}{}
					}
				case <-over:
					return
				}
			}
		}()
		do(t, leader, "incr", "c")
		<-time.After(2 * time.Second)
		result := make(chan error, 1)
		began := time.Now()
		go func() { result <- leader.Handover(t.Context()) }()
		select {
		case <-asked:
		case err := <-result:
			t.Fatalf("the fake member was not asked to lead: %v", err)
		}
		_, err := leader.Do(t.Context(), client("x"), cmds("incr", "c"))
		t.Logf("the command ended after %v: %v", time.Since(began), err)
		if took := time.Since(began); err != nil || took > 2*time.Second {
			t.Errorf("a command took %v: %v", took, err)
		}
		t.Logf("the handover: %v", <-result)
		close(over)
		heir.Close()
	})
}

// TestLateHandover checks that a handover that arrives late, after this node or another one has begun to lead, changes
// nothing.
func TestLateHandover(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		if err := others[0].Close(); err != nil {
			t.Fatal(err)
		}
		former := newFakeMember(t, others[0])
		defer former.Close()
		term := leader.raft.Term()
		for _, n := range []*Node{leader, others[1]} {
			id := n.cfg.NodeID
			ask := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{
				ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(others[0].cfg.NodeID), Addr: []byte(others[0].cfg.NodeID),
			}}
			// It may be refused or ignored.
			_ = former.TimeoutNow(raft.ServerID(id), raft.ServerAddress(id), ask, new(raft.TimeoutNowResponse))
			<-time.After(time.Second)
			if now := leader.raft.Term(); now != term {
				t.Errorf("term %d became %d when %s was asked to take over by a node that doesn't lead", term, now, id)
				term = now
			}
		}
	})
}

// TestTransferLeadership checks that any node can transfer leadership to another one, and that the call returns when that one
// serves.
func TestTransferLeadership(t *testing.T) { inVirtualTime(t, testTransferLeadership) }

func testTransferLeadership(t *testing.T) {
	c := newCluster(t, 3)
	for i := range c.nodes {
		asked, wanted := c.nodes[i], c.cfgs[(i+1)%3].NodeID
		if leader, err := asked.TransferLeadership(t.Context(), wanted); err != nil || leader != wanted {
			t.Fatalf("%s, asked for %s: %q, %v", c.cfgs[i].NodeID, wanted, leader, err)
		}
		wantReply(t, do(t, asked, "incr", "c"), reply.Integer(int64(i+1)))
	}
	former := c.cfgs[c.leader()].NodeID
	if leader, err := c.nodes[0].TransferLeadership(t.Context(), ""); err != nil || leader == former || leader == "" {
		t.Errorf("asked for any other than %s: %q, %v", former, leader, err)
	}
}

// TestTransferToAStoppedMember checks that a transfer to a member that can't lead is refused, and that the leader goes on.
func TestTransferToAStoppedMember(t *testing.T) { inVirtualTime(t, testTransferToAStoppedMember) }

func testTransferToAStoppedMember(t *testing.T) {
	c := newCluster(t, 3)
	leader := c.leader()
	dead := c.another(leader)
	asked := c.nodes[c.another(leader, dead)]
	c.stop(dead)
	eventually(t, 10*time.Second, "the leader misses the member's answers", func() bool {
		s := c.nodes[leader].leader.Term()
		if s == nil {
			return false
		}
		p, _ := c.nodes[leader].progress.Member(c.cfgs[dead].NodeID, s.Number)
		return time.Since(p.Answered) > 2*time.Second
	})
	for _, node := range []string{c.cfgs[dead].NodeID, "n9"} {
		var refused *TransferError
		if to, err := asked.TransferLeadership(t.Context(), node); !errors.As(err, &refused) {
			t.Errorf("asked for %s: %q, %v", node, to, err)
		}
	}
	if now := c.leader(); now != leader {
		t.Errorf("%s leads, not %s", c.cfgs[now].NodeID, c.cfgs[leader].NodeID)
	}
	wantReply(t, do(t, asked, "incr", "c"), reply.Integer(1))
}

// TestRepeatedTransfersInVain checks that repeated transfers to a member that takes no entries don't stop the leader
// (promise 8).
func TestRepeatedTransfersInVain(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		if err := others[0].Close(); err != nil {
			t.Fatal(err)
		}
		end := newHungMember(t, others[0])
		for range 3 {
			var refused *TransferError
			if to, err := leader.TransferLeadership(t.Context(), others[0].cfg.NodeID); !errors.As(err, &refused) {
				t.Errorf("a member that takes no entries: %q, %v", to, err)
			}
		}
		wantReply(t, do(t, leader, "incr", "c"), reply.Integer(1))
		end()
	})
}

// TestFormerLeaderIsElectedAgain checks that a transfer says so, and doesn't time out, if the former leader wins the election.
func TestFormerLeaderIsElectedAgain(t *testing.T) {
	for name, to := range map[string]func(*Node) string{
		"to any member": func(*Node) string { return "" },
		"to one member": func(n *Node) string { return n.cfg.NodeID },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
				leader, others := roles(t, nodes)
				others[0].Close()
				defer newLosingSuccessor(t, others[0])()
				do(t, leader, "incr", "c")
				others[1].Close()
				eventually(t, 10*time.Second, "the leader misses the closed member", func() bool {
					p, _ := leader.progress.Member(others[1].cfg.NodeID, leader.raft.Term())
					return time.Since(p.Answered) > 2*time.Second
				})
				_, err := leader.TransferLeadership(t.Context(), to(others[0]))
				if want := leader.cfg.NodeID + " was elected again: try again"; err == nil || err.Error() != want {
					t.Errorf("got %v, want %q", err, want)
				}
				wantReply(t, do(t, leader, "incr", "c"), reply.Integer(2))
			})
		})
	}
}

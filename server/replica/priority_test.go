package replica

import (
	"bytes"
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/storage"
)

// takeOverMax is how long a preferred node may take to lead once it has caught up.
const takeOverMax = 10 * time.Second

// inRankedBubble is inBubble with three nodes of the priorities 2, 0 and 1. It calls f once the first one leads.
func inRankedBubble(t *testing.T, change func(*Config), f func(t *testing.T, nodes []*Node)) {
	ranked := func(cfg *Config) {
		cfg.LeaderPriority = map[string]int{"n1": 2, "n3": 1}[cfg.NodeID]
		if change != nil {
			change(cfg)
		}
	}
	inBubble(t, 3, ranked, func(t *testing.T, nodes []*Node) {
		wantLeader(t, nodes[0], takeOverMax)
		<-time.After(time.Second) // the followers have connected
		f(t, nodes)
	})
}

func wantLeader(t *testing.T, n *Node, within time.Duration) {
	t.Helper()
	eventually(t, within, n.cfg.NodeID+" leads", func() bool { return n.leader.Term() != nil })
}

// wantSameTerm checks that a node leads without a break for a time.
func wantSameTerm(t *testing.T, n *Node, d time.Duration) {
	t.Helper()
	term := n.raft.Term()
	<-time.After(d)
	if !n.raft.IsLeaderIn(term) {
		t.Fatalf("%s led in term %d; after %v %q leads in term %d", n.cfg.NodeID, term, d, n.raft.Leader(), n.raft.Term())
	}
}

// crashAndRestart closes a node, and starts it again once the others have a leader.
func crashAndRestart(t *testing.T, nodes []*Node, i int) {
	t.Helper()
	if err := nodes[i].Close(); err != nil {
		t.Fatal(err)
	}
	roles(t, slices.Delete(slices.Clone(nodes), i, i+1))
	n, err := Start(t.Context(), nodes[i].cfg)
	if err != nil {
		t.Fatal(err)
	}
	nodes[i] = n
	ready(t, n)
}

// keepLease renews a lease of 2 s three times in its length, until stop is called. It fails the test if the lease is lost.
func keepLease(t *testing.T, n *Node) (stop func()) {
	do(t, n, "set", "lease", "v", "px", "2000")
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-end:
				return
			case <-time.After(2 * time.Second / 3):
			}
			if a, err := n.Do(t.Context(), client("holder"), cmds("pexpire", "lease", "2000")); err != nil || a[0].Value.Int != 1 {
				t.Errorf("the lease is lost: %v, %v", a, err)
				return
			}
		}
	}()
	return func() { close(end); <-ended }
}

// TestPreferredNodeLeadsAgain checks that leadership returns after a crash and after an operator's transfer, by one handover, and stays.
func TestPreferredNodeLeadsAgain(t *testing.T) {
	inRankedBubble(t, nil, func(t *testing.T, nodes []*Node) {
		defer keepLease(t, nodes[1])()
		crashAndRestart(t, nodes, 0)
		wantLeader(t, nodes[0], takeOverMax)
		if _, err := nodes[2].TransferLeadership(t.Context(), "n2"); err != nil {
			t.Fatal(err)
		}
		term := nodes[1].raft.Term()
		wantLeader(t, nodes[0], takeOverMax)
		if now := nodes[0].raft.Term(); now != term+1 {
			t.Errorf("it took %d terms", now-term)
		}
		wantSameTerm(t, nodes[0], 20*time.Second)
		for i, want := range [][]int{{2, 0, 1}, {-1, 0, -1}} {
			var got []int
			for _, m := range nodes[i].Status().Members {
				got = append(got, m.Priority)
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s shows the priorities %v, want %v", nodes[i].cfg.NodeID, got, want)
			}
		}
	})
}

func TestEqualPrioritiesMoveNothing(t *testing.T) {
	inBubble(t, 3, func(cfg *Config) { cfg.LeaderPriority = 7 }, func(t *testing.T, nodes []*Node) {
		<-time.After(time.Second) // any handover of the start is over
		wantSameTerm(t, leaderOf(nodes), 2*takeOverMax)
	})
}

// TestPreferredNodeThatKeepsFailing checks that a node which fails whenever it leads gets the leadership ever more rarely, while the next
// best one gets it soon.
func TestPreferredNodeThatKeepsFailing(t *testing.T) {
	for _, fault := range []string{"crash", "link"} {
		t.Run(fault, func(t *testing.T) {
			inRankedBubble(t, nil, func(t *testing.T, nodes []*Node) {
				if nodes[0].raft.Term() > 3 { // it may have led and resigned during the bootstrap, which counts as a failure
					<-time.After(time.Hour)
				}
				for _, wait := range []time.Duration{5 * time.Second, 5 * time.Second, 20 * time.Second, 80 * time.Second} {
					if fault == "crash" {
						crashAndRestart(t, nodes, 0)
					} else {
						networkOf(t).Isolate("n1")
						roles(t, nodes[1:])
						networkOf(t).Rejoin("n1")
					}
					back := time.Now()
					if wait > takeOverMax {
						wantLeader(t, nodes[2], takeOverMax)
					}
					eventually(t, wait+takeOverMax, "n1 leads again", func() bool { return nodes[0].leader.Term() != nil && time.Since(back) > time.Second })
					if took := time.Since(back); took < wait-time.Second {
						t.Fatalf("n1 leads after %v, want %v", took, wait)
					}
					<-time.After(time.Second)
				}
			})
		})
	}
}

// deafConn is a connection of raft that answers a request to take over by itself, if swallows returns true.
type deafConn struct {
	net.Conn
	swallows func() bool
	answer   bytes.Buffer
}

func (c *deafConn) Write(b []byte) (int, error) {
	const timeoutNow = 3 // raft's type of the message
	if len(b) > 0 && b[0] == timeoutNow && bytes.Contains(b, []byte("ProtocolVersion")) && c.swallows() {
		c.answer.Write([]byte{0xa0, 0x80}) // MessagePack: no error, and an empty response
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c *deafConn) Read(b []byte) (int, error) {
	if c.answer.Len() > 0 {
		return c.answer.Read(b)
	}
	return c.Conn.Read(b)
}

// TestFailedHandoversBackOff checks that a preferred member that agrees to take over and doesn't is asked ever more rarely. Raft then takes
// no renewals for longer than the lease lasts, and the lease is kept all the same.
func TestFailedHandoversBackOff(t *testing.T) {
	var deaf atomic.Bool
	var asked atomic.Int64
	change := func(cfg *Config) {
		cfg.Heartbeat = time.Second
		dial := cfg.Dial
		cfg.Dial = func(ctx context.Context, to string) (net.Conn, error) {
			conn, err := dial(ctx, to)
			return &deafConn{Conn: conn, swallows: func() bool { return to == "n1" && deaf.Load() && asked.Add(1) > 0 }}, err
		}
	}
	inRankedBubble(t, change, func(t *testing.T, nodes []*Node) {
		deaf.Store(true)
		if _, err := nodes[0].TransferLeadership(t.Context(), "n3"); err != nil {
			t.Fatal(err)
		}
		defer keepLease(t, nodes[1])()
		wantSameTerm(t, nodes[2], 90*time.Second)
		if n := asked.Load(); n != 3 {
			t.Errorf("n1 was asked %d times in 90 s, want 3", n)
		}
	})
}

// TestPriorityYields checks that a preferred node doesn't lead while it has a reason to resign, that the next best one does, and that it
// leads again afterwards.
func TestPriorityYields(t *testing.T) {
	for _, reason := range []string{"slow disk", "starved"} {
		t.Run(reason, func(t *testing.T) {
			var slow atomic.Pointer[string]
			var holds atomic.Bool
			var lost atomic.Int64
			change := func(cfg *Config) {
				slowDisks(&slow, 700*time.Millisecond)(cfg)
				if mono := cfg.Mono; cfg.NodeID == "n1" {
					cfg.Mono = func() time.Duration { return mono() + time.Duration(lost.Load()) }
				}
			}
			inRankedBubble(t, change, func(t *testing.T, nodes []*Node) {
				do(t, nodes[0], "set", "lease", "v", "px", "6000000") // its checkpoints are written
				holds.Store(true)
				defer holds.Store(false)
				if ids := " n1 "; reason == "slow disk" {
					slow.Store(&ids)
				} else {
					go func() {
						for ; holds.Load(); <-time.After(300 * time.Millisecond) {
							lost.Add(int64(800 * time.Millisecond))
						}
					}()
				}
				eventually(t, 21*time.Second, "n1 resigns", func() bool { return !nodes[0].raft.IsLeader() })
				wantLeader(t, nodes[2], time.Second)
				wantSameTerm(t, nodes[2], 40*time.Second)
				holds.Store(false)
				slow.Store(nil)
				wantLeader(t, nodes[0], 21*time.Second+takeOverMax)
			})
		})
	}
}

// TestSlowDiskOfAnIdlePreferredNode checks that a slow disk is noticed before the handover, also if nothing is written.
func TestSlowDiskOfAnIdlePreferredNode(t *testing.T) {
	var slow atomic.Pointer[string]
	inRankedBubble(t, slowDisks(&slow, 700*time.Millisecond), func(t *testing.T, nodes []*Node) {
		if _, err := nodes[0].TransferLeadership(t.Context(), "n3"); err != nil {
			t.Fatal(err)
		}
		ids := " n1 "
		slow.Store(&ids)
		wantSameTerm(t, nodes[2], 30*time.Second)
		slow.Store(nil)
		wantLeader(t, nodes[0], takeOverMax)
	})
}

// TestShutdownPrefersTheBestRemainingNode checks that a node that shuts down gets the leadership neither back nor from the next one.
func TestShutdownPrefersTheBestRemainingNode(t *testing.T) {
	inRankedBubble(t, nil, func(t *testing.T, nodes []*Node) {
		for _, step := range [][2]*Node{{nodes[0], nodes[2]}, {nodes[2], nodes[1]}} {
			step[0].Leave()
			if err := step[0].Handover(t.Context()); err != nil {
				t.Fatal(err)
			}
			wantLeader(t, step[1], time.Second)
			wantSameTerm(t, step[1], takeOverMax)
		}
		wantReply(t, do(t, nodes[0], "incr", "c"), reply.Integer(1))
	})
}

// TestPreferredNodeBehindABrokenLink checks that a node doesn't get the leadership while it would not serve another node's clients.
func TestPreferredNodeBehindABrokenLink(t *testing.T) {
	var broken atomic.Bool
	change := func(cfg *Config) {
		from, dial := cfg.NodeID, cfg.Dial
		cfg.Dial = func(ctx context.Context, to string) (net.Conn, error) {
			if broken.Load() && from != "n3" && to != "n3" && from != to {
				return nil, errors.New("no route")
			}
			return dial(ctx, to)
		}
	}
	inRankedBubble(t, change, func(t *testing.T, nodes []*Node) {
		if _, err := nodes[0].TransferLeadership(t.Context(), "n3"); err != nil {
			t.Fatal(err)
		}
		broken.Store(true)
		wantSameTerm(t, nodes[2], 30*time.Second)
		broken.Store(false)
		wantLeader(t, nodes[0], takeOverMax)
	})
}

// TestReplayingNodeIsPassedOver checks that a preferred node that has the whole log doesn't get the leadership before it has applied it.
func TestReplayingNodeIsPassedOver(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, outlastStalls, func(cfg *Config) { cfg.Held = storage.NewMemory() })
	first := c.leader()
	late := c.another(first)
	leader, id := c.nodes[first], c.cfgs[late].NodeID
	third := c.nodes[c.another(first, late)]
	eventually(t, 10*time.Second, "the third node is fit", func() bool { return third.health().Fit })
	third.follower.SendInfo() // the leader has it before the next command
	do(t, third, "eval", "redis.log(redis.LOG_WARNING, 'held') return 1", "0")
	eventually(t, 10*time.Second, "the script is in the log", func() bool { return c.nodes[late].raft.LastIndex() == leader.raft.LastIndex() })
	c.stop(late)
	held := make(chan struct{})
	defer close(held)
	c.cfgs[late].LeaderPriority, c.cfgs[late].ScriptLog = 1, func(int, string) { <-held }
	c.start(late)
	eventually(t, 20*time.Second, "the leader knows the node, which has the log", func() bool {
		p, _ := leader.progress.Member(id, leader.raft.Term())
		return leader.leader.MemberPriority(id) == 1 && p.Index == leader.raft.LastIndex() && time.Since(p.Answered) < time.Second
	})
	term := leader.raft.Term()
	if next, err := leader.TransferLeadership(t.Context(), ""); err != nil || next == id || leader.raft.Term() != term+1 {
		t.Errorf("%q leads %d terms later: %v", next, leader.raft.Term()-term, err)
	}
}

// TestStalledLeaderWaits checks that a preferred node that was replaced for a stall doesn't return at once, although the fault is over.
func TestStalledLeaderWaits(t *testing.T) {
	var slow atomic.Pointer[string]
	inRankedBubble(t, slowDisks(&slow, time.Second), func(t *testing.T, nodes []*Node) {
		ids := " n1 "
		slow.Store(&ids)
		do(t, nodes[0], "set", "lease", "v", "px", "6000000")
		wantLeader(t, nodes[2], 5*time.Second)
		slow.Store(nil)
		wantSameTerm(t, nodes[2], 50*time.Second)
		wantLeader(t, nodes[0], 15*time.Second)
	})
}

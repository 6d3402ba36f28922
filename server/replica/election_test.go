package replica

import (
	"context"
	"fmt"
	"net"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm/reply"
)

// earlyWithin is the virtual time in which an early election ends: a quarter of the heartbeat timeout of inBubble.
const earlyWithin = 50 * time.Millisecond

// firewall decides what becomes of the dials of nodes, also on real sockets. The port of a node that is closed refuses them.
type firewall struct {
	mu    sync.Mutex
	rules map[[2]string]rule // by the addresses of the dialing and the dialed node
	conns map[[2]string][]net.Conn
}

func newFirewall() *firewall {
	return &firewall{rules: map[[2]string]rule{}, conns: map[[2]string][]net.Conn{}}
}

// rule returns the error of a dial, nil to let it pass. It may wait.
type rule func(context.Context) error

func rejects(context.Context) error   { return syscall.ECONNREFUSED }
func resets(context.Context) error    { return syscall.ECONNRESET }
func noRoute(context.Context) error   { return syscall.EHOSTUNREACH }
func drops(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }

func (f *firewall) install(cfg *Config) {
	dial, from := cfg.Dial, cfg.RaftListen
	cfg.Dial = func(ctx context.Context, to string) (net.Conn, error) {
		link := [2]string{from, to}
		f.mu.Lock()
		r := f.rules[link]
		f.mu.Unlock()
		if r != nil {
			if err := r(ctx); err != nil {
				return nil, err
			}
		}
		conn, err := dial(ctx, to)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", err, syscall.ECONNREFUSED)
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		f.conns[link] = append(f.conns[link], conn)
		return heldConn{conn, f}, nil
	}
}

// heldConn writes nothing while the firewall's lock is held. So connections that are closed under that lock end at once, as those of a
// killed process do. Otherwise a follower could see one end, and still get an answer to its probe on another.
type heldConn struct {
	net.Conn
	wall *firewall
}

func (c heldConn) Write(b []byte) (int, error) {
	c.wall.mu.Lock()
	conn := c.Conn
	c.wall.mu.Unlock()
	return conn.Write(b)
}

// set applies a rule to the dials of some nodes to another one, and closes the connections that they have dialed.
func (f *firewall) set(r rule, to *Node, from ...*Node) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range from {
		link := [2]string{n.cfg.RaftListen, to.cfg.RaftListen}
		f.rules[link] = r
		for _, conn := range f.conns[link] {
			conn.Close()
		}
		delete(f.conns, link)
	}
}

// failover is a cluster in a bubble behind a firewall. others are the followers, in the order of their ids.
type failover struct {
	*firewall
	t      *testing.T
	leader *Node
	others []*Node
}

func behindFirewall(t *testing.T, size int, change func(*Config), run func(f *failover)) {
	w := newFirewall()
	inBubble(t, size, func(cfg *Config) {
		cfg.Secrets = []string{"a secret that only the members of this cluster have"}
		w.install(cfg)
		if change != nil {
			change(cfg)
		}
	}, func(t *testing.T, nodes []*Node) {
		f := &failover{firewall: w, t: t}
		f.leader, f.others = roles(t, nodes)
		for _, n := range nodes {
			do(t, n, "set", "k", "v")
		}
		synctest.Wait()
		run(f)
	})
}

func (f *failover) kill(n *Node) {
	f.mu.Lock()
	n.port.Shutdown()
	f.mu.Unlock()
	if err := n.Close(); err != nil {
		f.t.Fatal(err)
	}
}

// killLast kills the follower that would win among equal logs.
func (f *failover) killLast() (n *Node) {
	n, f.others = f.others[len(f.others)-1], f.others[:len(f.others)-1]
	f.kill(n)
	return n
}

// earlyElections returns how many the nodes have begun. A node counts one after raft has begun it, and may serve before that.
func earlyElections(nodes []*Node) (sum uint64) {
	synctest.Wait()
	for _, n := range nodes {
		sum += n.counters.EarlyElections.Load()
	}
	return sum
}

// wantEarly runs a fault, and checks that all followers serve again at once, after one election.
func (f *failover) wantEarly(fault func()) {
	f.t.Helper()
	began, term, before := time.Now(), f.leader.raft.Term(), earlyElections(f.others)
	fault()
	for _, n := range f.others {
		wantReply(f.t, do(f.t, n, "set", "k", "v", "get"), reply.String("v"))
	}
	took, elections := time.Since(began), earlyElections(f.others)-before
	f.leader, f.others = roles(f.t, f.others)
	if now := f.leader.raft.Term(); took > earlyWithin || now != term+1 || elections != 1 {
		f.t.Errorf("served after %v and %d early elections in term %d, want at most %v, one election and term %d", took, elections, now, earlyWithin, term+1)
	}
}

func (f *failover) killLeader() { f.kill(f.leader) }

// TestEarlyElection checks that a leader whose process has ended is replaced long before the heartbeat timeout.
func TestEarlyElection(t *testing.T) {
	for _, c := range []struct {
		name    string
		size    int
		prepare func(f *failover)
	}{
		{"three nodes", 3, func(*failover) {}},
		{"five nodes", 5, func(*failover) {}},
		{"one of five is down", 5, func(f *failover) { f.killLast() }},
		{"the host of one of five is dead", 5, func(f *failover) { f.set(drops, f.killLast(), f.others...) }},
		{"the leader was just elected", 5, func(f *failover) { f.wantEarly(f.killLeader) }},
		{"the higher id lacks entries", 3, func(f *failover) {
			f.set(rejects, f.others[1], f.leader)
			do(f.t, f.leader, "set", "other", "v")
		}},
		{"the best follower is a candidate already", 3, func(f *failover) {
			f.set(rejects, f.others[1], f.leader)
			eventually(f.t, time.Second, "its heartbeat timeout ends", func() bool { return f.others[1].raft.Role() == RoleCandidate })
		}},
		{"two of five lack entries", 5, func(f *failover) {
			f.set(rejects, f.others[3], f.leader)
			do(f.t, f.leader, "set", "other", "v")
			f.set(rejects, f.others[2], f.leader)
			do(f.t, f.leader, "set", "other", "w")
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			behindFirewall(t, c.size, nil, func(f *failover) {
				c.prepare(f)
				f.wantEarly(f.killLeader)
			})
		})
	}
}

// TestEarlyElectionAfterResets checks that the followers try again at once if the listener of the dying process resets their dials.
func TestEarlyElectionAfterResets(t *testing.T) {
	behindFirewall(t, 3, nil, func(f *failover) {
		began := time.Now()
		f.wantEarly(func() {
			f.set(func(ctx context.Context) error {
				if time.Since(began) < time.Millisecond {
					return resets(ctx)
				}
				return nil
			}, f.leader, f.others...)
			f.killLeader()
		})
		if took := time.Since(began); took > 10*time.Millisecond {
			f.t.Errorf("it took %v, as long as the pause before a follower dials again", took)
		}
	})
}

// TestEarlyElectionAfterARestart checks that a leader is replaced at once that was restarted before any follower has dialed it.
func TestEarlyElectionAfterARestart(t *testing.T) {
	for _, raftRuns := range []bool{false, true} {
		t.Run(fmt.Sprint("its raft runs: ", raftRuns), func(t *testing.T) {
			behindFirewall(t, 3, nil, func(f *failover) {
				restarted, cfg := make(chan struct{}), f.leader.cfg
				if !raftRuns { // it waits for the answers of the others before it starts raft
					cfg.Dial = func(ctx context.Context, _ string) (net.Conn, error) { return nil, drops(ctx) }
				}
				f.wantEarly(func() {
					f.set(func(context.Context) error { <-restarted; return nil }, f.leader, f.others...)
					f.killLeader()
					again := start(f.t, cfg)
					synctest.Wait()
					if again.port.IsReady() != raftRuns {
						f.t.Errorf("raft runs: %v", !raftRuns)
					}
					close(restarted)
				})
			})
		})
	}
}

// wantSameLeader checks that no term begins for many heartbeat timeouts.
func (f *failover) wantSameLeader(fault func()) {
	f.t.Helper()
	term := f.leader.raft.Term()
	fault()
	<-time.After(8 * f.leader.cfg.Heartbeat)
	for _, n := range f.others {
		if now := n.raft.Term(); now != term {
			f.t.Errorf("%s went from term %d to %d", n.cfg.NodeID, term, now)
		}
	}
	if !f.leader.raft.IsLeaderIn(term) {
		f.t.Errorf("%s was deposed", f.leader.cfg.NodeID)
	}
}

// TestHealthyLeaderStays checks that no term begins, before a trial has ended, unless a majority is refused by the leader's port and no
// voter reaches it.
func TestHealthyLeaderStays(t *testing.T) {
	for _, c := range []struct {
		name  string
		size  int
		fault func(f *failover)
	}{
		{"one of three is refused", 3, func(f *failover) { f.set(rejects, f.leader, f.others[1]) }},
		{"two of five are refused", 5, func(f *failover) { f.set(rejects, f.leader, f.others[2:]...) }},
		{"three of five are refused, and one reaches it", 5, func(f *failover) { f.set(rejects, f.leader, f.others[1:]...) }},
		{"two of five are refused, and two can't tell", 5, func(f *failover) {
			f.set(resets, f.leader, f.others[:2]...)
			f.set(rejects, f.leader, f.others[2:]...)
		}},
		{"one is refused, and the other has no leader", 3, func(f *failover) {
			f.set(drops, f.others[0], f.leader)
			f.set(resets, f.leader, f.others[0])
			f.set(rejects, f.leader, f.others[1])
		}},
		{"one is refused, and the other is down", 3, func(f *failover) {
			f.killLast()
			f.set(rejects, f.leader, f.others[0])
		}},
		{"a proxy resets all dials", 3, func(f *failover) { f.set(resets, f.leader, f.others...) }},
		{"all connections break", 3, func(f *failover) { f.set(nil, f.leader, f.others...) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			behindFirewall(t, c.size, nil, func(f *failover) { f.wantSameLeader(func() { c.fault(f) }) })
		})
	}
}

// TestOlderVersionAbstains checks that a poll isn't won by a member that takes it for a pre-vote, and grants it as it knows no leader.
func TestOlderVersionAbstains(t *testing.T) {
	behindFirewall(t, 3, func(cfg *Config) { cfg.Secrets = nil }, func(f *failover) {
		old, over, polls := newFakeMember(f.t, f.killLast()), make(chan struct{}), make(chan int)
		defer old.Close()
		go func() {
			for count := 0; ; {
				select {
				case rpc := <-old.Consumer():
					if ask, ok := rpc.Command.(*raft.RequestPreVoteRequest); ok {
						count++
						rpc.Respond(&raft.RequestPreVoteResponse{Term: ask.Term, Granted: true}, nil)
					} else {
						rpc.Respond(nil, raft.ErrRaftShutdown)
					}
				case <-over:
					polls <- count
					return
				}
			}
		}()
		f.wantSameLeader(func() { f.set(rejects, f.leader, f.others[0]) })
		close(over)
		if <-polls == 0 {
			f.t.Error("the member was not polled")
		}
	})
}

// TestHandoverHasOneElection checks that a leader that hands over and exits, as on SIGTERM, causes no early election.
func TestHandoverHasOneElection(t *testing.T) {
	behindFirewall(t, 5, nil, func(f *failover) {
		term := f.leader.raft.Term()
		if err := f.leader.Handover(f.t.Context()); err != nil {
			f.t.Fatal(err)
		}
		f.killLeader()
		<-time.After(10 * f.leader.cfg.Heartbeat)
		if next, _ := roles(f.t, f.others); next.raft.Term() != term+1 || earlyElections(f.others) != 0 {
			f.t.Errorf("term %d after %d, and %d early elections", next.raft.Term(), term, earlyElections(f.others))
		}
	})
}

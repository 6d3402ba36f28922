package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv/simnet"
	"github.com/redfence/redfence/tests/bubble"
)

// staysThrough runs cases of which none is a failure of the proxy's node.
func staysThrough(t *testing.T, cases map[string]func(s *scene, w *wire)) {
	for name, run := range cases {
		t.Run(name, func(t *testing.T) {
			withProxy(t, func(s *scene) {
				run(s, s.connect())
				if s.proxy.moves() != 0 {
					s.t.Error("the proxy has moved")
				}
			})
		})
	}
}

func TestProxyStaysThroughDelays(t *testing.T) {
	staysThrough(t, map[string]func(s *scene, w *wire){
		"slow disks": func(s *scene, w *wire) {
			for _, n := range s.nodes {
				n.fsync.Store(int64(350 * time.Millisecond))
			}
			for i := range 30 {
				w.do("INCR n", fmt.Sprint(i+1))
			}
		},
		"long WAIT":  func(_ *scene, w *wire) { w.do("INCR n; WAIT 3 20000", "1; 1") },
		"long BLPOP": func(_ *scene, w *wire) { w.do("BLPOP list 50", "nil") },
		"broken connection": func(s *scene, w *wire) {
			s.loseReplies(w, "INCR n")
			s.net.Reset(s.proxy.host, s.first.host)
			s.hold(0)
			w.expect("1")
		},
		"new leader": func(s *scene, w *wire) {
			s.leader().crash()
			w.do("INCR n", "1")
		},
		"all nodes are far away": func(s *scene, w *wire) {
			for _, n := range s.nodes {
				s.net.Jitter(s.proxy.host, n.host, func() time.Duration { return 350 * time.Millisecond })
			}
			for i := range 30 {
				w.do("INCR n", fmt.Sprint(i+1))
			}
		},
	})
}

func TestProxyStaysWhenAConnectionEnds(t *testing.T) {
	staysThrough(t, map[string]func(s *scene, w *wire){
		"idle timeout": func(s *scene, w *wire) {
			w.do("CONFIG SET timeout 1", "OK; closed")
			s.connect().do("PING", "PONG")
		},
		"CLIENT KILL": func(s *scene, w *wire) {
			idle := s.connect()
			idle.do("PING", "PONG")
			w.do("PING; BLPOP list 0", "PONG")
			time.Sleep(time.Second)
			s.dial("10.0.2.1", s.first.addr).do("CLIENT KILL TYPE normal", "")
			idle.expect("closed")
			w.expect(unknownOutcome + "; closed")
			s.noWaiters()
		},
		"QUIT": func(s *scene, w *wire) {
			w.do("INCR n; QUIT; INCR n", "1; OK; closed")
			s.admin.do("GET n", "1")
		},
		"client leaves a wait": func(s *scene, w *wire) {
			w.send("BLPOP list 0")
			s.until("it waits", func() bool { return s.leader().replica.Status().Waiting == 1 })
			w.Close()
			s.noWaiters()
		},
		"client ends its input": func(s *scene, w *wire) {
			w.send("SELECT 1; LOCK.ACQUIRE door me 60000 WAIT 100; LOCK.RELEASE door me; BLPOP list 0")
			if err := w.Conn.(halfCloser).CloseWrite(); err != nil {
				s.t.Fatal(err)
			}
			w.expect("OK; [; 1; " + unknownOutcome + "; closed")
		},
		"protocol error of a subscriber": func(s *scene, w *wire) {
			if _, err := w.Write([]byte("SUBSCRIBE a\r\n*x\r\n")); err != nil {
				s.t.Fatal(err)
			}
			w.expect("[subscribe; -ERR Protocol error; closed")
		},
		"client leaves at once": func(s *scene, w *wire) {
			time.Sleep(time.Minute)
			w.send("INCR n")
			w.Close()
			time.Sleep(time.Second)
			s.admin.do("GET n", "1")
		},
	})
}

// TestProxyStaysThroughAnElection: its node misses a dead leader first, while the other follower still seems ready.
func TestProxyStaysThroughAnElection(t *testing.T) {
	withProxy(t, func(s *scene) {
		w := s.connect()
		w.do("SUBSCRIBE news", "[subscribe")
		leader := s.leader()
		cut := func(host string) { s.net.Cut(leader.host, host); s.net.Cut(host, leader.host) }
		cut(s.proxy.host)
		cut(s.first.host)
		s.until("it has no leader", func() bool { return s.first.replica.Status().Leader == "" })
		time.Sleep(100 * time.Millisecond)
		cut(s.second.host)
		time.Sleep(3 * time.Second)
		w.do("PING", "[pong")
	})
}

func TestProxyMovesInTime(t *testing.T) {
	for name, c := range map[string]struct {
		fault  func(s *scene)
		within time.Duration
	}{
		"crash":     {func(s *scene) { s.first.crash() }, 30 * time.Millisecond},
		"dead host": {func(s *scene) { s.net.Cut(s.first.host, s.proxy.host) }, 80 * time.Millisecond},
		"cut from its peers": {func(s *scene) {
			(&faults{c: s.cluster}).others(s.first, func(host string) { s.net.Cut(s.first.host, host); s.net.Cut(host, s.first.host) })
		}, 80 * time.Millisecond},
		"large packets are lost": {func(s *scene) { s.net.SetMTU(s.proxy.host, s.first.host, 200) }, 1200 * time.Millisecond},
	} {
		for _, idle := range []time.Duration{0, 2 * time.Minute} {
			t.Run(fmt.Sprint(name, " after ", idle), func(t *testing.T) {
				withProxy(t, func(s *scene) {
					w := s.connect()
					w.do("INCR n", "1")
					time.Sleep(idle) // lanes have expired by then
					c.fault(s)
					began := time.Now()
					w.do("INCR n; SET large "+strings.Repeat("x", 300), "2; OK")
					if took := time.Since(began); took > c.within {
						s.t.Errorf("it took %v", took)
					}
				})
			})
		}
	}
}

func TestProxyReturnsToItsFirstAddress(t *testing.T) {
	withProxy(t, func(s *scene) {
		w, subscriber, target := s.connect(), s.connect(), s.connect()
		for i, want := range []time.Duration{10 * time.Second, 20 * time.Second} {
			left := time.Now()
			s.move()
			if i == 0 {
				subscriber.do("SUBSCRIBE news", "[subscribe")
				target.do("SUBSCRIBE __redis__:invalidate", "[subscribe")
			}
			s.until("the proxy is back", func() bool { w.do("PING", "PONG"); return s.proxy.node() == s.first })
			if took := time.Since(left); took < want || took > want+3*time.Second {
				s.t.Errorf("it was back after %v, want %v", took, want)
			}
		}
		subscriber.do("PING", "[pong")
		target.expect("closed") // new connections could not redirect to it
	})
}

// TestProxyPinsConnections: a client must learn that it misses events, but a suspicion must not free a lock.
func TestProxyPinsConnections(t *testing.T) {
	withProxy(t, func(s *scene) {
		subscriber, holder, tracker := s.connect(), s.connect(), s.connect()
		subscriber.do("PING; LOCK.WATCH gate*", "PONG; [psubscribe; [pmessage")
		holder.do("LOCK.POLL 0; LOCK.ACQUIRE door me 60000 EPHEMERAL", "; [")
		tracker.do("HELLO 3; CLIENT TRACKING ON OPTIN; CLIENT CACHING YES; GET k", "[; OK; OK; nil")
		s.move()
		subscriber.expect("closed")
		tracker.expect("closed")
		time.Sleep(time.Second)
		holder.do("GET door", "me")
		holder.Close()
		s.until("the lock is free", func() bool { s.admin.send("GET door"); return s.admin.read() == "nil" })
	})
}

func TestProxyWithoutAQuorum(t *testing.T) {
	withProxy(t, func(s *scene) {
		sent, unsent, inMulti, left := s.connect(), s.connect(), s.connect(), s.connect()
		inMulti.do("MULTI", "OK")
		leader := s.leader()
		s.second.crash()
		leader.crash()
		began := time.Now()
		sent.send("INCR n; INCR n")
		time.Sleep(3 * time.Second)
		unsent.send("INCR unsent; GET n")
		left.send("INCR unsent")
		left.Close()
		sent.expect(unknownOutcome + "; " + unknownOutcome)
		unsent.expect("-CLUSTERDOWN the proxy has no ready node; -CLUSTERDOWN")
		inMulti.do("INCR unsent", "-CLUSTERDOWN; closed")
		if took := time.Since(began); took < 8*time.Second || took > 10*time.Second || s.proxy.Ready(s.t.Context()) == nil {
			s.t.Errorf("the errors took %v, and the proxy's readiness is %v", took, s.proxy.Ready(s.t.Context()))
		}
		leader.start()
		s.until("the proxy is ready", func() bool { return s.proxy.Ready(s.t.Context()) == nil })
		sent.do("GET unsent", "nil")
		unsent.do("INCR unsent", "1")
	})
}

// TestProxyFindsMembers: only a client that has logged in brings their addresses.
func TestProxyFindsMembers(t *testing.T) {
	withProxy(t, func(s *scene) {
		s.admin.do("ACL SETUSER default >secret", "OK")
		time.Sleep(time.Second)
		single := s.startProxy("10.0.1.2", s.first)
		defer single.kill()
		w := s.dial("10.0.1.100", single.addr)
		w.do("INCR n", "-NOAUTH")
		w.do("AUTH secret", "OK")
		s.first.crash()
		w.do("INCR n", "1")
	})
}

// TestIdleProxyWritesNoEntry also bounds its probes: one a second for each node.
func TestIdleProxyWritesNoEntry(t *testing.T) {
	withProxy(t, func(s *scene) {
		w := s.connect()
		w.do("INCR n", "1")
		time.Sleep(time.Second)
		index, written := s.leader().replica.Status().LastIndex, s.proxy.written.Load()
		time.Sleep(15 * time.Second)
		entries := s.leader().replica.Status().LastIndex - index
		if writes := s.proxy.written.Load() - written; entries > 0 || writes > 3*16 {
			s.t.Errorf("%d entries and %d writes", entries, writes)
		}
		w.do("INCR n", "2")
	})
}

// TestManyProxiesDelayNoElection compares the time from a leader's death to the next write, without proxies and with 100 busy ones.
func TestManyProxiesDelayNoElection(t *testing.T) {
	bubble.Parallel(t)
	recovery := func(proxies int) (direct, slowest time.Duration, probes int64) {
		bubble.Test(t, func(t *testing.T) {
			c := newCluster(t, rand.New(rand.NewPCG(1, 1)))
			c.start()
			defer c.stop()
			s, leader := &scene{cluster: c}, c.leader()
			var fronts []*front
			var wires []*wire
			for i := range proxies {
				fronts = append(fronts, c.startProxy(fmt.Sprint("10.0.3.", i+1), c.nodes[i%3], c.nodes[(i+1)%3], c.nodes[(i+2)%3]))
				defer fronts[i].kill()
				wires = append(wires, s.dial("10.0.1.100", fronts[i].addr))
				wires[i].do("SET k v", "OK")
			}
			own := s.dial("10.0.2.1", c.nodes[leader.seat%3].addr)
			(&faults{c: c}).others(leader, func(host string) { c.net.Cut(leader.host, host); c.net.Cut(host, leader.host) })
			began := time.Now()
			var all sync.WaitGroup
			for i, w := range wires {
				c.net.Hold(fronts[i].host, leader.host, simnet.Requests|simnet.Replies)
				probes -= fronts[i].written.Load()
				all.Go(func() { w.do("SET k v", "OK") })
			}
			own.do("SET k v", "OK")
			direct = time.Since(began)
			all.Wait()
			slowest = time.Since(began)
			for _, f := range fronts {
				probes += f.written.Load()
			}
		})
		return direct, slowest, probes
	}
	alone, _, _ := recovery(0)
	direct, slowest, writes := recovery(100)
	t.Logf("a direct write took %v alone, and %v beside 100 proxies, whose slowest took %v; they wrote %d times", alone, direct, slowest, writes)
	if direct > time.Second || slowest > 1500*time.Millisecond { // raft's random timeouts differ between the runs
		t.Error("the recovery is too slow")
	}
}

package sim

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv/simnet"
)

// within fails the test if f takes longer than limit.
func (s *scene) within(limit time.Duration, f func()) {
	s.t.Helper()
	began := time.Now()
	f()
	if took := time.Since(began); took > limit {
		s.t.Errorf("it took %v, more than %v", took, limit)
	}
}

func (s *scene) setFsync(d time.Duration) {
	for _, n := range s.nodes {
		n.fsync.Store(int64(d))
	}
}

func TestProxyReplacesASilentLink(t *testing.T) {
	cases := map[string]func(s *scene, w *wire){}
	for command, want := range map[string]string{"INCR lost": "1", "BLPOP lost 0.01": "nil", "GET lost": "nil", "SUBSCRIBE lost": "[subscribe"} {
		cases[command] = func(s *scene, w *wire) {
			s.proxy.loseFrom("lost")
			s.within(1100*time.Millisecond, func() { w.do(command, want) })
		}
	}
	cases["during a wait"] = func(s *scene, w *wire) {
		w.send("BLPOP list 0")
		time.Sleep(20 * time.Second)
		s.proxy.lastLink.Load().lost.Store(true)
		s.admin.do("RPUSH list a", "1")
		s.within(6*time.Second, func() { w.expect("[list a]") })
	}
	staysThrough(t, cases)
}

// TestProxyReplacesAHalfClosedLink: the node's input ends and its output still passes, as when a tunnel between them stops.
func TestProxyReplacesAHalfClosedLink(t *testing.T) {
	halfClose := func(s *scene) {
		s.net.EndRequests(s.proxy.host, s.first.host)
		time.Sleep(100 * time.Millisecond)
	}
	staysThrough(t, map[string]func(s *scene, w *wire){
		"idle": func(s *scene, w *wire) {
			w.do("INCR n", "1")
			halfClose(s)
			w.do("INCR n", "2")
		},
		"during a wait": func(s *scene, w *wire) {
			w.send("BLPOP list 0")
			s.until("it waits", func() bool { return s.leader().replica.Status().Waiting == 1 })
			halfClose(s)
			s.admin.do("RPUSH list a", "1")
			w.expect("[list a]")
		},
	})
	t.Run("subscriber", func(t *testing.T) {
		withSubscriptions(t, func(s *scene) {
			w := s.connect()
			w.do("SUBSCRIBE news", "[subscribe")
			halfClose(s)
			s.admin.do("PUBLISH news hello", "")
			w.expect("[message news hello]")
		})
	})
}

// TestProxyKeepsABusyLink: a pipeline takes many commits. It is sent once, and holds up no other writer of its key.
func TestProxyKeepsABusyLink(t *testing.T) {
	staysThrough(t, map[string]func(s *scene, w *wire){"pipeline": func(s *scene, w *wire) {
		s.setFsync(70 * time.Millisecond)
		pipeline := strings.Repeat("SET n 1; SCAN 0; ", 200) + "INCR n"
		w.send(pipeline)
		time.Sleep(time.Millisecond)
		s.within(time.Second, func() { s.connect().do("SET n 1", "OK") })
		w.expect(strings.Repeat("OK; [; ", 200) + "2")
		if resent, _ := s.proxy.metric("resent_commands_total"); resent > 0 {
			s.t.Errorf("%v commands were resent", resent)
		}
	}})
}

// TestProxyRunsWhatItHasRead: the proxy notices that the client has left only in a pause between attempts, as after a crash.
func TestProxyRunsWhatItHasRead(t *testing.T) {
	for name, fail := range map[string]func(*node){"silence": func(*node) {}, "crash": (*node).crash} {
		t.Run(name, func(t *testing.T) {
			withProxy(t, func(s *scene) {
				w := s.connect()
				w.do("SET door me", "OK")
				used := s.hold(simnet.Requests)
				w.send("DEL door")
				w.Close()
				time.Sleep(5 * time.Millisecond)
				fail(used)
				s.until("the release has run", func() bool { s.admin.send("EXISTS door"); return s.admin.read() == "0" })
			})
		})
	}
}

// TestProxyKeepsTheOrderOfWrites: the first write loses its packets, and its client stays connected.
func TestProxyKeepsTheOrderOfWrites(t *testing.T) {
	staysThrough(t, map[string]func(s *scene, w *wire){"appends": func(s *scene, w *wire) {
		s.proxy.loseFrom("first")
		w.send("APPEND k first")
		want := "first"
		for i := range 20 {
			time.Sleep(time.Millisecond)
			s.connect().send(fmt.Sprintf("CLIENT SETNAME c%d; APPEND k ,%[1]d", i))
			want += fmt.Sprint(",", i)
		}
		s.within(50*time.Millisecond, func() { s.connect().do("SET other 1", "OK") })
		s.connect().do("APPEND k .; GET k", "; "+want+".")
	}})
}

// TestContendersStarveNoHolder: with slow disks, their commands come faster than one commit for each.
func TestContendersStarveNoHolder(t *testing.T) {
	staysThrough(t, map[string]func(s *scene, w *wire){"renewals": func(s *scene, w *wire) {
		w.do("SET door holder", "OK")
		s.setFsync(150 * time.Millisecond)
		var contenders sync.WaitGroup
		defer contenders.Wait()
		for range 12 {
			contenders.Go(func() {
				for range 50 {
					contender := s.connect()
					contender.send("SET door rival NX")
					time.Sleep(100 * time.Millisecond)
					contender.Close()
				}
			})
		}
		for range 10 {
			s.within(time.Second, func() { w.do("PEXPIRE door 10000", "1") })
		}
	}})
}

// TestProxyRunsAWholeTransaction: the second node refuses one of the queued commands, and the third would not.
func TestProxyRunsAWholeTransaction(t *testing.T) {
	withProxy(t, func(s *scene) {
		s.admin.do("ACL SETUSER app on >secret ~* +@all", "OK")
		w := s.connect()
		w.do("AUTH app secret; MULTI; INCR a; SET b 1", "OK; OK; QUEUED; QUEUED")
		s.admin.do("ACL SETUSER app -set", "OK")
		s.move()
		time.Sleep(2 * time.Second)
		w.do("INCR c", "QUEUED")
		s.move()
		w.do("INCR d; EXEC", "QUEUED; -EXECABORT")
		s.admin.do("EXISTS a b c d", "0")
	})
}

// TestShortPauseEndsNothing: the proxy moves, but what can't follow stays until the node has clearly failed.
func TestShortPauseEndsNothing(t *testing.T) {
	withProxy(t, func(s *scene) {
		watcher, tracker, admin := s.connect(), s.connect(), s.connect()
		admin.do("PING", "PONG")
		near, far := net.Pipe()
		defer near.Close()
		go s.proxy.Serve(listenerOf(far), 0, nil)
		slow := &wire{near, s.t, bufio.NewReader(near)}
		slow.do("SETRANGE big 500000 x", "500001")
		slow.do(strings.Repeat("GET big; ", 20)+"INCR m", "\x00")
		watcher.do("WATCH k", "OK")
		tracker.do("HELLO 3; CLIENT TRACKING ON", "[; OK")
		s.hold(simnet.Requests | simnet.Replies)
		watcher.send("MULTI; SET k v; EXEC")
		admin.send("ACL SETUSER x on")
		s.connect().do("INCR n", "1")
		time.Sleep(100 * time.Millisecond)
		s.net.Hold(s.proxy.host, s.first.host, 0)
		watcher.expect("OK; QUEUED; [OK]")
		tracker.do("GET k", "v")
		admin.expect("OK")
		slow.expect(strings.Repeat("\x00; ", 19) + "1")
		watcher.do("INCR n", "2")
		if s.proxy.node() != s.second {
			s.t.Error("the proxy has not moved")
		}
	})
}

func TestIdleProxyFollowsAnOutage(t *testing.T) {
	withProxy(t, func(s *scene) {
		for _, n := range s.nodes {
			n.crash()
		}
		isReady := func() bool { value, _ := s.proxy.metric("node"); return value == 1 }
		s.until("the metric is 0", func() bool { return !isReady() })
		time.Sleep(30 * time.Second)
		for _, n := range s.nodes {
			n.start()
		}
		s.until("the metric is 1", isReady)
		s.within(100*time.Millisecond, func() { s.connect().do("INCR n", "1") })
	})
}

func TestProxyServesUntilItsClientsHaveLeft(t *testing.T) {
	withProxy(t, func(s *scene) {
		w := s.connect()
		w.do("SET door me", "OK")
		ended := make(chan error, 1)
		go func() { ended <- s.proxy.Shutdown(s.t.Context()) }()
		s.until("the proxy is unready", func() bool { return s.proxy.Ready(s.t.Context()) != nil })
		time.Sleep(5 * time.Second)
		late := s.connect()
		late.do("DEL door", "1")
		w.Close()
		late.Close()
		if err := <-ended; err != nil {
			s.t.Error(err)
		}
	})
}

func TestProxyShutsDownAtItsLimit(t *testing.T) {
	withProxy(t, func(s *scene) {
		busy, waiter, idle, holder := s.connect(), s.connect(), s.connect(), s.connect()
		waiter.do("PING; BLPOP list 0", "PONG")
		holder.do("LOCK.ACQUIRE door me 60000 EPHEMERAL", "[")
		pinned := s.connect()
		pinned.send("LOCK.ACQUIRE door rival 60000 EPHEMERAL WAIT 60000")
		s.until("both wait", func() bool { return s.leader().replica.Status().Waiting == 2 })
		s.setFsync(100 * time.Millisecond)
		busy.send("INCR n")
		ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Millisecond)
		defer cancel()
		if err := s.proxy.Shutdown(ctx); err != nil {
			s.t.Error(err)
		}
		busy.expect("1; closed")
		for _, w := range []*wire{waiter, idle, holder, pinned} {
			w.expect("closed")
		}
		s.noWaiters()
		time.Sleep(5 * time.Second)
		s.admin.do("GET door", "me")
	})
}

// TestManyLinksSurviveMoves: the nodes are too busy to accept all links within 8 s, and the second move comes before they have.
func TestManyLinksSurviveMoves(t *testing.T) {
	withProxy(t, func(s *scene) {
		var clients []*wire
		for range 300 {
			clients = append(clients, s.connect())
			clients[len(clients)-1].do("CLIENT SETNAME c", "OK")
		}
		s.proxy.dialCost.Store(int64(50 * time.Millisecond))
		s.first.crash()
		for i, w := range clients {
			w.send(fmt.Sprint("INCR n", i))
		}
		time.Sleep(9 * time.Second)
		s.first.start()
		s.until("it is ready", func() bool { return s.first.replica.Ready() == nil })
		s.proxy.node().crash()
		for _, w := range clients {
			w.expect("1")
		}
	})
}

func TestRefusedContendersHoldUpNobody(t *testing.T) {
	cases := map[string]func(s *scene, w *wire){}
	for _, before := range []string{"QUIT", "AUTH nobody wrong", "full", "PUBSUB NUMSUB a"} {
		cases[before] = func(s *scene, w *wire) {
			w.do("SET door holder", "OK")
			pipeline, limit := before+"; SET door rival NX", 50*time.Millisecond
			switch before {
			case "full":
				w.do("CONFIG SET maxclients 1", "OK")
				pipeline = "SET door rival NX"
			case "PUBSUB NUMSUB a": // it waits for that node
				s.net.Cut(s.second.host, s.leader().host)
				limit = 300 * time.Millisecond
			}
			for range 3 {
				s.connect().send(pipeline)
				time.Sleep(time.Microsecond)
				s.within(limit, func() { w.do("PEXPIRE door 10000", "1") })
			}
		}
	}
	staysThrough(t, cases)
}

// TestSlowClientIsNoSilentLink: a subscriber sends a command, and reads nothing for a while.
func TestSlowClientIsNoSilentLink(t *testing.T) {
	withSubscriptions(t, func(s *scene) {
		near, far := net.Pipe()
		defer near.Close()
		go s.proxy.Serve(listenerOf(far), 0, nil)
		w := &wire{near, s.t, bufio.NewReader(near)}
		w.do("SUBSCRIBE news", "[subscribe")
		for range 5 {
			s.admin.do("PUBLISH news "+strings.Repeat("x", 100_000), "")
		}
		time.Sleep(time.Second)
		w.send("PING")
		time.Sleep(7 * time.Second)
		w.expect(strings.Repeat("[message; ", 5) + "[pong")
	})
}

// TestEphemeralLockEndsWithUnreadReplies: its client leaves while the proxy still writes to it.
func TestEphemeralLockEndsWithUnreadReplies(t *testing.T) {
	withProxy(t, func(s *scene) {
		near, far := net.Pipe()
		go s.proxy.Serve(listenerOf(far), 0, nil)
		w := &wire{near, s.t, bufio.NewReader(near)}
		w.do("SETRANGE big 1000000 x; LOCK.ACQUIRE door me 600000 EPHEMERAL", "; [")
		w.send("GET big")
		time.Sleep(time.Second)
		near.Close()
		time.Sleep(time.Second)
		s.admin.do("GET door", "nil")
	})
}

// oneConn is a listener with one connection. The ends of a net.Pipe have no buffer.
type oneConn struct {
	net.Listener
	conns chan net.Conn
}

func listenerOf(conn net.Conn) net.Listener {
	l := oneConn{conns: make(chan net.Conn, 1)}
	l.conns <- conn
	close(l.conns)
	return l
}

func (l oneConn) Accept() (net.Conn, error) {
	if conn, ok := <-l.conns; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (oneConn) Close() error { return nil }

// TestHolderOfASubscriptionLearnsFirst: its proxy loses the quorum, and a rival counts. The holder is idle, or waits for a reply.
func TestHolderOfASubscriptionLearnsFirst(t *testing.T) {
	faults := map[string]func(s *scene){
		"refused by all nodes": func(s *scene) {
			for _, n := range s.nodes {
				s.net.Reset(s.proxy.host, n.host)
				s.net.Cut(s.proxy.host, n.host)
			}
		},
		"cut off with its node": func(s *scene) { s.split(s.proxy.host, s.first.host) },
		"cut off from its cut-off node": func(s *scene) {
			s.split(s.proxy.host, s.first.host)
			s.net.Cut(s.first.host, s.proxy.host)
		},
	}
	for name, fault := range faults {
		for _, pingAfter := range []time.Duration{0, 200 * time.Millisecond} {
			t.Run(fmt.Sprint(name, ", PING after ", pingAfter), func(t *testing.T) {
				withSubscriptions(t, func(s *scene) {
					holder := s.connect()
					holder.do("PUBSUB NUMSUB door; SUBSCRIBE door", "[door 0]; [subscribe")
					fault(s)
					time.Sleep(10*time.Millisecond + pingAfter)
					if pingAfter > 0 {
						holder.send("PING")
					}
					s.admin.do("PUBSUB NUMSUB door", "[door 0]")
					s.within(0, func() { holder.expect("closed") })
				})
			})
		}
	}
}

// split cuts some hosts off from the leader and the second node.
func (s *scene) split(hosts ...string) {
	for _, host := range hosts {
		for _, n := range []*node{s.leader(), s.second} {
			s.net.Cut(host, n.host)
			s.net.Cut(n.host, host)
		}
	}
}

func TestClosedSubscriberDelaysNoCount(t *testing.T) {
	withSubscriptions(t, func(s *scene) {
		s.admin.do("PUBSUB NUMSUB door", "[door 0]")
		for _, end := range []func(w *wire){
			func(w *wire) { w.Close() },
			func(w *wire) { w.do("QUIT", "OK; closed") },
			func(*wire) { s.connect().do("CLIENT KILL TYPE pubsub", "1") },
		} {
			w := s.connect()
			w.do("SUBSCRIBE door", "[subscribe")
			end(w)
			time.Sleep(10 * time.Millisecond)
			s.within(100*time.Millisecond, func() { s.admin.do("PUBSUB NUMSUB door", "[door 0]") })
		}
	})
}

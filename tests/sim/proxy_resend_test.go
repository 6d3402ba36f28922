package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv/simnet"
)

const unknownOutcome = "-ERR outcome unknown"

// TestProxyResendsOnce: each pipeline has run when its replies are lost. Then something changes, before the proxy resends it.
func TestProxyResendsOnce(t *testing.T) {
	const script = "EVAL redis.call('incr','n');return"
	for name, c := range map[string]struct{ before, pipeline, change, want, n string }{
		"write":                       {"", "SET k v NX; INCR n", "", "OK; 1", "1"},
		"read":                        {"", "GET n; INCR n; GET n", "INCR n", "nil; 1; 2", "2"},
		"transaction":                 {"", "MULTI; INCR n; PING; EXEC", "", "OK; QUEUED; QUEUED; [1 PONG]", "1"},
		"open MULTI":                  {"MULTI; INCR n", "INCR n; EXEC", "", "QUEUED; [1 2]", "2"},
		"WATCH ran":                   {"WATCH n", "MULTI; INCR n; PING; EXEC", "", "OK; QUEUED; QUEUED; [1 PONG]", "1"},
		"WATCH resent":                {"", "WATCH n; GET n; INCR m", "SET n 5", "OK; nil; 1", "5"},
		"no right":                    {"", "INCR n", "ACL SETUSER app -incr", "1", "1"},
		"EXEC, no right to a command": {"MULTI; INCR n", "EXEC", "ACL SETUSER app -incr", "[1]", "1"},
		"EXEC, no right":              {"MULTI; INCR n", "EXEC", "ACL SETUSER app -exec", "[1]", "1"},
		"MULTI, no right":             {"", "MULTI; INCR n; EXEC", "ACL SETUSER app -multi", unknownOutcome, "1"},
		"new password":                {"", "INCR n", "ACL SETUSER app resetpass >new", unknownOutcome + "; closed", "1"},
		"new password in the round":   {"RESET", "AUTH app secret; INCR n", "ACL SETUSER app resetpass >new", unknownOutcome, "1"},
		"unknown command":             {"", "HELLO 3; NOSUCH; INCR n", "", "[; -ERR unknown command; 1", "1"},
		"error like LOADING":          {"", script + "(redis.error_reply('LOADING\\32x')) 0", "", "-LOADING x", "1"},
		"error like CLUSTERDOWN":      {"", script + "(redis.error_reply('CLUSTERDOWN\\32x')) 0", "", "-CLUSTERDOWN x", "1"},
		"status WAITS":                {"", script + "{ok='WAITS'} 0", "", "WAITS", "1"},
		"lease has ended":             {"", "SET k v NX PX 200; INCR n", "", "-ERR lease ended; 1", "1"},
		"administration":              {"", "ACL SETUSER x on; INCR n", "ACL DELUSER x", unknownOutcome + "; 1", "1"},
		"large reply":                 {"SETRANGE big 2000000 x", "GETDEL big; INCR n", "", unknownOutcome + "; 1", "1"},
	} {
		t.Run(name, func(t *testing.T) {
			withProxy(t, func(s *scene) {
				s.admin.do("ACL SETUSER app on >secret ~* +@all", "OK")
				w := s.connect()
				w.do("AUTH app secret", "OK")
				if c.before != "" {
					w.do(c.before, anyReplies(c.before))
				}
				s.loseReplies(w, c.pipeline)
				if c.change != "" {
					s.admin.do(c.change, "")
				}
				w.expect(c.want)
				if name == "WATCH resent" {
					w.do("MULTI; SET n 1; EXEC", "OK; QUEUED; nil")
				}
				s.admin.do("GET n; ACL GETUSER x", c.n+"; nil")
				if moves := s.proxy.moves(); moves != 1 {
					s.t.Errorf("%d moves", moves)
				}
			})
		})
	}
}

// TestProxyResendsToAFullNode: "max number of clients" would say that the command has not run.
func TestProxyResendsToAFullNode(t *testing.T) {
	withProxy(t, func(s *scene) {
		w, full := s.connect(), s.dial("10.0.2.1", s.second.addr)
		w.do("PING", "PONG")
		full.do("CONFIG SET maxclients 1", "OK")
		s.loseReplies(w, "INCR n")
		w.expect("1")
	})
}

func TestProxyCarriesTheConnection(t *testing.T) {
	withProxy(t, func(s *scene) {
		s.admin.do("ACL SETUSER app on >secret ~* +@all", "OK")
		w, seat := s.connect(), s.dial("10.0.1.100", s.proxy.host+":6382")
		w.do("HELLO 3 AUTH app secret SETNAME worker; CLIENT SETINFO LIB-NAME lib; CLIENT TRACKING ON OPTIN; MULTI; SELECT 2; EXEC",
			"[; OK; OK; OK; QUEUED; [OK]")
		runID := func(w *wire) string {
			w.send("INFO server")
			_, id, _ := strings.Cut(w.read(), "run_id:")
			return id[:40]
		}
		before := runID(w)
		w.do("WATCH k", "OK")
		s.move()
		w.do("MULTI; SET k v; EXEC; CLIENT INFO", "OK; QUEUED; nil")
		for info, want := w.read(), []string{"name=worker", "db=2", "user=app", "resp=3", "lib-name=lib", "flags=ty"}; len(want) > 0; want = want[1:] {
			if !strings.Contains(info, want[0]) {
				s.t.Errorf("%s is not in %s", want[0], info)
			}
		}
		if runID(w) != before || runID(seat) == before {
			s.t.Error("run_id must differ by seat, and not by node")
		}
		w.do("CLUSTER SLOTS; RELAY PIN; MULTI; NOSUCH", "-ERR This instance has cluster support disabled; -ERR unknown command; OK; -ERR")
		s.move()
		w.do("SET k v; EXEC", "QUEUED; -EXECABORT")
		seat.do("SET vote me NX", "OK")
		s.dial("10.0.2.1", s.nodes[1].seatAddr).do("DEL vote", "1")
		s.admin.do("ACL SETUSER app resetpass >new", "OK")
		s.move()
		w.do("INCR n", "-WRONGPASS; closed")
	})
}

// TestProxyFencesWhatItHasSent: a client gives up a wait and releases. Its acquire reaches the node only after that.
func TestProxyFencesWhatItHasSent(t *testing.T) {
	for _, acquire := range []string{"SET door me NX PX 60000", "LOCK.ACQUIRE door me 60000 WAIT 1000"} {
		t.Run(acquire, func(t *testing.T) {
			withProxy(t, func(s *scene) {
				w := s.connect()
				w.do("PING", "PONG")
				n := s.hold(simnet.Requests)
				w.send(acquire)
				time.Sleep(5 * time.Millisecond)
				w.Close()
				s.connect().do("DEL door", "")
				s.net.Hold(s.proxy.host, n.host, 0)
				time.Sleep(time.Second)
				s.admin.do("GET door", "nil")
			})
		})
	}
}

// TestProxyKeepsAReleaseBehindItsAcquire: only the acquire's packet is late, and the proxy doesn't move.
func TestProxyKeepsAReleaseBehindItsAcquire(t *testing.T) {
	for _, c := range []struct{ before, acquire, beforeRelease, release string }{
		{"PING", "SET door me NX PX 60000", "PING", "DEL door"},
		{"PING", "LOCK.ACQUIRE door me 60000 WAIT 1000", "PING", "LOCK.RELEASE door me"},
		{"MULTI; SET door me NX PX 60000", "EXEC", "PING", "DEL door"},
		{"PING", "SET door me NX", "MULTI; DEL door", "EXEC"},
	} {
		t.Run(c.acquire, func(t *testing.T) {
			withProxy(t, func(s *scene) {
				w, other := s.connect(), s.connect()
				w.do(c.before, anyReplies(c.before))
				other.do(c.beforeRelease, anyReplies(c.beforeRelease))
				s.net.Jitter(s.proxy.host, s.first.host, func() time.Duration { return 200 * time.Millisecond })
				w.send(c.acquire)
				time.Sleep(time.Millisecond)
				s.net.Jitter(s.proxy.host, s.first.host, nil)
				w.Close()
				time.Sleep(10 * time.Millisecond)
				other.do(c.release, "")
				time.Sleep(time.Second)
				s.admin.do("EXISTS door", "0")
			})
		})
	}
}

func anyReplies(pipeline string) string { return strings.Repeat("; ", strings.Count(pipeline, "; ")) }

// TestWaitersKeepTheirTurn: the holder releases through the same proxy, after another client has left its wait, or as its node crashes.
func TestWaitersKeepTheirTurn(t *testing.T) {
	for name, c := range map[string]struct {
		disturb func(s *scene)
		wait    string
	}{
		"crash": {func(s *scene) { s.first.crash() }, "LOCK.ACQUIRE door %s 60000 WAIT 60000"},
		"another client leaves": {func(s *scene) {
			w := s.connect()
			w.send("BLPOP other 0")
			time.Sleep(time.Second)
			w.Close()
			time.Sleep(time.Second)
		}, "BLPOP list 0"},
	} {
		t.Run(name, func(t *testing.T) {
			withProxy(t, func(s *scene) {
				holder, first, second := s.connect(), s.connect(), s.dial("10.0.2.1", s.leader().addr)
				holder.do("LOCK.ACQUIRE door holder 60000", "[")
				first.do("CLIENT SETNAME slow-to-resume; "+strings.Replace(c.wait, "%s", "first", 1), "OK")
				time.Sleep(time.Second)
				second.send(strings.Replace(c.wait, "%s", "second", 1))
				c.disturb(s)
				holder.do("LOCK.RELEASE door holder; RPUSH list a", "1; 1")
				first.expect("[")
				if waiting := s.leader().replica.Status().Waiting; waiting != 1 {
					s.t.Errorf("%d commands wait", waiting)
				}
			})
		})
	}
}

func TestProxyKeepsWaits(t *testing.T) {
	for _, wait := range []struct{ command, serve, want string }{
		{"BLPOP list 0", "RPUSH list a", "[list a]"},
		{"LOCK.ACQUIRE door %s 60000 WAIT 60000", "LOCK.RELEASE door holder", "["},
	} {
		of := func(owner string) string { return strings.Replace(wait.command, "%s", owner, 1) }
		for _, served := range []string{"before the move", "after the move"} {
			t.Run(of("me")+" "+served, func(t *testing.T) {
				withProxy(t, func(s *scene) {
					s.admin.do("LOCK.ACQUIRE door holder 60000", "[")
					w, rival := s.connect(), s.dial("10.0.2.1", s.leader().addr)
					w.do("PING; "+of("me"), "PONG")
					time.Sleep(5 * time.Second)
					rival.send(of("rival"))
					s.hold(simnet.Replies)
					if served == "after the move" {
						time.Sleep(time.Second)
					}
					s.admin.do(wait.serve, "1")
					w.expect(wait.want)
					if waiting := s.leader().replica.Status().Waiting; waiting != 1 || s.proxy.moves() != 1 {
						s.t.Errorf("%d commands wait after %d moves", waiting, s.proxy.moves())
					}
				})
			})
		}
	}
}

func TestWaitOutlastsManyMoves(t *testing.T) {
	withProxy(t, func(s *scene) {
		w := s.connect()
		w.send("BLPOP list 0")
		for range 4 {
			time.Sleep(5 * time.Second)
			s.move()
		}
		s.admin.do("RPUSH list a", "1")
		w.expect("[list a]")
	})
}

// TestProxyKeepsTimeouts also checks that a resent BLPOP doesn't take the element that its client pushes behind it.
func TestProxyKeepsTimeouts(t *testing.T) {
	for pipeline, want := range map[string]string{"BLPOP list 2; RPUSH list a": "nil; 1", "WAIT 5 2000": "1"} {
		t.Run(pipeline, func(t *testing.T) {
			withProxy(t, func(s *scene) {
				w, began := s.connect(), time.Now()
				w.send(pipeline)
				time.Sleep(1500 * time.Millisecond)
				s.hold(simnet.Replies)
				w.expect(want)
				if took := time.Since(began); took < 2*time.Second || took > 2200*time.Millisecond {
					s.t.Errorf("it took %v", took)
				}
			})
		})
	}
}

// TestProxyPassesLargeReplies moves amid the replies of a pipeline that the proxy can't hold.
func TestProxyPassesLargeReplies(t *testing.T) {
	withProxy(t, func(s *scene) {
		w := s.connect()
		var gets []string
		for i := range 200 {
			w.do(fmt.Sprintf("SET k%d v%d:; SETRANGE k%[1]d 50000 x", i, i), "OK; 50001")
			gets = append(gets, fmt.Sprint("GET k", i))
		}
		w.do("SETRANGE big 5000000 x; GET big; PING", "5000001; \x00; PONG")
		w.send(strings.Join(gets, "; ") + "; BLPOP none 0.1")
		s.net.Jitter(s.first.host, s.proxy.host, func() time.Duration {
			time.Sleep(time.Millisecond) // spreads the replies over time
			return 0
		})
		for i := range gets {
			w.expect(fmt.Sprintf("v%d:", i))
			if i == 30 {
				s.net.Reset(s.proxy.host, s.first.host)
			}
		}
		w.expect("nil")
		if resent, _ := s.proxy.metric("resent_commands_total"); resent == 0 {
			s.t.Error("nothing was resent")
		}
	})
}

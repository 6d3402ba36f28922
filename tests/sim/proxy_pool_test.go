package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/testenv/resptest"
	"github.com/redfence/redfence/tests/seed"
)

// nearRoundTrip is so short that a pool has one flight at a time.
const nearRoundTrip = 200 * time.Microsecond

const (
	endless   = "EVAL while(true)do--[[]]end"
	longReply = "EVAL return(('x'):rep(100000))"
)

// withPools runs each case with a cluster that is near.
func withPools(t *testing.T, cases map[string]func(s *scene)) {
	for name, run := range cases {
		t.Run(name, func(t *testing.T) { withProxyAt(t, nearRoundTrip, run) })
	}
}

// crowd connects clients with the names c0, c1 and so on. Each sends a pipeline of commands that reply OK before.
func (s *scene) crowd(n int, before ...string) (clients []*wire) {
	for i := range n {
		w := s.connect()
		for _, command := range append(before, fmt.Sprint("CLIENT SETNAME c", i)) {
			w.do(command, "OK")
		}
		clients = append(clients, w)
	}
	return clients
}

// sendAll sends a pipeline of each client in turn, with its number in place of #. The first goes alone, and the others meanwhile gather in
// its pool.
func sendAll(clients []*wire, pipeline string) {
	for i, w := range clients {
		w.send(strings.ReplaceAll(pipeline, "#", strconv.Itoa(i)))
		time.Sleep(time.Microsecond)
	}
}

func expectAll(clients []*wire, want string) {
	for _, w := range clients {
		w.t.Helper()
		w.expect(want)
	}
}

func (s *scene) expectMetric(name string, want int) {
	s.t.Helper()
	if got, _ := s.proxy.metric(name); int(got) != want {
		s.t.Errorf("%s is %v, not %d", name, got, want)
	}
}

// contains fails the test unless the reply to a command has all of some texts.
func (w *wire) contains(command string, texts ...string) {
	w.t.Helper()
	w.send(command)
	got := w.read()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			w.t.Errorf("%s: %q lacks %q", command, got, text)
		}
	}
}

func TestPooledCommandsKeepTheirClient(t *testing.T) {
	withPools(t, map[string]func(s *scene){
		"locks and statistics": func(s *scene) {
			clients := s.crowd(10)
			clients[7].do("CLIENT SETINFO LIB-NAME seventh", "OK")
			sendAll(clients, "SET door# me NX; INCR n#")
			expectAll(clients, "OK; 1")
			s.expectMetric("pooled_commands_total", 18)
			s.expectMetric("pooled_rounds_total", 1)
			s.admin.contains("LOCK.INFO door7", "c7", "seventh")
			clients[0].contains("INFO commandstats", "cmdstat_incr:calls=10,")
		},
		"refusals": func(s *scene) {
			s.admin.do("ACL SETUSER app on >secret ~n* +@all", "OK")
			clients := s.crowd(4, "AUTH app secret")
			sendAll(clients[:3], "INCR n#")
			clients[3].do("INCR n3; INCR other; INCR n3", "1; -NOPERM; 2")
			expectAll(clients[:3], "1")
			s.expectMetric("pooled_commands_total", 5)
			clients[0].contains("ACL LOG", "name=c3")
		},
		"idle timeout": func(s *scene) {
			clients := s.crowd(3)
			clients[0].do("CONFIG SET timeout 2", "OK")
			for n := range 10 {
				sendAll(clients, "INCR n#")
				expectAll(clients, strconv.Itoa(n+1))
				time.Sleep(time.Second)
			}
			s.expectMetric("pooled_commands_total", 20)
			expectAll(clients, "closed")
		},
		"CLIENT KILL": func(s *scene) {
			clients := s.crowd(3)
			clients[2].send("CLIENT ID")
			clients[0].do("CLIENT KILL ID "+clients[2].read(), "1")
			sendAll(clients, "INCR n#")
			clients[2].expect("closed")
			s.admin.do("EXISTS n2", "0")
		},
	})
}

func TestPoolsKeepSettingsApart(t *testing.T) {
	withProxyAt(t, nearRoundTrip, func(s *scene) {
		s.admin.do("ACL SETUSER app on >secret ~* +@all -incr", "OK")
		plain, other, third, user := s.crowd(3), s.crowd(3, "SELECT 1"), s.crowd(3), s.crowd(3, "AUTH app secret")
		sendAll(third, "HELLO 3")
		expectAll(third, "[")
		for i, clients := range [][]*wire{plain, other, user} {
			sendAll(clients, fmt.Sprintf("INCR n%d#; SET k%[1]d# v XX", i))
		}
		sendAll(third, "SET k# v XX")
		expectAll(append(plain, other...), "1; nil")
		expectAll(user, "-NOPERM; nil")
		for _, w := range third {
			if got, err := resptest.Read(w.in); err != nil || got.Kind != '_' {
				t.Errorf("a client of RESP3 got %q, %v", got.Raw, err)
			}
		}
		s.expectMetric("pooled_rounds_total", 4)
		s.admin.do("EXISTS n01 n11; SELECT 1; EXISTS n11", "1; OK; 1")
	})
}

// TestFlightRunsOnce: the second client carries the commands of all but the first.
func TestFlightRunsOnce(t *testing.T) {
	cases := map[string]func(s *scene){}
	for name, fault := range map[string]func(s *scene, clients []*wire){
		"its node crashes": func(s *scene, _ []*wire) { s.first.crash() },
		"a move":           func(s *scene, _ []*wire) { s.move() },
		"links are reset":  func(s *scene, _ []*wire) { s.net.Reset(s.proxy.host, s.first.host) },
		"its link is silent, and no other can be opened": func(s *scene, _ []*wire) {
			s.proxy.lastLink.Load().lost.Store(true)
			for _, n := range s.nodes {
				s.proxy.blocked.Store(n.addr, blockages["refused"])
			}
		},
		"its carrier leaves": func(_ *scene, clients []*wire) { clients[1].Close() },
		"its carrier is killed": func(s *scene, _ []*wire) {
			s.dial("10.0.2.1", s.first.addr).do("CLIENT KILL USER default ID "+s.idOf("c1"), "1")
		},
	} {
		cases[name] = func(s *scene) {
			clients := s.crowd(6)
			s.setFsync(50 * time.Millisecond)
			sendAll(clients, "INCR n#")
			time.Sleep(20 * time.Millisecond)
			fault(s, clients)
			expectAll(clients[2:], "1")
			s.admin.do("MGET n1 n2 n3 n4 n5", "[1 1 1 1 1]")
			s.expectMetric("pooled_commands_total", 5)
		}
	}
	withPools(t, cases)
}

// idOf returns the id of a client of the first node.
func (s *scene) idOf(name string) string {
	w := s.dial("10.0.2.1", s.first.addr)
	w.send("CLIENT LIST")
	for line := range strings.Lines(w.read()) {
		if strings.Contains(line, " name="+name+" ") {
			return strings.TrimPrefix(strings.Fields(line)[0], "id=")
		}
	}
	return ""
}

func TestLostFlightHasAnUnknownOutcome(t *testing.T) {
	withPools(t, map[string]func(s *scene){
		"no quorum": func(s *scene) {
			clients := s.crowd(4)
			s.setFsync(50 * time.Millisecond)
			sendAll(clients, "INCR n#")
			time.Sleep(20 * time.Millisecond)
			for _, n := range s.nodes {
				n.crash()
			}
			expectAll(clients, "-ERR outcome unknown")
			clients[3].do("INCR n", "-CLUSTERDOWN")
		},
		"its user is deleted": func(s *scene) {
			s.admin.do("ACL SETUSER app on >secret ~* +@all", "OK")
			clients := s.crowd(4, "AUTH app secret")
			s.admin.do("ACL DELUSER app", "1")
			sendAll(clients, "INCR n#")
			for _, w := range clients {
				if got := w.read(); got != "closed" && got[0] != '-' {
					s.t.Errorf("got %s", got)
				}
			}
			s.admin.do("KEYS *", "[]")
		},
	})
}

func TestCostlyCommandHoldsUpNoPool(t *testing.T) {
	cases := map[string]func(s *scene){}
	for command, want := range map[string]string{endless + " 0": "-ERR", longReply + " 0": "xxx"} {
		cases[command] = func(s *scene) {
			clients := s.crowd(5)
			before, culprit, behind := clients[:2], clients[2], clients[3:]
			for range 2 {
				sendAll(before, "SET a# 1")
				sendAll(clients[2:3], command)
				sendAll(behind, "SET b# 1")
				expectAll(append(before[:2:2], behind...), "OK")
				culprit.expect(want)
			}
			s.expectMetric("pooled_commands_total", 1+3) // in the second round the culprit goes alone
		}
	}
	cases["memory quota"] = func(s *scene) {
		s.admin.do("ACL SETUSER app on >secret ~* +@all", "OK")
		clients := s.crowd(4, "AUTH app secret")
		clients[3].do("SET door me PX 1000", "OK")
		s.admin.do("ACL SETUSER app maxmemory=1kb", "OK")
		sendAll(clients[:3], "SET other# "+strings.Repeat("v", 1000))
		clients[3].do("PEXPIRE door 5000", "1")
		expectAll(clients[:3], "-OOM")
		s.expectMetric("pooled_commands_total", 3)
	}
	withPools(t, cases)
}

// TestPoolsKeepTheOrderOfWrites: commands of two pools, long ones, and those that stop a flight, append to a few keys. Now and then the
// links break.
func TestPoolsKeepTheOrderOfWrites(t *testing.T) {
	for _, roundTrip := range []time.Duration{nearRoundTrip, 4 * time.Millisecond} {
		for _, n := range seed.Range(t, *seedFlag, max(1, *runs/16)) {
			t.Run(fmt.Sprint(roundTrip, "/seed=", n), func(t *testing.T) {
				withProxyAt(t, roundTrip, func(s *scene) { s.appendAtRandom(rand.New(rand.NewPCG(n, 0))) })
			})
		}
	}
}

func (s *scene) appendAtRandom(rng *rand.Rand) {
	clients := append(s.crowd(30), s.crowd(10, "CLIENT NO-TOUCH on")...)
	const stops = "EVAL redis.call('append',KEYS[1],ARGV[1]);return(('x'):rep(2000)) 1"
	var want [8]string
	for round := range 20 {
		rng.Shuffle(len(clients), func(i, j int) { clients[i], clients[j] = clients[j], clients[i] })
		for i, w := range clients {
			key, text := rng.IntN(len(want)), fmt.Sprint(round, ":", i, ",")
			before := map[int]string{0: stops, 1: "PING; APPEND"}[rng.IntN(30)]
			w.send(fmt.Sprintf("%s k%d %s; SET last%d 1", cmp.Or(before, "APPEND"), key, text, i))
			want[key] += text
			time.Sleep(time.Duration(1+rng.IntN(100)) * time.Microsecond)
			if rng.IntN(200) == 0 {
				s.net.Reset(s.proxy.host, s.proxy.node().host)
			}
		}
		for _, w := range clients {
			for got := w.read(); got != "OK"; got = w.read() {
				if got == "closed" || got == "no reply" || got[0] == '-' {
					s.t.Fatal(got)
				}
			}
		}
		time.Sleep(time.Duration(rng.IntN(2)) * 10 * time.Second)
	}
	for key, text := range want {
		s.admin.do(fmt.Sprint("GET k", key), text)
	}
	if pooled, _ := s.proxy.metric("pooled_commands_total"); pooled == 0 {
		s.t.Error("nothing was pooled")
	}
}

// TestRelayChecksPooledCommands: a client speaks the proxy's protocol itself.
func TestRelayChecksPooledCommands(t *testing.T) {
	withProxy(t, func(s *scene) {
		const sender = "1\t0\t99\tname\tlib"
		for _, c := range []struct {
			senders, command, want string
			tagged                 uint64
		}{
			{sender, "INCR n", "@E", 0},
			{sender, "BLPOP n 0", "@E", 1},
			{sender, "ACL SETUSER n", "@E", 1},
			{sender, "LOCK.ACQUIRE n me 1000 EPHEMERAL", "@E", 1},
			{sender, "NOSUCH n", "@E", 1},
			{"", "INCR n", "@E", 1},
			{"1\t16\t99\t\t", "INCR n", "@E", 1},
			{"1\t0\tother:99\t\t", "INCR n", "@E", 1},
			{"1\t0\t99\tna\rme\t", "INCR n", "@E", 1},
			{strings.Repeat(sender+"\n", fsm.SeatsMax) + sender, "INCR n", "@E", 1},
			{"1\t4\t99\t\t", "INCR n", "-ERR", 1},
			{sender, "SET door me", "+OK", 1},
		} {
			l := s.greet(s.first, "")
			tag := fsm.Tag{Stream: rand.Uint64(), Lane: 1, Attempt: 1, Since: s.first.replica.Position().Applied}
			l.request(relay.Name, relay.Begin, (&relay.Round{Tag: tag, Commands: 1, Tagged: c.tagged}).Encode())
			l.request(append([]string{relay.Name, relay.For, c.senders}, strings.Fields(c.command)...)...)
			if got, err := l.in.ReadString('\n'); !strings.HasPrefix(got, c.want) {
				s.t.Errorf("%+v: got %q, %v", c, got, err)
			}
		}
		s.admin.do("EXISTS n; RELAY FOR x INCR n", "0; -ERR unknown command")
		s.admin.contains("LOCK.INFO door", "10.0.1.2:99")
		s.connect().do("RELAY FOR x INCR n", "-ERR unknown command")
	})
}

package sim

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/testenv/resptest"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

// These tests play the proxy, so that they decide where a link fails.

// withEvents connects a replica to the server in front, as package node does, if the cluster has events.
func (c *cluster) withEvents(front *atomic.Pointer[server.Server], cfg replica.Config) replica.Config {
	if !c.hasEvents {
		return cfg
	}
	notify := func(f func(*server.Server)) {
		if s := front.Load(); s != nil {
			f(s)
		}
	}
	cfg.OnEvents = func(events []fsm.Event) { notify(func(s *server.Server) { s.Events(events) }) }
	cfg.OnMissedEvents = func() { notify((*server.Server).DropSubscribers) }
	cfg.OnCutOff = func() { notify((*server.Server).CutOff) }
	cfg.OnUsersChanged = func() { notify((*server.Server).UsersChanged) }
	cfg.CountsSubscribers = server.CountsSubscribers
	cfg.OnSurvey = func(query string) (answer string) {
		notify(func(s *server.Server) { answer = s.Surveyed(query) })
		return answer
	}
	return cfg
}

// withRelay runs a scene without a proxy. Its nodes take no snapshots unless prepare says so.
func withRelay(t *testing.T, prepare func(*node), run func(s *scene)) {
	bubble.Parallel(t)
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, rand.New(rand.NewPCG(1, 1)))
		c.hasEvents, c.roundTrip = true, 200*time.Microsecond
		for _, n := range c.nodes {
			n.snapshotBytes = 1 << 30
			if prepare != nil {
				prepare(n)
			}
		}
		c.start()
		defer c.stop()
		leader := c.leader()
		s := &scene{cluster: c, first: c.nodes[leader.seat%3], second: c.nodes[(leader.seat+1)%3]}
		s.admin = s.dial("10.0.2.1", leader.addr)
		run(s)
	})
}

// relayed is a link that takes each frame at once.
type relayed struct {
	*wire
	state, cursor string
	stays         bool
}

// link opens a link to a node. If from is not nil, it resumes that one.
func (s *scene) link(n *node, from *relayed) *relayed {
	l := &relayed{wire: s.dial("10.0.1.1", n.addr)}
	if from != nil {
		l.state, l.cursor = from.state, from.cursor
	}
	l.request(relay.Hello, n.replica.Position().Cluster, "0", "3", l.state, l.cursor, "")
	return l
}

func (l *relayed) request(args ...string) {
	_, _ = l.Write([]byte(resptest.Command(append([]string{relay.Name}, args...)...))) // the next read fails too
}

// next returns the next value, with "@" before a message, or "done", "end" or "closed".
func (l *relayed) next() string {
	for mark := ""; ; {
		_ = l.SetReadDeadline(time.Now().Add(time.Minute)) // the read fails too
		if first, err := l.in.Peek(1); err != nil || first[0] != relay.Mark {
			return mark + l.read()
		}
		line, _ := l.in.ReadString('\n')
		size, _ := strconv.Atoi(strings.TrimSpace(line[2:]))
		payload := make([]byte, size)
		if _, err := io.ReadFull(l.in, payload); err != nil {
			return "closed"
		}
		switch line[1] {
		case relay.State:
			l.state = string(payload)
		case relay.Message:
			l.cursor, mark = string(payload), "@"
		case relay.Cursor:
			l.cursor = string(payload)
		case relay.Stay:
			l.stays = true
		case relay.Done:
			return "done"
		case relay.End:
			return "end"
		}
	}
}

// round sends a pipeline, and returns all that comes up to the end of its round.
func (l *relayed) round(pipeline string) string {
	var r relay.Round
	if pipeline != "" {
		r.Commands = uint64(strings.Count(pipeline, "; ") + 1)
	}
	l.request(relay.Begin, r.Encode())
	if pipeline != "" {
		l.send(pipeline)
	}
	var got []string
	for l.stays = false; len(got) == 0 || !slices.Contains([]string{"done", "end", "closed", "no reply"}, got[len(got)-1]); {
		got = append(got, l.next())
	}
	return strings.Join(got, "; ")
}

func (l *relayed) want(pipeline, want string) {
	l.t.Helper()
	if got := l.round(pipeline); got != want {
		l.t.Fatalf("%.80q: got %.300q, want %.300q", pipeline, got, want)
	}
}

// TestRelayResumesBehindEachMessage ends a link behind each of the messages that two commands of one entry make.
func TestRelayResumesBehindEachMessage(t *testing.T) {
	withRelay(t, nil, func(s *scene) {
		all := []string{"@[message ab 1]", "@[pmessage * ab 1]", "@[pmessage a* ab 1]", "@[pmessage a? ab 1]", "@[smessage ab 2]", "@[pmessage * c 3]", "done"}
		for _, protocol := range []string{"2", "3"} {
			for got := range all {
				old := s.link(s.first, nil)
				old.round("HELLO " + protocol)
				old.want("PSUBSCRIBE a? * a*; SUBSCRIBE ab; SSUBSCRIBE ab", "[psubscribe a? 1]; [psubscribe * 2]; [psubscribe a* 3]; [subscribe ab 4]; [ssubscribe ab 1]; done")
				s.admin.do("MULTI; PUBLISH ab 1; SPUBLISH ab 2; EXEC; PUBLISH c 3", "OK; QUEUED; QUEUED; [; ")
				for _, want := range all[:got] {
					if have := old.next(); have != want {
						s.t.Fatalf("got %q, want %q", have, want)
					}
				}
				began, l := time.Now(), s.link(s.nodes[got%3], old)
				l.want("", strings.Join(all[got:], "; "))
				if time.Since(began) > 20*time.Millisecond || l.stays {
					s.t.Fatalf("it took %v, and stays: %v", time.Since(began), l.stays)
				}
				s.link(s.second, l).want("", "done")
				l.round("UNSUBSCRIBE; PUNSUBSCRIBE; SUNSUBSCRIBE")
				if l.cursor != "" {
					s.t.Fatalf("a cursor without subscriptions: %q", l.cursor)
				}
			}
		}
	})
}

func TestRelayEndsFramesAtPin(t *testing.T) {
	withRelay(t, nil, func(s *scene) {
		l := s.link(s.first, nil)
		l.want("MULTI; SUBSCRIBE a; EXEC", "OK; QUEUED; [[subscribe a 1]]; done")
		l.request(relay.Pin)
		l.do("PING", "[pong")
		s.admin.do("PUBLISH a 1", "")
		l.expect("[message a 1]")
		time.Sleep(3 * time.Second)
		l.do("PING", "[pong")
	})
}

// TestRelayResumesAnIdleSubscriberAfterASnapshot moves a subscriber to a node that has neither its messages nor the log of its time.
func TestRelayResumesAnIdleSubscriberAfterASnapshot(t *testing.T) {
	withRelay(t, func(n *node) { n.snapshotBytes = 4 << 10 }, func(s *scene) {
		l := s.link(s.first, nil)
		l.round("SUBSCRIBE a")
		stale := *l
		s.second.crash()
		for i := range 500 {
			s.admin.do(fmt.Sprint("SET k ", i), "OK")
		}
		s.second.start()
		s.ready()
		time.Sleep(2 * time.Second)
		l.want("", "done")
		s.link(s.second, l).want("", "done")
		s.link(s.second, &stale).want("", "end")
	})
}

func TestRelayRefusesToResume(t *testing.T) {
	for name, tc := range map[string]struct {
		subscribe, meanwhile string
		stays                bool
	}{
		"a gap":       {"SUBSCRIBE a", strings.Repeat("PUBLISH b "+strings.Repeat("x", 1<<20)+"; ", 17) + "PING", false},
		"lost rights": {"AUTH u p; SUBSCRIBE a", "ACL SETUSER u resetchannels", false},
		"long names":  {"SUBSCRIBE " + strings.Repeat("x", 60<<10), "PING", true},
		"locks":       {"SUBSCRIBE __lock@0__:a", "PING", true},
		"keyspace":    {"CONFIG SET notify-keyspace-events KA; PSUBSCRIBE *", "PING", true},
	} {
		t.Run(name, func(t *testing.T) {
			withRelay(t, nil, func(s *scene) {
				s.admin.do("ACL SETUSER u on >p +@all &*", "OK")
				l := s.link(s.first, nil)
				l.round(tc.subscribe)
				if l.stays != tc.stays || l.cursor == "" {
					t.Fatalf("stays: %v, cursor %q", l.stays, l.cursor)
				}
				s.admin.do(tc.meanwhile, strings.Repeat("; ", strings.Count(tc.meanwhile, "; ")))
				s.link(s.leader(), l).want("", "end")
			})
		})
	}
}

// TestRelayCountsOrRefuses takes a subscriber's node away. A count waits for a subscriber that resumes soon, and keeps a late one out.
func TestRelayCountsOrRefuses(t *testing.T) {
	for name, leave := range map[string]func(*scene, *relayed){
		"closed link": func(_ *scene, l *relayed) { l.Close() },
		"crash":       func(s *scene, _ *relayed) { s.first.crash() },
		"restart":     func(s *scene, _ *relayed) { s.outage(0, s.first) },
	} {
		for _, late := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", late: ", late), func(t *testing.T) {
				withRelay(t, nil, func(s *scene) {
					s.admin.do("PUBSUB NUMSUB door", "[door 0]")
					holder, other := s.link(s.first, nil), s.link(s.first, nil)
					holder.round("SUBSCRIBE door")
					other.round("SUBSCRIBE news")
					s.admin.do("PUBSUB NUMSUB door", "[door 1]")
					leave(s, holder)
					time.Sleep(10 * time.Millisecond)
					s.admin.send("PUBSUB NUMSUB door")
					if late {
						s.admin.expect("[door 0]")
						s.link(s.second, holder).want("", "end")
						s.link(s.second, other).want("", "done")
						return
					}
					time.Sleep(500 * time.Millisecond)
					holder = s.link(s.second, holder)
					holder.want("", "done")
					s.admin.expect("[door 1]")
					holder.want("", "done")
					s.link(s.leader(), holder).want("", "done")
				})
			})
		}
	}
}

func TestRelayCountDoesNotWaitAfterBye(t *testing.T) {
	withRelay(t, nil, func(s *scene) {
		l := s.link(s.first, nil)
		l.round("SUBSCRIBE door")
		s.admin.do("PUBSUB NUMSUB door", "[door 1]")
		l.request(relay.Bye)
		l.next()
		began, index := time.Now(), s.leader().replica.Position().Applied
		s.admin.do("PUBSUB NUMSUB door", "[door 0]")
		if time.Since(began) > 10*time.Millisecond || s.leader().replica.Position().Applied != index {
			t.Errorf("the count took %v, or wrote an entry", time.Since(began))
		}
	})
}

package server

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/waits"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

const (
	waitingReply = "+WAITING\r\n"
	grantPrefix  = "*2\r\n"
)

// asyncScene is a server in virtual time. Its connection op holds the lock k as the owner "first".
type asyncScene struct {
	*testServer
	t     *testing.T
	op, p *peer
	dial  func() *peer
}

func inAsyncScene(t *testing.T, name string, test func(s *asyncScene)) {
	t.Run(name, func(t *testing.T) {
		bubble.Test(t, func(t *testing.T) {
			ts, ln := servePipes(t, Config{})
			defer stop(t, ts)
			s := &asyncScene{ts, t, pipePeer(t, ln), pipePeer(t, ln), func() *peer { return pipePeer(t, ln) }}
			s.op.begins("LOCK.ACQUIRE k first 3600000", grantPrefix)
			s.p.want("PING", "+PONG\r\n")
			test(s)
		})
	})
}

// begins sends a pipeline, if there is one, and checks the prefix of each reply.
func (p *peer) begins(pipeline string, prefixes ...string) {
	p.t.Helper()
	if pipeline != "" {
		go io.WriteString(p.c, pipeline+"\r\n") // a pipe has no buffer for the replies
	}
	for i, prefix := range prefixes {
		if got := p.read(); !strings.HasPrefix(got, prefix) {
			p.t.Fatalf("reply %d to %.200q: got %.300q, want %q", i, pipeline, got, prefix)
		}
	}
}

// joinMany begins n waits for k. Their ids and owners are the numbers from 0.
func (p *peer) joinMany(n int, options string) {
	p.t.Helper()
	var lines []string
	for i := range n {
		lines = append(lines, fmt.Sprintf("LOCK.ACQUIRE k %d 60000 WAIT 600000 ASYNC %[1]d %s", i, options))
	}
	p.begins(strings.Join(lines, "\r\n"), slices.Repeat([]string{waitingReply}, n)...)
}

func (s *asyncScene) queued(want int) {
	s.t.Helper()
	synctest.Wait()
	s.fake.mu.Lock()
	defer s.fake.mu.Unlock()
	if got := s.fake.state.Waiting(); got != want {
		s.t.Fatalf("%d waiters, want %d", got, want)
	}
}

func (s *asyncScene) takes(want time.Duration, f func()) {
	s.t.Helper()
	began := time.Now()
	f()
	if time.Since(began) != want {
		s.t.Fatalf("it took %v, want %v", time.Since(began), want)
	}
}

// TestAsyncKinds checks for each kind of lock that the notice is no grant, and that the same command then takes the reservation.
func TestAsyncKinds(t *testing.T) {
	for _, command := range []string{
		"LOCK.ACQUIRE k me 9000 WAIT 9000 ASYNC x", "LOCK.ACQUIRE k me 9000 async x SHARED wait 9000",
		"LOCK.ACQUIRE k me 9000 PERMITS 2 NOTE async WAIT 9000 ASYNC x", "LOCK.ACQUIRE k me 9000 REENTRANT ASYNC x WAIT 9000",
		"LOCK.ACQUIRE k me 9000 EPHEMERAL ASYNC x WAIT 9000", "LOCK.ACQUIRE k me 0 SESSION ? WAIT 9000 ASYNC x",
		"LOCK.ACQUIREALL me 9000 2 async k WAIT 9000 ASYNC x EPHEMERAL",
	} {
		inAsyncScene(t, command, func(s *asyncScene) {
			s.op.want("ACL SETUSER team on >secret +@lock ~*", "+OK\r\n")
			s.p.want("AUTH team secret", "+OK\r\n")
			command := strings.Replace(command, "?", strings.Trim(s.p.do("SESSION.OPEN 9000"), ":\r\n"), 1)
			s.p.begins(command+"\r\nLOCK.POLL 9000", waitingReply)
			s.op.want("LOCK.RELEASE k first", ":1\r\n")
			s.takes(0, func() { s.p.begins("", bulk("x", "READY")) })
			s.op.want("LOCK.TOKEN k me", "$-1\r\n")
			s.op.want("LOCK.ACQUIRE k rival 9000", "*-1\r\n")
			s.p.want("SET big "+strings.Repeat("x", 2000), "+OK\r\n")
			s.op.want("ACL SETUSER team maxmemory=1kb", "+OK\r\n") // as a blocking wait, it is served above a quota
			s.p.begins(command+"\r\nLOCK.RELEASE k me\r\nEXISTS k", grantPrefix, ":1", ":0")
		})
	}
}

func TestAsyncPipelines(t *testing.T) {
	const pipeline = "LOCK.ACQUIRE k a 9000 WAIT 9000 ASYNC a\r\nLOCK.POLL 9000\r\nLOCK.ACQUIRE free b 9000 WAIT 9000 ASYNC b\r\nLOCK.LEAVE 0\r\n" +
		"LOCK.ACQUIRE k c 9000 WAIT 9000 ASYNC c\r\nLOCK.RELEASE k first\r\nLOCK.POLL 9000"
	for single, batches := range map[bool]int{false: 1, true: 5} {
		inAsyncScene(t, fmt.Sprint(batches, " batches"), func(s *asyncScene) {
			s.p.joinMany(1, "")
			s.fake.single, s.fake.batches = single, nil
			s.p.begins(pipeline, waitingReply, "*0", grantPrefix, ":1", waitingReply, ":1", bulk("a", "READY"))
			s.queued(1)
			if len(s.fake.batches) != batches {
				s.t.Errorf("batches of %v commands", s.fake.batches)
			}
		})
	}
	inAsyncScene(t, "one queue with blocking waits", func(s *asyncScene) {
		s.p.begins("LOCK.ACQUIRE k a 9000 WAIT 9000 ASYNC a\r\nLOCK.ACQUIRE k b 9000 WAIT 9000", waitingReply)
		s.op.begins("LOCK.ACQUIRE k c 9000 WAIT 9000 ASYNC c\r\nLOCK.RELEASE k first\r\nLOCK.RELEASE k a", waitingReply, ":1", ":1")
		s.p.begins("LOCK.RELEASE k b\r\nLOCK.POLL 0", grantPrefix, ":1", bulk("a", "READY"))
		s.op.want("LOCK.POLL 0", bulk("c", "READY"))
	})
	inAsyncScene(t, "a poll delays no command", func(s *asyncScene) {
		s.p.begins("LOCK.POLL 1000", "-WAITLOST ") // as after a reconnect
		s.p.joinMany(1, "")
		s.takes(time.Second, func() { s.p.want("LOCK.POLL 1000", "*0\r\n") })
		s.p.write("LOCK.POLL 9000\r\n")
		s.queued(1)
		s.takes(0, func() { s.p.begins("PING\r\nLOCK.POLL 0", "*0", "+PONG", "*0") })
	})
}

func TestAsyncWaitEnds(t *testing.T) {
	inAsyncScene(t, "timeout", func(s *asyncScene) {
		s.op.want("CONFIG SET timeout 1", "+OK\r\n")
		s.p.want("LOCK.ACQUIRE k a 9000 WAIT 7000 ASYNC a", waitingReply)
		<-time.After(5 * time.Second)
		s.takes(2*time.Second, func() { s.p.want("LOCK.POLL 9000", bulk("a", "TIMEOUT")) })
		s.queued(0)
	})
	inAsyncScene(t, "leave", func(s *asyncScene) {
		s.p.begins("LOCK.ACQUIRE k a 9000 WAIT 9000 ASYNC 1\r\nLOCK.ACQUIRE k a 9000 WAIT 9000 ASYNC 2\r\nLOCK.LEAVE 1", waitingReply, waitingReply, ":1")
		s.op.want("LOCK.LEAVE 2", ":0\r\n")
		s.queued(1)
		s.p.begins("LOCK.RELEASE k first\r\nLOCK.LEAVE 2\r\nLOCK.RELEASE k a\r\nEXISTS k\r\nLOCK.POLL 60000", ":1", ":0", ":1", ":0", "*0")
	})
	inAsyncScene(t, "no leader", func(s *asyncScene) {
		s.p.joinMany(1, "")
		s.p.want("LOCK.ACQUIRE k a 9000 WAIT 100 ASYNC a", waitingReply)
		s.fake.fail.Store(&replica.ErrNoLeader)
		s.p.begins("LOCK.LEAVE 0\r\nLOCK.ACQUIRE k b 9000 WAIT 100 ASYNC b\r\nLOCK.LEAVE b", "-CLUSTERDOWN", "-CLUSTERDOWN", ":0")
		s.queued(1)
		if got := s.p.do("LOCK.POLL 9000"); !strings.Contains(got, "WAITLOST") {
			s.t.Errorf("at the timeout: %q", got)
		}
	})
	for name, end := range map[string]func(s *asyncScene){
		"cancel": func(s *asyncScene) { s.p.begins("LOCK.CANCEL k 0\r\nLOCK.POLL 0", ":1", bulk("0", "CANCELED")) },
		"close":  func(s *asyncScene) { s.p.c.Close() },
		"reset":  func(s *asyncScene) { s.p.begins("RESET\r\nLOCK.POLL 0", "+RESET", "*0") },
		"cut off": func(s *asyncScene) {
			s.CutOff()
			s.p.want("LOCK.POLL 0", bulk("0", errCutOff.Str))
		},
		"shutdown": func(s *asyncScene) {
			s.p.write("LOCK.POLL 9000\r\n")
			s.queued(1)
			go s.Shutdown(s.t.Context())
			s.p.begins("", "-WAITLOST ")
			s.p.closed()
		},
		"revoked right": func(s *asyncScene) {
			s.op.begins("ACL SETUSER default -lock.acquire\r\nLOCK.RELEASE k first", "+OK", ":1")
			s.p.want("LOCK.POLL 0", bulk("0", "NOPERM this user has no permissions to run the 'lock.acquire' command"))
		},
	} {
		inAsyncScene(t, name, func(s *asyncScene) {
			s.p.joinMany(1, "")
			end(s)
			s.queued(0)
		})
	}
}

// TestPausedClient checks that a client that stops polling loses all its places before a second reservation, and that no other does.
func TestPausedClient(t *testing.T) {
	for _, polled := range []bool{false, true} {
		inAsyncScene(t, fmt.Sprint("notice sent ", polled), func(s *asyncScene) {
			s.p.joinMany(1000, "")
			<-time.After(time.Minute) // it delays no one yet
			s.op.want("LOCK.RELEASE k first", ":1\r\n")
			if polled {
				s.p.want("LOCK.POLL 0", bulk("0", "READY"))
			}
			<-time.After(time.Second)
			s.p.want("EXISTS k", ":1\r\n")
			s.queued(999)
			<-time.After(fsm.ReservationKept*time.Microsecond - time.Second)
			s.op.begins("LOCK.ACQUIRE k rival 9000", grantPrefix)
			got := s.p.do("LOCK.POLL 0")
			if strings.Count(got, "WAITLOST") != 999 || strings.Index(got, "\n998\r") > strings.Index(got, "\n999\r") {
				s.t.Errorf("notices: %.300q", got)
			}
			s.p.joinMany(1000, "")
		})
	}
	inAsyncScene(t, "no other wait", func(s *asyncScene) {
		s.p.joinMany(1, "")
		s.p.begins("LOCK.RELEASE k first\r\nLOCK.POLL 0", ":1", bulk("0", "READY"))
		s.p.begins("LOCK.ACQUIRE k 0 60000\r\nLOCK.ACQUIRE k a 9000 WAIT 9000 ASYNC a", grantPrefix, waitingReply)
		<-time.After(2 * waits.PollTimeout)
		s.queued(1)
	})
	inAsyncScene(t, "slow commit", func(s *asyncScene) {
		s.p.joinMany(2, "")
		s.p.begins("LOCK.RELEASE k first\r\nLOCK.POLL 0", ":1", bulk("0", "READY"))
		s.fake.before = func([]fsm.Command) { <-time.After(1900 * time.Millisecond) }
		s.p.begins("LOCK.ACQUIRE k 0 60000\r\nLOCK.POLL 9000", grantPrefix, "*0")
		s.queued(1)
	})
	inAsyncScene(t, "more notices than a reply has", func(s *asyncScene) {
		s.p.joinMany(waits.NoticesMax+1, "SHARED")
		s.p.want("LOCK.ACQUIRE k w 9000 WAIT 9000 ASYNC w", waitingReply)
		s.op.want("LOCK.RELEASE k first", ":1\r\n")
		for _, pairs := range []int{waits.NoticesMax, 1, 0} {
			<-time.After(time.Second)
			s.p.begins("LOCK.POLL 0", fmt.Sprintf("*%d\r\n", 2*pairs))
		}
	})
}

// TestAsyncWithSingleCommands checks that the permission to acquire always includes LOCK.POLL and LOCK.LEAVE, also for ACL DRYRUN.
func TestAsyncWithSingleCommands(t *testing.T) {
	const one, all = "LOCK.ACQUIRE k a 9000", "LOCK.ACQUIREALL a 9000 1 k"
	allowed := []string{waitingReply, "*0", ":1"}
	for _, c := range []struct {
		rules, acquire string
		want           []string
	}{
		{"+lock.acquire", one, allowed},
		{"+lock.acquireall", all, allowed},
		{`"(+lock.acquire ~k)"`, one, allowed},
		{"+@all -@lock +lock.acquire", one, allowed},
		{"-LOCK.POLL +lock.acquire", one, allowed},
		{"+lock.acquire -lock.leave", one, allowed},
		{"+@all -lock.acquire -lock.acquireall -lock.poll -lock.leave", one, []string{"-NOPERM", "-NOPERM", "-NOPERM"}},
		{"+lock.acquire -lock.acquire +get", one, []string{"-NOPERM", "-NOPERM", "-NOPERM"}},
	} {
		inAsyncScene(t, c.rules, func(s *asyncScene) {
			s.p.begins("ACL SETUSER app on >secret ~k "+c.rules+"\r\nAUTH app secret", "+OK", "+OK")
			for _, command := range []string{"LOCK.POLL 0", "LOCK.LEAVE w"} {
				if got := s.op.do("ACL DRYRUN app " + command); (got == "+OK\r\n") != (c.want[0] == waitingReply) {
					t.Errorf("%s: ACL DRYRUN of %s returns %q", c.rules, command, got)
				}
			}
			s.p.begins(c.acquire+" WAIT 9000 ASYNC w\r\nLOCK.POLL 0\r\nLOCK.LEAVE w", c.want...)
			s.queued(0)
		})
	}
}

func TestAsyncRefusals(t *testing.T) {
	const join = "LOCK.ACQUIRE k a 9000 WAIT 9000 ASYNC "
	inAsyncScene(t, "arguments", func(s *asyncScene) {
		s.p.begins(join+"a\r\n"+join+"a\r\n"+join+"b ASYNC c\r\n"+join, waitingReply, "-ERR the id of ASYNC is in use", "-ERR syntax", "-ERR syntax")
		s.p.begins(join+`""`+"\r\n"+join+strings.Repeat("x", waits.IDMax+1), "-ERR the id of ASYNC must", "-ERR the id of ASYNC must")
		s.p.begins("LOCK.ACQUIRE k b 9000 ASYNC b\r\nLOCK.POLL -1\r\nLOCK.POLL x", "*-1", "-ERR timeout", "-ERR timeout")
		s.p.begins("MULTI\r\n"+join+"b\r\nEXEC", "+OK", "+QUEUED", "*1\r\n*-1")
		s.queued(1)
	})
	inAsyncScene(t, "limit", func(s *asyncScene) {
		s.p.joinMany(waits.UserMax, "")
		s.op.begins(join+"a\r\nLOCK.ACQUIRE free a 9000 WAIT 9000 ASYNC a", "-WAITFULL ", grantPrefix)
		s.dial().begins("ACL SETUSER team on >secret +@lock ~*\r\nAUTH team secret\r\n"+join+"a", "+OK", "+OK", waitingReply)
		s.p.want("LOCK.LEAVE 7", ":1\r\n")
		s.op.begins(join+"a\r\n"+join+"b", waitingReply, "-WAITFULL ")
		s.op.want("LOCK.RELEASE k first", ":1\r\n")
		<-time.After(waits.PollTimeout) // p counts as paused
		s.queued(2)
		s.op.want(join+"b", waitingReply)
	})
	inAsyncScene(t, "limit in bytes", func(s *asyncScene) {
		owner, n := strings.Repeat("x", fsm.OwnerMax), 0
		for ; s.p.do(strings.TrimSpace(bulk("LOCK.ACQUIRE", "k", owner, "9000", "WAIT", "9000", "ASYNC", fmt.Sprint(n)))) == waitingReply; n++ {
		}
		if most := waits.UserBytesMax / len(owner); n > most || n < most*9/10 {
			s.t.Errorf("%d waits, want nearly %d", n, most)
		}
	})
}

// TestPushedReservation checks that a reservation is pushed without an open poll, only on request and in RESP3, and that its notice stays.
func TestPushedReservation(t *testing.T) {
	for _, c := range []struct{ protocol, option, next string }{{"3", "push", ">2\r\n$10\r\nlock.ready\r\n$1\r\n0\r\n"}, {"3", "", ""}, {"2", "PUSH", ""}} {
		inAsyncScene(t, c.protocol+c.option, func(s *asyncScene) {
			s.p.begins("HELLO "+c.protocol, "")
			s.p.joinMany(1, "")
			s.p.begins("LOCK.POLL 0 PULL\r\nLOCK.POLL 0 "+c.option, "-ERR syntax", "*0")
			s.op.begins("LOCK.RELEASE k first", ":1")
			s.queued(0)
			if c.next != "" {
				s.p.begins("", c.next)
			}
			s.p.begins("LOCK.POLL 0", "*2\r\n$1\r\n0\r\n$5\r\nREADY")
		})
	}
}

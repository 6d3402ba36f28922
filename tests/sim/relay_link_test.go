package sim

import (
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/testenv/resptest"
)

// handLink is a proxy's link whose requests the test writes.
type handLink struct {
	*wire
	to       *node
	state    string // of the last State frame
	attempts uint64
}

// greet opens a link that resumes a state, or none for "".
func (s *scene) greet(n *node, state string) *handLink {
	l := &handLink{wire: s.dial("10.0.1.2", n.addr), to: n}
	l.request(relay.Name, relay.Hello, n.replica.Position().Cluster, "0", "3", state, "", "")
	return l
}

func (l *handLink) request(args ...string) {
	_, _ = l.Write([]byte(resptest.Command(args...))) // the next read fails too
}

// round sends a command as a round, and fails the test unless its reply, or the text of its End frame, begins with want.
func (l *handLink) round(resent bool, command, want string) {
	l.t.Helper()
	l.attempts++
	tag := fsm.Tag{Stream: 1, Lane: uint64(time.Now().UnixNano()), Round: l.attempts, Attempt: l.attempts, Since: l.to.replica.Position().Applied, Resent: resent}
	l.request(relay.Name, relay.Begin, (&relay.Round{Tag: tag, Commands: 1, Tagged: 1}).Encode())
	l.send(command)
	got := ""
	for kind := byte(0); kind != relay.Done && kind != relay.End; {
		_ = l.SetReadDeadline(time.Now().Add(time.Second)) // the read fails too
		first, err := l.in.Peek(1)
		if err != nil {
			l.t.Fatalf("%s: no frame after %q: %v", command, got, err)
		}
		if first[0] != relay.Mark {
			got = l.read()
			continue
		}
		var payload string
		kind, payload = l.frame()
		if kind == relay.State {
			l.state = payload
		} else if kind == relay.End && payload != "" {
			got = "-" + payload
		}
	}
	if !strings.HasPrefix(got, want) {
		l.t.Fatalf("%s: got %q, want %q", command, got, want)
	}
}

func (l *handLink) frame() (kind byte, payload string) {
	header, err := l.in.ReadString('\n')
	if err != nil {
		l.t.Fatal(err)
	}
	size, _ := strconv.Atoi(strings.TrimSpace(header[2:]))
	b := make([]byte, size)
	if _, err := io.ReadFull(l.in, b); err != nil {
		l.t.Fatal(err)
	}
	return header[1], string(b)
}

// TestOldProxyIsRefused sends the HELLO of 0.7.0, which ends with the state.
func TestOldProxyIsRefused(t *testing.T) {
	withProxy(t, func(s *scene) {
		l := &handLink{wire: s.dial("10.0.1.2", s.first.addr), to: s.first}
		l.request(relay.Name, relay.Hello, s.first.replica.Position().Cluster, "0", "3", "")
		l.round(false, "INCR n", "-ERR the proxy runs Redfence 0.7.0, which is too old for this node: upgrade the proxy: not executed")
		s.admin.do("GET n", "nil")
	})
}

// TestOnlyByeReleasesEphemeralLocks: a link that just closes is a proxy that restarts. Its client still works under its locks.
func TestOnlyByeReleasesEphemeralLocks(t *testing.T) {
	const wait = "BLPOP list 0"
	for name, c := range map[string]struct {
		first, last string // first is being executed when last is sent
		kept        bool
	}{
		"close":                {kept: true},
		"close in a wait":      {first: wait, last: "PING", kept: true},
		"BYE":                  {last: "PING; RELAY BYE"},
		"BYE in a MULTI":       {last: "MULTI; RELAY BYE"},
		"BYE with a wait":      {last: wait + "; PING; RELAY BYE"},
		"BYE in a wait":        {first: wait, last: "RELAY BYE"},
		"BYE behind a backlog": {first: wait, last: strings.Repeat("PING; ", 10_000) + "RELAY BYE"},
		"QUIT":                 {last: "QUIT"},
		"RESET":                {last: "RESET"},
		"CLIENT KILL":          {last: "CLIENT KILL TYPE normal SKIPME no"},
	} {
		t.Run(name, func(t *testing.T) {
			withProxy(t, func(s *scene) {
				l := s.greet(s.first, "")
				l.send("RELAY PIN; SESSION.OPEN 60000 EPHEMERAL; LOCK.ACQUIRE door me 60000 EPHEMERAL")
				session, grant := l.read(), l.read()
				l.do("LOCK.ACQUIRE gate me 0 SESSION "+session, "[")
				if c.first != "" {
					l.send(c.first)
					s.until("it waits", func() bool { return s.leader().replica.Status().Waiting == 1 })
				}
				if c.last != "" {
					l.send(c.last)
				}
				_ = l.Conn.(halfCloser).CloseWrite() // the node may have closed first
				if rest, err := io.ReadAll(l.in); strings.Contains(string(rest), "unknown command") {
					t.Errorf("got %q, %v", rest, err)
				}
				time.Sleep(time.Second)
				if !c.kept {
					s.admin.do("EXISTS door gate", "0")
					return
				}
				s.admin.do("EXISTS door gate", "2")
				again := s.dial("10.0.2.1", s.second.addr)
				again.do("LOCK.ACQUIRE door me 60000 EPHEMERAL", grant)
				again.Close()
				s.until("the lock is free", func() bool { s.admin.send("GET door"); return s.admin.read() == "nil" })
			})
		})
	}
}

const (
	quotaOfOne = "ACL SETUSER app on >secret ~* +@all -@admin -@dangerous maxclients=1"
	overQuota  = "-ERR max number of clients reached for user 'app'"
)

// TestProxyResendsToAUserAtItsQuota: the resent command gets its true reply, and the next one the refusal.
func TestProxyResendsToAUserAtItsQuota(t *testing.T) {
	withProxy(t, func(s *scene) {
		s.admin.do(quotaOfOne, "OK")
		w := s.connect()
		w.do("AUTH app secret; SELECT 1", "OK; OK")
		s.dial("10.0.2.1", s.second.addr).do("AUTH app secret", "OK")
		s.dial("10.0.2.1", s.leader().addr).do("AUTH app secret", "OK")
		s.loseReplies(w, "INCR n; MULTI; INCR n; EXEC")
		w.expect("1; OK; QUEUED; [2]")
		began := time.Now()
		w.do("INCR n", overQuota+"; closed")
		if took, moves := time.Since(began), s.proxy.moves(); took > 100*time.Millisecond || moves != 1 {
			t.Errorf("refused after %v and %d moves", took, moves)
		}
		s.admin.do("SELECT 1; GET n", "OK; 2")
	})
}

// TestOldLinkTakesNoRoom: the node has not seen the end of a link that the proxy has replaced.
func TestOldLinkTakesNoRoom(t *testing.T) {
	for name, after := range map[string]func(old, next *handLink){
		"it closes": func(old, next *handLink) {
			old.Close()
			time.Sleep(2 * time.Minute)
			next.round(false, "INCR n", "3")
		},
		"it is in use": func(old, next *handLink) {
			time.Sleep(2 * time.Minute)
			next.round(false, "INCR n", overQuota)
			old.round(false, "INCR n", "3")
		},
	} {
		t.Run(name, func(t *testing.T) {
			withProxy(t, func(s *scene) {
				s.admin.do(quotaOfOne, "OK")
				old := s.greet(s.first, "")
				old.round(false, "AUTH app secret", "OK")
				s.greet(s.first, "").round(false, "AUTH app secret", overQuota)
				next := s.greet(s.first, old.state)
				next.round(true, "INCR n", "1")
				next.round(false, "INCR n", "2")
				after(old, next)
			})
		})
	}
}

// TestFullNodeAnswersProbes: a probe that is closed would look like a node that is down.
func TestFullNodeAnswersProbes(t *testing.T) {
	withProxy(t, func(s *scene) {
		s.dial("10.0.2.1", s.second.addr).do("CONFIG SET maxclients 1", "OK")
		probe := &handLink{wire: s.dial("10.0.1.2", s.second.addr)}
		for range 3 {
			probe.request(relay.Name, relay.Probe)
			if kind, report := probe.frame(); kind != relay.Ready {
				t.Fatalf("got %c %s", kind, report)
			}
			time.Sleep(2 * time.Second)
		}
	})
}

// TestCrowdedNodeSaysSo: a node that has no room even for pending links refuses them in words, and never denies that a write has run.
func TestCrowdedNodeSaysSo(t *testing.T) {
	withProxy(t, func(s *scene) {
		named := s.greet(s.first, "")
		named.round(false, "SELECT 1", "OK")
		s.dial("10.0.2.1", s.second.addr).do("CONFIG SET maxclients 1", "OK")
		for range 100 {
			s.dial("10.0.2.2", s.second.addr).do("ROLE", "[")
		}
		s.greet(s.second, "").round(true, "INCR n", unknownOutcome)
		s.greet(s.second, named.state).round(false, "INCR n", "-ERR max number of clients reached")
	})
}

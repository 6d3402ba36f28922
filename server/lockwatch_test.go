package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/pubsub"
)

// told returns the message of a watched lock under RESP3, and its place in the log.
func told(t *testing.T, p *peer) (text, place string) {
	t.Helper()
	lines := strings.Split(p.read(), "\r\n")
	if len(lines) != 10 || lines[0] != ">4" || lines[2] != "pmessage" {
		t.Fatalf("no message: %q", lines)
	}
	place, what, _ := strings.Cut(lines[8], " ")
	return lines[6] + " " + what, place
}

func wantTold(t *testing.T, p *peer, want ...string) (place string) {
	t.Helper()
	for _, w := range want {
		var got string
		got, place = told(t, p)
		if got != w {
			t.Fatalf("told %q, want %q", got, w)
		}
	}
	return place
}

func watching(t *testing.T, addr, command string) *peer {
	t.Helper()
	p := dial(t, addr)
	p.do("HELLO 3")
	if got := p.do(command); !strings.HasPrefix(got, ">3\r\n$10\r\npsubscribe\r\n") {
		t.Fatalf("%s: %q", command, got)
	}
	return p
}

// A client that watches locks gets every grant and end, whichever command made it, in the
// order of the log.
func TestLockWatch(t *testing.T) {
	ts := serveFake(t, Config{})
	p, other, all, q := watching(t, ts.addr, "LOCK.WATCH d*"), watching(t, ts.addr, "PSUBSCRIBE __lock@0__:door"), watching(t, ts.addr, "PSUBSCRIBE *"), dial(t, ts.addr)
	wantTold(t, p, "__lock@0__: watch 0 ")
	q.do("CLIENT SETNAME ops")
	for _, command := range []string{
		"LOCK.ACQUIRE door alice 60000", "LOCK.ACQUIRE other alice 60000", "LOCK.ASK door", "LOCK.RELEASE door alice",
		"SET door bob NX PX 60000", "GET door", "DEL door", "HSET deed f v", "LOCK.ACQUIRE desk x 60000 SHARED", "LOCK.BREAK desk",
		"SELECT 1", "SET door z", "SELECT 0", "SET door 1", "SET door 2", "FLUSHDB", "PUBLISH end x",
	} {
		if got := q.do(command); got[0] == '-' {
			t.Fatalf("%s: %s", command, got)
		}
	}
	wantTold(t, p,
		"__lock@0__:door grant 1 alice", "__lock@0__:door ask 0 ops 127.0.0.1", "__lock@0__:door release 1 alice",
		"__lock@0__:door grant 3 bob", "__lock@0__:door release 3 bob", "__lock@0__:deed grant 4 ",
		"__lock@0__:desk grant 5 x", "__lock@0__:desk break 0 ops 127.0.0.1",
		"__lock@0__:door grant 7 1", "__lock@0__:door grant 8 2", "__lock@0__: flush 0 ops 127.0.0.1")
	wantTold(t, other, "__lock@0__:door grant 1 alice")
	if got := all.read(); !strings.Contains(got, "$3\r\nend\r\n") {
		t.Errorf("a subscriber of all channels gets events of locks: %q", got)
	}
	_, page := get(t, ts.Handler(), "/metrics")
	for _, want := range []string{`{event="grant"} 8`, `{event="ask"} 1`, `{event="break"} 1`, `{event="flush"} 1`, `{event="expire"} 0`} {
		if !strings.Contains(page, "\nredfence_lock_events_total"+want+"\n") {
			t.Errorf("/metrics lacks %s", want)
		}
	}
	// Under RESP2 it is a subscription like others.
	r := dial(t, ts.addr)
	if got := r.do("LOCK.WATCH x"); got != "*3\r\n$10\r\npsubscribe\r\n$12\r\n__lock@0__:x\r\n:1\r\n" {
		t.Fatalf("%q", got)
	}
	if got := r.read(); !strings.Contains(got, " watch 0 ") {
		t.Errorf("%q", got)
	}
	r.want("LOCK.ACQUIRE x y 100", "-ERR Can't execute 'lock.acquire': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context\r\n")
	r.want("PUNSUBSCRIBE __lock@0__:x", "*3\r\n$12\r\npunsubscribe\r\n$12\r\n__lock@0__:x\r\n:0\r\n")
	r.want("GET x", "$-1\r\n")
}

// A client that resumes gets what it missed, once each, or an error.
func TestLockWatchResumes(t *testing.T) {
	ts := serveFake(t, Config{})
	q, p := dial(t, ts.addr), watching(t, ts.addr, "LOCK.WATCH *")
	wantTold(t, p, "__lock@0__: watch 0 ")
	q.do("SET a 1 NX PX 60000")
	place := wantTold(t, p, "__lock@0__:a grant 1 1")
	p.c.Close()
	q.do("DEL a")
	q.do("LOCK.ACQUIRE b x 60000")
	p = watching(t, ts.addr, "LOCK.WATCH * AFTER "+place)
	q.do("LOCK.RELEASE b x")
	place = wantTold(t, p, "__lock@0__:a release 1 1", "__lock@0__:b grant 2 x", "__lock@0__:b release 2 x")
	again := watching(t, ts.addr, "LOCK.WATCH b AFTER "+place)
	q.do("LOCK.ACQUIRE b y 60000")
	wantTold(t, again, "__lock@0__:b grant 3 y")

	late := dial(t, ts.addr)
	late.want("LOCK.WATCH * AFTER 999999-1", "-TRYAGAIN this node has not come to that place yet\r\n")
	missed := "-ERR can't resume: this node does not know all events after that place; watch anew without AFTER, and read LOCK.LIST behind it\r\n"
	late.want("LOCK.WATCH * AFTER 1-1", missed)
	for i := range pubsub.LockEventsKept {
		ts.Events([]fsm.Event{{Kind: fsm.LockChanged, Name: "grant", Key: "k", Place: fsm.Place{Index: uint64(1000 + i), Number: 1}}})
	}
	late.want("LOCK.WATCH * AFTER "+place, missed)
	late.want("PING", "+PONG\r\n")
	if got := late.do(fmt.Sprintf("LOCK.WATCH * AFTER %d-1", 1000+pubsub.LockEventsKept-1)); got[0] != '*' {
		t.Errorf("from the newest: %q", got)
	}
	// A node that installed a snapshot doesn't know what was before it.
	ts.DropSubscribers()
	fresh := dial(t, ts.addr)
	fresh.want(fmt.Sprintf("LOCK.WATCH * AFTER %d-1", 1000+pubsub.LockEventsKept-1), missed)
}

// TestLockWatchDetails checks that a follower sends each event once, in order and with details, whenever the subscription begins, and that
// other subscribers of the same pattern get the leader's copy at once.
func TestLockWatchDetails(t *testing.T) {
	ts := serveFake(t, Config{})
	event := func(index uint64, name string) []fsm.Event {
		return []fsm.Event{{Kind: fsm.LockChanged, Name: name, Key: "door", Owner: "a b", Token: index, Place: fsm.Place{Index: index, Number: 1}}}
	}
	own := func(index uint64) []fsm.Event {
		events := event(index, "release")
		events[0].Wall, events[0].By = 7000, &fsm.Client{Name: "x &\xff"}
		return events
	}
	const details = "by.client-addr=&by.client-library=&by.client-name=x+%26%FF&by.node=&by.user=default&time-ms=7 "
	want := func(p *peer, first, last int, details string) {
		t.Helper()
		for i := first; i <= last; i++ {
			wantTold(t, p, fmt.Sprintf("__lock@0__:door release %d %sa b", i, details))
		}
	}
	plain, early := watching(t, ts.addr, "LOCK.WATCH d*"), watching(t, ts.addr, "LOCK.WATCH d* DETAILS")
	ts.Events(own(1))
	for i := range uint64(3) {
		ts.Events(event(2+i, "release"))
	}
	wantTold(t, plain, "__lock@0__: watch 0 ")
	want(plain, 1, 4, "")
	ts.RepeatedEvents(own(2))
	behind, ahead := watching(t, ts.addr, "LOCK.WATCH d* AFTER 1-1 DETAILS"), watching(t, ts.addr, "LOCK.WATCH d* AFTER 3-1 details")
	late := watching(t, ts.addr, "LOCK.WATCH d* DETAILS")
	ts.RepeatedEvents(own(3))
	ts.RepeatedEvents(own(4))
	ts.Events(own(5))
	want(plain, 5, 5, "")
	wantTold(t, early, "__lock@0__: watch 0  ")
	wantTold(t, late, "__lock@0__: watch 0  ")
	ts.Events([]fsm.Event{{Kind: fsm.LockChanged, Name: "flush", Payload: "ops", Wall: 8000, Place: fsm.Place{Index: 6, Number: 1}}})
	for p, first := range map[*peer]int{early: 1, behind: 2, ahead: 4, late: 5} {
		want(p, first, 5, details)
		wantTold(t, p, "__lock@0__: flush 0 time-ms=8 ops")
	}

	// The option ends with the subscription, and with a LOCK.WATCH that lacks it.
	early.do("PUNSUBSCRIBE")
	early.do("PSUBSCRIBE __lock@0__:d*")
	late.do("LOCK.WATCH d* AFTER 6-1")
	ts.Events(own(7))
	want(early, 7, 7, "")
	want(late, 7, 7, "")
	want(ahead, 7, 7, details)
}

func TestFlushHidesItsSenderFromRestrictedUsers(t *testing.T) {
	ts := serveFake(t, Config{Password: "secret"})
	admin := dial(t, ts.addr)
	for _, command := range []string{"AUTH secret", "CLIENT SETNAME janitor", "SET other x",
		"ACL SETUSER team on >secret ~team:* +@all", "ACL SETUSER auditor on >secret %R~* +@all"} {
		admin.do(command)
	}
	for user, sees := range map[string]bool{"team": false, "auditor": true} {
		watch := func(options string) *peer {
			p := dial(t, ts.addr)
			p.do("HELLO 3 AUTH " + user + " secret")
			p.do("LOCK.WATCH team:* " + options)
			return p
		}
		plain, detailed := watch(""), watch("DETAILS")
		_, place := told(t, plain)
		told(t, detailed)
		admin.do("FLUSHDB")
		admin.do("SET other x")
		resumed := watch("AFTER " + place + " DETAILS")
		for _, got := range []string{plain.read(), detailed.read(), resumed.read(), lookAs(t, ts, user, "events"), lookAs(t, ts, user, "?lock=team:1")} {
			if !strings.Contains(got, "flush") || strings.Contains(got, "janitor") != sees {
				t.Errorf("%s gets %s", user, got)
			}
		}
	}
}

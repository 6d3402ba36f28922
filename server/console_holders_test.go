package server

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/pubsub"
	"github.com/redfence/redfence/tests/bubble"
)

// answerAs sends a request as a user whose password is "secret".
func answerAs(ts *testServer, user string, r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r.SetBasicAuth(user, "secret")
	ts.Handler().ServeHTTP(w, r)
	return w
}

// lookAs opens a page of the console as such a user.
func lookAs(t *testing.T, ts *testServer, user, query string) string {
	t.Helper()
	w := answerAs(ts, user, httptest.NewRequest(http.MethodGet, "http://localhost/"+query, nil))
	if w.Code != http.StatusOK {
		t.Fatalf("%s: %d %s", query, w.Code, w.Body)
	}
	return w.Body.String()
}

// runAs executes a command, of words that are separated by blanks, as a client with a name.
func runAs(t *testing.T, ts *testServer, name, command string) {
	t.Helper()
	if _, err := ts.fake.run(fsm.Client{Name: name}, []fsm.Command{{Args: strings.Fields(command)}}, nil); err != nil {
		t.Fatal(err)
	}
}

// TestConsoleTimeline checks that a lock's page names its past holders, and says which events it lacks.
func TestConsoleTimeline(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, _ := servePipes(t, Config{})
		says(t, look(t, ts, "?lock=door"), "No holder appears", "This node has no events yet")
		runAs(t, ts, "web-1", "set door a px 10000")
		time.Sleep(10 * time.Second)
		runAs(t, ts, "<b>web-2", "set door b nx px 3600000")
		time.Sleep(5 * time.Second)
		says(t, look(t, ts, "?lock=door"), "<b>web-2 owner b 2 5.0 s ago 00:00:10 UTC 5.0 s holding",
			"web-1 owner a 1 15 s ago 00:00:00 UTC 10 s lease expired", "The history goes back to 00:00:00 UTC")

		for i := range pubsub.LockEventsKept {
			runAs(t, ts, "other", fmt.Sprint("set job ", i))
		}
		ts.DropSubscribers()
		time.Sleep(time.Second)
		runAs(t, ts, "ops", "lock.break door")
		page := look(t, ts, "?lock=door")
		says(t, page, "<b>web-2 – 6.0 s ago 00:00:10 UTC 6.0 s broken by ops", "goes back to 00:00:15 UTC", "Events may be missing after 00:00:15 UTC")
		if strings.Contains(page, "web-1") {
			t.Error("the page has a holder whose events were dropped")
		}
		stop(t, ts)
	})
}

// TestConsoleLeaseBar checks that a bar is full after each grant or renewal, however long the lock has been held.
func TestConsoleLeaseBar(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, _ := servePipes(t, Config{})
		wantBar := func(query string, ttl, left int) {
			t.Helper()
			if bar := fmt.Sprintf(`<progress max="%d" value="%d"`, ttl, left); !strings.Contains(look(t, ts, query), bar) {
				t.Errorf("the page %q lacks %s", query, bar)
			}
		}
		runAs(t, ts, "", "lock.acquire door a 10000")
		wantBar("", 10_000, 10_000)
		time.Sleep(8 * time.Second)
		runAs(t, ts, "", "lock.extend door a 10000")
		runAs(t, ts, "", "session.open 5000")
		time.Sleep(time.Second)
		runAs(t, ts, "", "set other x")
		wantBar("?lock=door", 10_000, 9000)
		wantBar("sessions", 5000, 4000)
		stop(t, ts)
	})
}

// TestConsoleTimelineFollowsACL checks that a user sees the past holders only of locks that the user may read.
func TestConsoleTimelineFollowsACL(t *testing.T) {
	ts := serveFake(t, Config{Password: "secret"})
	p := dial(t, ts.addr)
	p.do("AUTH secret")
	p.do("ACL SETUSER team on >secret ~team:* +@all")
	p.do("ACL SETUSER payroll on >secret ~pay:* +@all")
	p.do("AUTH payroll secret")
	p.do("CLIENT SETNAME salaries")
	p.do("SET pay:run hidden-owner")
	p.do("DEL pay:run")
	says(t, lookAs(t, ts, "payroll", "?lock=pay:run"), "salaries user payroll owner hidden-owner from 127.0.0.1:", "released")
	says(t, lookAs(t, ts, "team", "?lock=pay:run"), "The history of this lock is not available: your user needs permission")
	for _, query := range []string{"?lock=pay:run", "?lock=pay:run&do=break", "events", ""} {
		if page := lookAs(t, ts, "team", query); strings.Contains(page, "salaries") || strings.Contains(page, "hidden-owner") {
			t.Errorf("the page %q shows the holder of another user's lock", query)
		}
	}
}

// TestConsoleTimesOfLateEvents checks that events have the time of their entries, however late they reach a follower. The leader's copy
// has no time, so it is unknown until the follower has applied the entry.
func TestConsoleTimesOfLateEvents(t *testing.T) {
	for _, source := range []string{"log", "log at the start", "leader"} {
		bubble.Test(t, func(t *testing.T) {
			ts, _ := servePipes(t, Config{})
			var own, pushed []fsm.Event
			for i, command := range []string{"set door a", "del door", "set door b", "lock.break door", "set other c", "flushall"} {
				batch := fsm.Batch{
					Producer: ts.fake.origin, Sequence: uint64(i + 1), Clients: []fsm.Client{{}}, Commands: []fsm.Command{{Args: strings.Fields(command)}},
				}
				ts.fake.number++
				own = append(own, ts.fake.apply(t, &fsm.Entry{Kind: fsm.Batches, Batches: []fsm.Batch{batch}}).Events...)
				time.Sleep(2 * time.Second)
			}
			switch source {
			case "leader":
				for _, e := range own {
					pushed = append(pushed, fsm.Event{Kind: e.Kind, Name: e.Name, Key: e.Key, Owner: e.Owner, Token: e.Token, Place: e.Place})
				}
				ts.Events(pushed)
				says(t, look(t, ts, "?lock=door"), "owner b 2 unknown", "owner a 1 unknown", "unknown grant door")
				ts.RepeatedEvents(own)
			case "log at the start":
				ts.fake.stats.StartIndex.Store(ts.fake.index)
				fallthrough
			default:
				ts.Events(own)
			}
			says(t, look(t, ts, "?lock=door"), "owner b 2 8.0 s ago 00:00:04 UTC 2.0 s broken", "owner a 1 12 s ago 00:00:00 UTC 2.0 s released")
			says(t, look(t, ts, "events"), "2.0 s ago 00:00:10 UTC flush", "10 s ago 00:00:02 UTC release", "goes back to 00:00:00 UTC")
			stop(t, ts)
		})
	}
}

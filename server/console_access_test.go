package server

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

// serveTwoDatabases returns a server with the lock door in the databases 0 and 1, after another holder had it, and the default user's
// connection.
func serveTwoDatabases(t *testing.T) (*testServer, *peer) {
	ts := serveFake(t, Config{Password: "secret"})
	ts.fake.setStatus(replica.Status{
		Node: "n1", Role: replica.RoleLeader, Leader: "n1", Keys: []int{2, 0}, Counts: []fsm.Count{{DB: 0, Keys: 4711}, {DB: 1, Keys: 4712}},
		Members: []replica.MemberStatus{{Node: "n1", Leader: true, Voter: true}, {Node: "far-node", Voter: true, Seats: []string{"far-seat:1"}}},
	})
	admin := dial(t, ts.addr)
	admin.want("AUTH secret", "+OK\r\n")
	admin.do("SESSION.OPEN 600000 NAME nightly")
	for _, db := range []string{"0", "1"} {
		for _, command := range []string{"SELECT %", "SET door past-%", "DEL door", "SET door holder-% PX 600000"} {
			admin.do(strings.ReplaceAll(command, "%", db))
		}
	}
	return ts, admin
}

// restrictions each take one right from a user that has all.
var restrictions = []string{
	"", "-select", "-select +select|1", "-select +select|2", "-lock.list", "-lock.info", "-lock.watch", "-session.list", "-redfence|status",
	"-info", "-redfence|usage", "-lock.ask", "-lock.break", "resetkeys ~other", "resetkeys %R~door",
	"resetkeys ~other (~door +type)",
}

// permitted reports whether the user "team" may run all commands, which are separated by semicolons, on one connection.
func permitted(t *testing.T, ts *testServer, commands string) bool {
	p := as(t, ts.addr, "team", "secret")
	defer p.c.Close()
	for command := range strings.SplitSeq(commands, "; ") {
		if strings.HasPrefix(p.do(command), "-NOPERM") {
			return false
		}
	}
	return true
}

// TestConsoleShowsWhatCommandsShow compares each part of each page with the commands that it stands for.
func TestConsoleShowsWhatCommandsShow(t *testing.T) {
	ts, admin := serveTwoDatabases(t)
	for _, rule := range restrictions {
		admin.want(strings.TrimSpace("ACL SETUSER team reset on >secret ~* &* +@all "+rule), "+OK\r\n")
		for _, c := range []struct{ page, text, commands string }{
			{"", "holder-0", "LOCK.LIST; TYPE door"},
			{"?sort=held", "holder-0", "LOCK.LIST; TYPE door"},
			{"?db=1", "holder-1", "SELECT 1; LOCK.LIST; TYPE door"},
			{"?db=1&match=oo", "holder-1", "SELECT 1; LOCK.LIST; TYPE door"},
			{"?lock=door", "Time left", "LOCK.INFO door"},
			{"?db=1&lock=door", "Time left", "SELECT 1; LOCK.INFO door"},
			{"?db=1&lock=door&do=break", "holder-1", "SELECT 1; LOCK.INFO door"},
			{"?lock=door", "past-0", "LOCK.WATCH door"},
			{"?db=1&lock=door", "past-1", "SELECT 1; LOCK.WATCH door"},
			{"events", "past-0", "LOCK.WATCH door"},
			{"events", "past-1", "SELECT 1; LOCK.WATCH door"},
			{"sessions", "nightly", "SESSION.LIST"},
			{"", "4,711", "INFO keyspace"},
			{"", "4,712", "SELECT 1; INFO keyspace"},
			{"", "Database 1", "SELECT 1"},
			{"", "far-node", "REDFENCE STATUS"},
			{"cluster", "far-node", "REDFENCE STATUS"},
			{"cluster", "far-seat", "REDFENCE STATUS"},
			{"cluster", "Memory quota", "REDFENCE USAGE"},
		} {
			r, w := httptest.NewRequest(http.MethodGet, "http://localhost/"+c.page, nil), httptest.NewRecorder()
			r.SetBasicAuth("team", "secret")
			ts.Handler().ServeHTTP(w, r)
			if got, want := strings.Contains(w.Body.String(), c.text), permitted(t, ts, c.commands); got != want {
				t.Errorf("with %q, the page %q shows %q: %t, but %q is permitted: %t", rule, c.page, c.text, got, c.commands, want)
			}
		}
	}
}

// A part that the user may not see doesn't pass for an empty one, and its advice fits.
func TestConsoleExplainsMissingRights(t *testing.T) {
	ts, admin := serveTwoDatabases(t)
	admin.want("ACL SETUSER team reset on >secret ~door &* +@all -lock.watch -lock.list -lock.break -lock.history -session.list", "+OK\r\n")
	for _, c := range []struct{ page, want, misleading string }{
		{"?lock=door", "events of this lock are not available", "No events"}, {"events", "LOCK.WATCH", "No events"},
		{"", "needs permission for LOCK.LIST", "other names"}, {"?sort=held", "needs permission for LOCK.LIST", "No lock"},
		{"?lock=door", "needs permission for LOCK.BREAK", "redfence break"}, {"?lock=door&do=break", "needs permission for LOCK.BREAK", "<form"},
		{"?lock=door", "needs permission for LOCK.HISTORY", "No incidents"}, {"", "needs permission for LOCK.HISTORY", "No incidents"},
		{"?lock=other", "no permission for this key", "NOPERM"}, {"sessions", "needs permission for SESSION.LIST", "NOPERM"},
		{"", "logged in as <bdi>team<", "NOPERM"},
	} {
		r, w := httptest.NewRequest(http.MethodGet, "http://localhost/"+c.page, nil), httptest.NewRecorder()
		r.SetBasicAuth("team", "secret")
		ts.Handler().ServeHTTP(w, r)
		if body := w.Body.String(); !strings.Contains(body, c.want) || strings.Contains(body, c.misleading) {
			t.Errorf("the page %q must say %q and not %q:\n%s", c.page, c.want, c.misleading, body)
		}
	}
}

func TestConsoleDoesWhatCommandsDo(t *testing.T) {
	ts, admin := serveTwoDatabases(t)
	for _, rule := range restrictions {
		admin.want(strings.TrimSpace("ACL SETUSER team reset on >secret ~* &* +@all "+rule), "+OK\r\n")
		for db, enter := range map[string]string{"0": "", "1": "SELECT 1; "} {
			for _, action := range []string{"ask", "break"} {
				want := permitted(t, ts, enter+"LOCK.INFO door; LOCK."+action+" door")
				admin.do("SELECT " + db)
				admin.do("SET door holder PX 600000")
				token := strings.Trim(admin.do("LOCK.TOKEN door holder"), ":\r\n")
				done := post(ts, "team", "?lock=door&db="+db+"&do="+action, token).Code == http.StatusSeeOther
				if free := admin.do("EXISTS door") == ":0\r\n"; done != want || free != (want && action == "break") {
					t.Errorf("with %q, %s in database %s: done %t, free %t, permitted %t", rule, action, db, done, free, want)
				}
			}
		}
	}
}

func TestOpenPageEndsWithoutSelect(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, clients := servePipes(t, Config{Password: "secret"})
		ln, h := newPipeListener(), ts.HTTPServer()
		go func() { _ = h.Serve(ts.HTTPListener(ln)) }()
		defer stop(t, ts)
		defer h.Close()
		page := openPage(t, &http.Client{Transport: &http.Transport{
			DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) { return ln.dialBare(), nil },
		}}, "?db=1")
		defer page.body.Close()
		synctest.Wait() // for the first read of the page, which has the old rights
		c := clients.dial()
		defer c.Close()
		for _, command := range []string{"AUTH secret", "SELECT 1", "ACL SETUSER default -select", "SET door alice"} {
			go io.WriteString(c, command+"\r\n")
			expect(t, c, "+OK\r\n")
		}
		time.Sleep(time.Minute)
		if _, ended := page.state(); !ended || strings.Contains(page.shows("list"), "alice") {
			t.Errorf("ended: %t, and the page shows %s", ended, page.shows("list"))
		}
	})
}

package server

import (
	"context"
	"html"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

// saysNot is the opposite of says.
func saysNot(t *testing.T, page string, unwanted ...string) {
	t.Helper()
	for _, u := range unwanted {
		if text := mainText(page); strings.Contains(text, u) {
			t.Errorf("the page says %q:\n%s", u, text)
		}
	}
}

// target returns the URL in the first group of a regular expression.
func target(t *testing.T, page, expression string) string {
	t.Helper()
	found := regexp.MustCompile(expression).FindStringSubmatch(page)
	if found == nil {
		t.Fatalf("the page lacks %s:\n%s", expression, mainText(page))
	}
	return strings.TrimPrefix(html.UnescapeString(found[1]), "./")
}

// breakForm follows the Break button of a lock's page. It returns the URL of the confirmation, and a function that submits its form.
func breakForm(t *testing.T, ts *testServer, lockPage string) (string, func(context.Context) *httptest.ResponseRecorder) {
	t.Helper()
	confirmation := target(t, lookAs(t, ts, "default", lockPage), `href="([^"]*)">Break lock`)
	page := lookAs(t, ts, "default", confirmation)
	action, tokens := target(t, page, `method="post" action="([^"]*)"`), target(t, page, formTokens.String())
	return confirmation, func(ctx context.Context) *httptest.ResponseRecorder {
		r := httptest.NewRequestWithContext(ctx, http.MethodPost, "http://localhost/"+action, strings.NewReader("tokens="+tokens))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		return answerAs(ts, "default", r)
	}
}

// redirected returns the page that a form leads to.
func redirected(t *testing.T, ts *testServer, w *httptest.ResponseRecorder) string {
	t.Helper()
	if w.Code != http.StatusSeeOther {
		t.Fatalf("status %d: %s", w.Code, mainText(w.Body.String()))
	}
	return lookAs(t, ts, "default", strings.TrimPrefix(w.Header().Get("Location"), "./"))
}

// TestConsoleReportsABreak checks a double click, a later resubmission, going back, and URLs that only claim a break.
func TestConsoleReportsABreak(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, _ := servePipes(t, Config{Password: "secret"})
		defer stop(t, ts)
		runAs(t, ts, "stuck", "set k a px 60000")
		saysNot(t, lookAs(t, ts, "default", "?lock=k&done=break"), "was broken")
		confirmation, submit := breakForm(t, ts, "?lock=k")
		release := make(chan struct{})
		ts.fake.before = func(cmds []fsm.Command) {
			if cmds[0].Exec != nil {
				<-release
			}
		}
		first, abort := context.WithCancel(t.Context())
		var clicks sync.WaitGroup
		var second *httptest.ResponseRecorder
		clicks.Go(func() { submit(first) })
		synctest.Wait()
		abort()
		clicks.Go(func() { second = submit(t.Context()) })
		synctest.Wait()
		close(release)
		clicks.Wait()
		const broken = "The lock was broken at 2000-01-01 00:00:00 UTC, while stuck held it with token 1."
		says(t, redirected(t, ts, second), broken, "This lock is free")

		runAs(t, ts, "successor", "set k b px 60000")
		says(t, redirected(t, ts, submit(t.Context())), broken, "successor owner b")
		back := lookAs(t, ts, "default", confirmation)
		says(t, back, broken, "no longer has this lock")
		saysNot(t, back, "Break lock")
		says(t, lookAs(t, ts, "default", "?lock=k&do=break"), broken, "Held by successor")
		for _, claim := range []string{"?lock=k&done=break&token=2", "?lock=other&done=break&token=1", "?db=1&lock=k&done=break&token=1"} {
			saysNot(t, lookAs(t, ts, "default", claim), "was broken")
		}
	})
}

// TestConsoleBreakWithoutReply checks that an outcome is called unknown only if the break may have been executed.
func TestConsoleBreakWithoutReply(t *testing.T) {
	for _, c := range []struct {
		err     error
		atBreak bool // and not at the reads before it
		want    string
	}{
		{replica.ErrNoLeader, false, "Nothing was done"}, {replica.ErrNoLeader, true, "Nothing was done"},
		{replica.ErrUnknownOutcome, false, "Nothing was done"}, {replica.ErrUnknownOutcome, true, "The outcome is unknown"},
	} {
		ts := serveFake(t, Config{Password: "secret"})
		runAs(t, ts, "", "set k a px 60000")
		_, submit := breakForm(t, ts, "?lock=k")
		ts.fake.before = func(cmds []fsm.Command) {
			if cmds[0].Exec != nil || !c.atBreak {
				ts.fake.fail.Store(&c.err)
			}
		}
		says(t, submit(t.Context()).Body.String(), c.want)
	}
}

func TestConsoleConfirmationNamesWhatItBreaks(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	p.do("CLIENT SETNAME billing")
	p.do("SET k first")
	p.joinMany(2, "")
	says(t, look(t, ts, "?lock=k&do=break"), "Held by billing owner first from 127.0.0.1:", "Token 1", "Waiters 2 first in the queue")
}

// cutOff is a node that has served, and is no longer current.
type cutOff struct{ *lapsing }

func (n cutOff) LastKnownUsers() *acl.Users { return n.Users() }

// TestConsoleWithoutQuorum checks that what a node can't know doesn't pass for healthy or empty.
func TestConsoleWithoutQuorum(t *testing.T) {
	node := cutOff{&lapsing{fake: newFake(t)}}
	ts, _ := serveBackend(t, node, node.fake, Config{})
	defer stop(t, ts)
	st := replica.Status{Node: "n1", Role: replica.RoleFollower, Leader: "n2", Members: []replica.MemberStatus{
		{Node: "n1", Voter: true}, {Node: "n2", Voter: true, Leader: true, Lag: -1, Heard: -1},
	}}
	ts.fake.setStatus(st)
	says(t, look(t, ts, ""), "n2 leader, health unknown")
	st.Leader, st.Members[1].Leader = "", false
	ts.fake.setStatus(st)
	const unknown = " are not available: this node has no leader"
	says(t, look(t, ts, ""), "n2 role unknown, may be unreachable", "The incidents"+unknown)
	says(t, look(t, ts, "events"), "The events"+unknown)
}

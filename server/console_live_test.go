package server

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/console"
	"github.com/redfence/redfence/tests/bubble"
)

// openedPage is a page of the console in a browser, which reads updates as they come.
type openedPage struct {
	body io.Closer

	mu      sync.Mutex
	parts   map[string]string // as the page shows them
	updates int
	changed []string // the parts of the last update
	ended   bool
}

// openPage asks for the updates of a page as a browser does.
func openPage(t *testing.T, client *http.Client, page string) *openedPage {
	t.Helper()
	r, err := http.NewRequest(http.MethodGet, "http://n1/"+page, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Accept", "text/event-stream")
	r.SetBasicAuth("default", "secret")
	answer, err := client.Do(r)
	if err != nil || answer.StatusCode != http.StatusOK {
		t.Fatal(err, answer)
	}
	p := &openedPage{body: answer.Body, parts: map[string]string{}}
	go p.read(t, answer.Body)
	return p
}

func (p *openedPage) read(t *testing.T, body io.Reader) {
	lines := bufio.NewReader(body)
	for {
		line, err := lines.ReadString('\n')
		if err != nil {
			break
		}
		text, isData := strings.CutPrefix(line, "data: ")
		if !isData {
			continue
		}
		var got struct{ Parts map[string]string }
		if err := json.Unmarshal([]byte(text), &got); err != nil {
			t.Errorf("%v in %.200q", err, line)
		}
		p.mu.Lock()
		maps.Copy(p.parts, got.Parts)
		p.changed = slices.Sorted(maps.Keys(got.Parts))
		p.updates++
		p.mu.Unlock()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ended = true
}

// state returns how many updates the page has got, and whether there will be no more.
func (p *openedPage) state() (updates int, ended bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.updates, p.ended
}

// shows returns a part of the page.
func (p *openedPage) shows(part string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.parts[part]
}

// An open page gets the parts that change, however long it is open. The pages beyond the limit get one update each.
func TestConsoleUpdates(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, clients := servePipes(t, Config{Password: "secret"})
		ln, h := newPipeListener(), ts.HTTPServer()
		go func() { _ = h.Serve(ts.HTTPListener(ln)) }()
		browser := &http.Client{Transport: &http.Transport{
			DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) { return ln.dialBare(), nil },
		}}
		c := clients.dial()
		do := func(command, want string) {
			go io.WriteString(c, command+"\r\n")
			expect(t, c, want)
		}
		do("AUTH secret", "+OK\r\n")

		page := openPage(t, browser, "")
		time.Sleep(10 * time.Minute) // longer than any time-out of a request
		if !strings.Contains(page.shows("list"), "No lock is held") || !strings.Contains(page.shows("search"), "<form") {
			t.Errorf("the page shows %v", page.parts)
		}
		do("SET door alice PX 60000", "+OK\r\n")
		time.Sleep(time.Second)
		if !strings.Contains(page.shows("list"), "alice") || slices.Contains(page.changed, "header") {
			t.Errorf("a second after a grant %v changed, and the list is %s", page.changed, page.shows("list"))
		}

		open := []*openedPage{page}
		for range console.StreamsMax - 1 {
			open = append(open, openPage(t, browser, ""))
		}
		late := openPage(t, browser, "")
		time.Sleep(10 * time.Second)
		if updates, ended := late.state(); updates != 1 || !ended {
			t.Errorf("a page beyond the limit gets %d updates, and ended is %v", updates, ended)
		}
		for i, p := range open {
			if updates, ended := p.state(); updates < 2 || ended {
				t.Errorf("page %d of those within the limit gets %d updates, and ended is %v", i, updates, ended)
			}
			p.body.Close()
		}
		time.Sleep(10 * time.Second)
		again := openPage(t, browser, "")
		time.Sleep(10 * time.Second)
		if updates, ended := again.state(); updates < 2 || ended {
			t.Errorf("after the other pages were closed one gets %d updates, and ended is %v", updates, ended)
		}
		again.body.Close()
		h.Close()
		c.Close()
		stop(t, ts)
	})
}

// However many pages wait for a node without a leader, the console leaves connections to probes.
func TestConsoleLeavesRoomForProbes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, _ := servePipes(t, Config{Password: "secret"})
		ln, h := newPipeListener(), ts.HTTPServer()
		go func() { _ = h.Serve(ts.HTTPListener(ln)) }()
		client := &http.Client{Transport: &http.Transport{
			DisableKeepAlives: true, DialContext: func(context.Context, string, string) (net.Conn, error) { return ln.dialBare(), nil },
		}}
		release := make(chan struct{})
		ts.fake.before = func([]fsm.Command) { <-release }
		var busy atomic.Int64
		var pages sync.WaitGroup
		for range 2 * HTTPConnectionsMax {
			synctest.Wait() // the server closes a connection for a new one as long as it has no request
			pages.Go(func() {
				r, _ := http.NewRequest(http.MethodGet, "http://n1/?sort=held", nil)
				r.SetBasicAuth("default", "secret")
				answer, err := client.Do(r)
				if err != nil {
					t.Error(err)
					return
				}
				defer answer.Body.Close()
				if answer.StatusCode == http.StatusServiceUnavailable {
					busy.Add(1)
				}
			})
		}
		synctest.Wait()
		began := time.Now()
		answer, err := client.Get("http://n1/healthz")
		if took := time.Since(began); err != nil || answer.StatusCode != http.StatusOK || took > 0 {
			t.Errorf("beside %d pages /healthz takes %v: %v", 2*HTTPConnectionsMax, took, err)
		} else {
			answer.Body.Close()
		}
		pages.Wait()
		if n := busy.Load(); n != 2*HTTPConnectionsMax-console.RequestsMax {
			t.Errorf("%d pages were refused", n)
		}
		close(release)
		h.Close()
		stop(t, ts)
	})
}

// post sends a form of the console.
func post(ts *testServer, user, address, token string, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, "http://10.0.0.1:8379/"+address, strings.NewReader(url.Values{"tokens": {token}}.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.SetBasicAuth(user, "secret")
	for n := 0; n < len(header); n += 2 {
		r.Header.Set(header[n], header[n+1])
	}
	w := httptest.NewRecorder()
	ts.Handler().ServeHTTP(w, r)
	return w
}

// A user with the right may ask for a lock and take it away; the audit log has it. Nothing happens without the right, from a page of
// another site, or if the lock has another holder than the page showed.
func TestConsoleForms(t *testing.T) {
	ts := serveFake(t, Config{Password: "secret"})
	p := dial(t, ts.addr)
	p.do("AUTH secret")
	p.do("ACL SETUSER viewer on >secret ~* +@read +lock.ask")
	p.do("ACL SETUSER operator on >secret ~* +@all")
	p.do("SET door alice")
	token := strings.Trim(p.do("LOCK.TOKEN door"), ":\r\n")
	held := func() bool { return p.do("GET door") == "$5\r\nalice\r\n" }

	for _, c := range []struct {
		name, user, address, token string
		header                     []string
		status                     int
	}{
		{"without the right", "viewer", "?lock=door&do=break", token, nil, 403},
		{"by a page of another site", "operator", "?lock=door&do=break", token, []string{"Sec-Fetch-Site", "cross-site"}, 403},
		{"by a page of another site, in an old browser", "operator", "?lock=door&do=break", token, []string{"Origin", "http://example.com"}, 403},
		{"of another holder", "operator", "?lock=door&do=break", "999", nil, 409},
		{"of an unknown kind", "operator", "?lock=door&do=flushall", token, nil, 400},
		{"without a lock", "operator", "?do=break", token, nil, 400},
		{"in another database", "operator", "?db=3&lock=door&do=break", token, nil, 303},
		{"that only asks", "viewer", "?lock=door&do=ask", token, nil, 303},
	} {
		if w := post(ts, c.user, c.address, c.token, c.header...); w.Code != c.status || !held() {
			t.Errorf("a form %s: %d, held %v", c.name, w.Code, held())
		}
	}
	// Another client takes a shared lock after the page was shown, and one between the look of the console and its command.
	p.do("LOCK.ACQUIRE book r1 60000 SHARED")
	reader := strings.Trim(p.do("LOCK.TOKEN book r1"), ":\r\n")
	p.do("LOCK.RELEASE book r1")
	p.do("LOCK.ACQUIRE book r2 60000 SHARED")
	if w := post(ts, "operator", "?lock=book&do=break", reader); w.Code != http.StatusConflict || p.do("LOCK.TOKEN book r2") == "$-1\r\n" {
		t.Errorf("a form of another reader: %d", w.Code)
	}
	other := dial(t, ts.addr)
	other.do("AUTH secret")
	ts.fake.before = func(cmds []fsm.Command) {
		if cmds[0].Exec != nil {
			ts.fake.before = nil
			other.do("DEL door")
			other.do("SET door bob")
		}
	}
	if w := post(ts, "operator", "?lock=door&do=break", token); w.Code != http.StatusConflict || p.do("GET door") != "$3\r\nbob\r\n" {
		t.Errorf("a form whose lock changes hands at this moment: %d %s", w.Code, p.do("GET door"))
	}
	p.do("SET door alice")
	token = strings.Trim(p.do("LOCK.TOKEN door"), ":\r\n")

	w := post(ts, "operator", "?lock=door&do=break", token, "Sec-Fetch-Site", "same-origin")
	if w.Code != http.StatusSeeOther || held() {
		t.Errorf("a form with the right: %d %s, held %v", w.Code, w.Body, held())
	}
	log := p.do("ACL LOG")
	for _, want := range []string{"lock.break", "operator", "lock.ask", "viewer"} {
		if !strings.Contains(log, want) {
			t.Errorf("ACL LOG lacks %s: %q", want, log)
		}
	}
}

// The audit log has what the console refuses, as it has it for a client of the Redis port: a guessed password, and a name or a command that a
// user has no right to.
func TestConsoleRefusalsInAuditLog(t *testing.T) {
	ts := serveFake(t, Config{Password: "secret"})
	p := dial(t, ts.addr)
	p.do("AUTH secret")
	p.do("ACL SETUSER team on >secret ~team:* +lock.info +lock.break +select|3")
	p.do("ACL LOG RESET")

	r := httptest.NewRequest(http.MethodGet, "http://10.0.0.1:8379/", nil)
	w := httptest.NewRecorder()
	ts.Handler().ServeHTTP(w, r) // a browser's first request has no login
	r.SetBasicAuth("team", "guess")
	ts.Handler().ServeHTTP(w, r)
	post(ts, "team", "?db=2&lock=door&do=break", "1")
	post(ts, "team", "?db=3&lock=door&do=break", "1")
	post(ts, "team", "?lock=team:door&do=ask", "1")
	r = httptest.NewRequest(http.MethodGet, "http://10.0.0.1:8379/?lock=pay:door", nil)
	r.SetBasicAuth("team", "secret")
	ts.Handler().ServeHTTP(w, r)

	var got []string
	for _, e := range ts.audit.Entries() {
		got = append(got, strings.Join([]string{e.User, e.Event, e.Reason, e.Object}, " "))
	}
	want := []string{ // the newest first
		"team refused key pay:door", "team refused command lock.ask", "team refused key door", "team refused command select", "team refused auth AUTH",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the audit log has %q, want %q", got, want)
	}
}

package server

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"html"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/console"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

// look opens a page of the console as a browser on this machine does.
func look(t *testing.T, ts *testServer, query string) string {
	t.Helper()
	address, err := url.Parse("http://localhost:8379/")
	if err == nil {
		address, err = address.Parse(query)
	}
	if err != nil {
		t.Fatal(err)
	}
	code, page := get(t, ts.Handler(), address.String())
	if code != http.StatusOK {
		t.Fatalf("%s: %d %s", query, code, page)
	}
	return page
}

// mainText returns what a person reads, without marks and line ends.
func mainText(page string) string {
	_, main, _ := strings.Cut(page, "<main>")
	main, _, _ = strings.Cut(main, "</main>")
	return strings.Join(strings.Fields(html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(main, " "))), " ")
}

// says checks that the mainText of a page contains some texts.
func says(t *testing.T, page string, want ...string) {
	t.Helper()
	text := mainText(page)
	for _, w := range want {
		if !strings.Contains(text, w) {
			t.Errorf("the page doesn't say %q:\n%s", w, text)
		}
	}
}

// set sends texts of any bytes.
func set(p *peer, name, value string) {
	p.t.Helper()
	p.write(fmt.Sprintf("*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n", len(name), name, len(value), value))
	if got := p.read(); got != "+OK\r\n" {
		p.t.Fatal(got)
	}
}

var nextLink = regexp.MustCompile(`href="([^"]*)" rel="next"`)

func TestConsole(t *testing.T) {
	ts := serveFake(t, Config{Version: "1.2.3"})
	ts.fake.setStatus(replica.Status{
		Node: "n1", Role: replica.RoleLeader, Leader: "n1", Term: 7, Tokens: 3, Counts: []fsm.Count{{DB: 0, Keys: 3}, {DB: 2, Keys: 1}},
		Members: []replica.MemberStatus{
			{Node: "n1", Leader: true, Voter: true, Client: "10.0.0.1:6379"}, {Node: "n2", Voter: true, Lag: 1234, HTTP: "tls://10.0.0.2:8379"},
			{Node: "n3", Voter: true, Lag: -1, Heard: time.Minute},
		},
	})
	p, waiting := dial(t, ts.addr), dial(t, ts.addr)
	p.do("CLIENT SETNAME billing")
	p.do("LOCK.ACQUIRE door alice 60000 NOTE \"nightly run\"")
	p.do("LOCK.ACQUIRE readers r1 60000 SHARED")
	p.do("LOCK.ACQUIRE readers r2 60000 SHARED")
	p.do("SET plain bob")
	p.do("SELECT 2")
	p.do("SET elsewhere carol")
	waiting.write("LOCK.ACQUIRE door dave 60000 WAIT 60000\r\n")
	eventually(t, func() bool { return strings.Contains(p.do("LOCK.INFO door")+look(t, ts, "?lock=door"), "dave") })

	page := look(t, ts, "")
	says(t, page, "n1 leader n2 follower n3 follower, down for 1 min 00 s", "Database 2 (1 key)",
		"door exclusive lock billing owner alice nightly run 1 ", "readers shared lock billing owner r1 and 1 more", "plain exclusive lock billing owner bob", "no lease")
	cluster := look(t, ts, "cluster")
	if link := `<a href="https://10.0.0.2:8379/">n2</a>`; !strings.Contains(cluster, link) {
		t.Errorf("the page lacks %s", link)
	}
	says(t, cluster, "Leader n1", "n2 follower reachable 1,234", "n3 follower down for 1 min 00 s")
	says(t, look(t, ts, "events"), "UTC grant plain billing owner bob 4")
	says(t, look(t, ts, "events?match=doo"), "UTC grant door billing owner alice 1")
	if strings.Contains(page, "carol") && !strings.Contains(page, "database 2</small>") {
		t.Error("the page has locks of another database")
	}
	says(t, look(t, ts, "?db=2"), "elsewhere exclusive lock billing owner carol")
	says(t, look(t, ts, "?lock=door"), "door", "billing owner alice 127.0.0.1", "dave", "redfence break --token 1 door --addr 10.0.0.1:6379")
	says(t, look(t, ts, "?lock=nosuch"), "This lock is free.", "Search for keys that contain the name in database 0")
	says(t, look(t, ts, "?match=zzz"), "No held lock matches in this database.")
	if code, _ := get(t, ts.Handler(), "http://localhost/?db=16"); code != http.StatusBadRequest {
		t.Errorf("a database that isn't there: %d", code)
	}
}

// Who clicks from page to page sees each lock once, and a search finds the one name that
// was typed first, among however many that contain it.
func TestConsolePages(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	const locks = 1000
	for i := range locks {
		p.do(fmt.Sprintf("SET job:%d owner", i))
	}
	name := regexp.MustCompile(`>(job:\d+)</a><small>`)
	for match, want := range map[string]int{"": locks, "job:*7": locks / 10, "job:1": 111, "x": 0} {
		seen, pages := map[string]int{}, 0
		for link := "?match=" + match; link != ""; pages++ {
			page := look(t, ts, link)
			names := name.FindAllStringSubmatch(page, -1)
			if pages == 0 && match == "job:1" && names[0][1] != match {
				t.Errorf("a search for %s finds %s first", match, names[0][1])
			}
			if len(names) > 2*console.LocksMax+1 {
				t.Errorf("a page has %d locks", len(names))
			}
			for _, n := range names {
				seen[n[1]]++
			}
			link = ""
			if next := nextLink.FindStringSubmatch(page); next != nil {
				link = html.UnescapeString(next[1])
			}
		}
		for n, times := range seen {
			if times != 1 {
				t.Errorf("search for %q: %s is there %d times", match, n, times)
			}
		}
		if len(seen) != want || pages > 1+2*want/console.LocksMax {
			t.Errorf("search for %q: %d locks on %d pages, want %d", match, len(seen), pages, want)
		}
	}
}

// The console names no holder of a lock while no Redlock client has a majority of the seats.
func TestConsoleWithoutMajority(t *testing.T) {
	ts := serveFake(t, Config{})
	var seats []*peer
	for seat := uint8(1); seat <= 2; seat++ {
		seats = append(seats, dial(t, ts.listen(t, seat)))
	}
	seats[0].do("SET door alice NX PX 60000")
	const lock, confirmation, nobody = "?lock=door", "?lock=door&do=break", "may be held"
	says(t, look(t, ts, ""), "door Redlock on seats unknown")
	says(t, look(t, ts, confirmation), "Held by unknown")
	says(t, look(t, ts, lock), nobody, "Votes on the seats", "alice")
	if page := look(t, ts, lock) + look(t, ts, confirmation); strings.Contains(page, "Held for") || strings.Contains(page, ">Held by</th>") {
		t.Error("a page says that the lock is held")
	}
	seats[1].do("SET door alice NX PX 60000")
	if page := look(t, ts, lock); strings.Contains(page, nobody) || !strings.Contains(page, "Held for") {
		t.Error("the page doesn't say that the lock is held")
	}
	runIn(t, ts, []uint8{1, 2}, "sadd readers alice; pexpire readers 60000")
	says(t, look(t, ts, "?lock=readers"), "Held for")
}

// A sorted list has the first of all locks, and its pages go on behind them.
func TestConsoleOrders(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	const locks = 500
	for i := range locks {
		p.do(fmt.Sprintf("SET job:%03d owner PX %d", i, 100_000*(1+i*7%locks)))
	}
	name := regexp.MustCompile(`>(job:\d+)</a><small>`)
	for order, rank := range map[string]func(i int) int{
		"name": func(i int) int { return i },
		"left": func(i int) int { return i * 7 % locks },
		"held": func(i int) int { return i },
	} {
		seen, last := 0, -1
		for link := "?match=job&sort=" + order; link != "" && seen < locks; {
			page := look(t, ts, link)
			for _, n := range name.FindAllStringSubmatch(page, -1) {
				i, _ := strconv.Atoi(strings.TrimPrefix(n[1], "job:"))
				if order != "held" && rank(i) != last+1 || order == "held" && seen == 0 && i > locks/2 {
					t.Fatalf("%s: %s is at place %d", order, n[1], seen)
				}
				last, seen = rank(i), seen+1
			}
			link = ""
			if next := nextLink.FindStringSubmatch(page); next != nil {
				link = html.UnescapeString(next[1])
			}
		}
		if seen != locks {
			t.Errorf("%s: %d locks on all pages, want %d", order, seen, locks)
		}
	}
}

// The page is small and harmless whatever names and owners there are, and the browser is
// told to run nothing but what came with it.
func TestConsoleHostileNames(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	evil := `<script>alert(1)</script>"'` + "\x00\n\u202e"
	set(p, evil, evil)
	for i := range 20 { // more than one reply may have
		set(p, fmt.Sprint(i)+strings.Repeat("n", 1<<20-2), strings.Repeat("v", 4<<20))
	}
	for i := range 60 {
		set(p, strings.Repeat("\xff", 500)+fmt.Sprintf("%012d", i), strings.Repeat("\xfe", 500))
	}
	page := look(t, ts, "")
	says(t, page, `"<script>alert(1)</script>\"'\x00\n\xe2\x80\xae"`, "… (1,048,575 bytes)")
	if strings.Contains(page, "<script>alert") || len(page) > 250_000 {
		t.Errorf("a page of %d bytes", len(page))
	}
	w := httptest.NewRecorder()
	ts.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/", nil))
	policy := w.Header().Get("Content-Security-Policy")
	parts := regexp.MustCompile(`(?s)<(style|script)[^>]*>(.*?)</`).FindAllStringSubmatch(page, -1)
	if len(parts) == 0 {
		t.Error("the page has no style or script")
	}
	for _, part := range parts {
		sum := sha256.Sum256([]byte(part[2]))
		if want := part[1] + "-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"; !strings.Contains(policy, want) {
			t.Errorf("%q doesn't allow the page's own %s", policy, part[1])
		}
	}
	if !strings.HasPrefix(policy, "default-src 'none'") || w.Header().Get("X-Frame-Options") != "DENY" || w.Header().Get("Cache-Control") != "no-store" {
		t.Errorf("headers: %v", w.Header())
	}
}

// Where clients need a password, so does who looks at locks; probes don't. Without one a
// page of the web can't look through the browser of somebody here.
func TestConsoleIsGuarded(t *testing.T) {
	closed, open := serveFake(t, Config{Password: "secret"}), serveFake(t, Config{})
	dial(t, open.addr).do("SET door alice")
	from := "127.0.0.1:1234"
	try := func(ts *testServer, url, user, password string) int {
		r := httptest.NewRequest(http.MethodGet, url, nil)
		r.RemoteAddr = from
		if password != "" {
			r.SetBasicAuth(user, password)
		}
		w := httptest.NewRecorder()
		ts.Handler().ServeHTTP(w, r)
		if w.Code != http.StatusOK && strings.Contains(w.Body.String(), "alice") || (w.Code == http.StatusUnauthorized) != (w.Header().Get("WWW-Authenticate") != "") {
			t.Errorf("%s: %d %v %s", url, w.Code, w.Header(), w.Body)
		}
		return w.Code
	}
	for _, c := range []struct {
		ts                  *testServer
		url, user, password string
		want                int
	}{
		{closed, "http://localhost/", "", "", 401},
		{closed, "http://localhost/", "default", "wrong", 401},
		{closed, "http://localhost/", "root", "secret", 401},
		{closed, "http://localhost/?lock=door", "", "", 401},
		{closed, "http://localhost/", "default", "secret", 200},
		{closed, "http://locks.example.com/", "", "secret", 200},
		{closed, "http://localhost/healthz", "", "", 200},
		{closed, "http://localhost/readyz", "", "", 200},
		{closed, "http://localhost/metrics", "", "", 200},
		{open, "http://localhost:8379/", "", "", 200},
		{open, "http://127.0.0.1:8379/", "", "", 200},
		{open, "http://[::1]:8379/", "", "", 200},
		{open, "http://node1:8379/", "", "", 200},
		{open, "http://rebound.example.com:8379/", "", "", 403},
		{open, "http://rebound.example.com/healthz", "", "", 200},
		{open, "http://localhost/index.html", "", "", 404},
	} {
		if got := try(c.ts, c.url, c.user, c.password); got != c.want {
			t.Errorf("%s as %q %q: %d, want %d", c.url, c.user, c.password, got, c.want)
		}
	}
	proxied := httptest.NewRequest(http.MethodGet, "http://127.0.0.1/", nil)
	proxied.RemoteAddr = from
	proxied.Header.Set("X-Forwarded-For", "10.0.0.2")
	w := httptest.NewRecorder()
	open.Handler().ServeHTTP(w, proxied)
	if w.Code != http.StatusForbidden {
		t.Errorf("through a proxy on this machine: %d", w.Code)
	}
	from = "10.0.0.2:1234"
	if open, closed := try(open, "http://10.0.0.1/", "", ""), try(closed, "http://10.0.0.1/", "", "secret"); open != 403 || closed != 200 {
		t.Errorf("from another machine: %d without a password, %d with one", open, closed)
	}
}

// Without a leader the page still comes, soon, and says what the node knows by itself. What
// doesn't answer is not asked by more and more.
func TestConsoleWithoutAnswers(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		ts, _ := servePipes(t, Config{})
		ts.fake.run(fsm.Client{}, []fsm.Command{{Args: []string{"set", "door", "alice"}}}, nil)
		ts.fake.setStatus(replica.Status{Node: "n1", Role: replica.RoleFollower, Members: []replica.MemberStatus{{Node: "n1", Voter: true}}})
		says(t, look(t, ts, "events"), "No leader is known", "grant door unknown client owner alice 1")
		says(t, look(t, ts, "cluster"), "No leader is known", "n1 follower this node")

		var asked atomic.Int64
		release := make(chan struct{})
		ts.fake.before = func([]fsm.Command) {
			asked.Add(1)
			<-release
		}
		began := time.Now()
		var pages sync.WaitGroup
		for range 20 {
			pages.Go(func() {
				says(t, look(t, ts, "?lock=door"), "no answer in time", "grant door unknown client owner alice 1")
			})
		}
		pages.Wait()
		if took := time.Since(began); took > console.PageTimeout+console.PageTimeout/10 || asked.Load() > console.QueriesMax {
			t.Errorf("%d questions were put in %v", asked.Load(), took)
		}
		close(release)
		synctest.Wait()
		ts.fake.before = nil
		says(t, look(t, ts, ""), "door exclusive")
		ts.fake.hang = make(chan struct{})
		says(t, look(t, ts, ""), "This node doesn't answer in time.")
		close(ts.fake.hang)
		stop(t, ts)
	})
}

func TestConsoleCountsEveryWaiter(t *testing.T) {
	ts := serveFake(t, Config{})
	p := dial(t, ts.addr)
	p.want("SET k first", "+OK\r\n")
	p.joinMany(150, "")
	says(t, look(t, ts, "?lock=k"), "150 waiters in total")
}

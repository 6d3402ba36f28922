package console_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/process"
)

// guarded is a node with users: ops may do everything, and guest may only look.
type guarded struct {
	*process.Node
	ops   *redis.Client
	audit string // path of the audit log
}

const usersFile = `user default off
user ops on >ops-password ~* &* +@all
user guest on >guest-password %R~* +lock.list +lock.info +@read
`

// TestUsers opens the pages of a node with users.
func TestUsers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	g := &guarded{audit: filepath.Join(dir, "audit.log")}
	acl := filepath.Join(dir, "users.acl")
	if err := os.WriteFile(acl, []byte(usersFile), 0o600); err != nil {
		t.Fatal(err)
	}
	g.Node = process.Start(t, 1, "--acl-file", acl, "--audit-log", g.audit).Nodes[0]
	g.ops = redis.NewClient(&redis.Options{Addr: g.Client, Username: "ops", Password: "ops-password"})
	t.Cleanup(func() { g.ops.Close() })
	for name, test := range map[string]func(*testing.T, *guarded){
		"Break": breaks, "Guest": guest, "OtherHolder": otherHolder, "OtherSite": otherSite, "Ask": asks,
		"WrongPassword": wrongPassword, "Keys": keyboard,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, g)
		})
	}
}

// holder returns the owner of a lock, "" if it is free.
func (g *guarded) holder(t *testing.T, name string) string {
	t.Helper()
	owner, err := g.ops.Get(t.Context(), name).Result()
	if err != nil && err != redis.Nil {
		t.Fatal(err)
	}
	return owner
}

// audited waits until a line of the audit log has all of some texts.
func (g *guarded) audited(t *testing.T, texts ...string) {
	t.Helper()
	process.Until(t, fmt.Sprintf("the audit log has a line with %q", texts), func() bool {
		log, err := os.ReadFile(g.audit)
		if err != nil {
			t.Fatal(err)
		}
	lines:
		for line := range strings.Lines(string(log)) {
			for _, text := range texts {
				if !strings.Contains(line, text) {
					continue lines
				}
			}
			return true
		}
		return false
	})
}

// breaks: a user with the right takes a lock away by the pages, after a question, and the audit log names the user.
func breaks(t *testing.T, g *guarded) {
	send(t, g.ops, "LOCK.ACQUIRE break:door alice 600000")
	b := openTab(t, g.Node)
	b.login("ops", "ops-password", "/")
	b.press("break:door")
	b.press("Break lock")
	b.says("Break break:door?", "alice")
	if got := g.holder(t, "break:door"); got != "alice" {
		t.Errorf("before the confirmation the lock belongs to %q", got)
	}
	b.press("Break lock")
	b.says("The lock was broken", "This lock is free")
	if got := g.holder(t, "break:door"); got != "" {
		t.Errorf("the lock still belongs to %q", got)
	}
	g.audited(t, `"event":"lock.break"`, `"user":"ops"`, `"object":"break:door"`)
	if got := b.troubles(); got != nil {
		t.Errorf("the browser reports:\n%s", strings.Join(got, "\n"))
	}
}

// guest: a user without the right sees no button, and a request made by hand is refused.
func guest(t *testing.T, g *guarded) {
	send(t, g.ops, "LOCK.ACQUIRE guest:door alice 600000")
	b := openTab(t, g.Node)
	b.login("guest", "guest-password", lockPage("guest:door"))
	b.says("alice")
	buttons := `[...document.querySelectorAll("a, button")].filter(e => /Break lock|Request release/.test(e.textContent)).length`
	if n := value[int](b, buttons); n > 0 {
		t.Errorf("the page offers what the user may not do:\n%s", b.text())
	}
	token := fmt.Sprint(send(t, g.ops, "LOCK.TOKEN guest:door"))
	for _, action := range []string{"break", "ask"} {
		form := strings.NewReader(url.Values{"token": {token}}.Encode())
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+g.HTTP+lockPage("guest:door")+"&do="+action, form)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.SetBasicAuth("guest", "guest-password")
		if status, _ := answer(t, r); status != http.StatusForbidden {
			t.Errorf("%s of a user without the right: status %d", action, status)
		}
		g.audited(t, `"event":"refused"`, `"user":"guest"`, `"object":"lock.`+action+`"`)
	}
	if got := g.holder(t, "guest:door"); got != "alice" {
		t.Errorf("the lock belongs to %q", got)
	}
}

func answer(t *testing.T, r *http.Request) (status int, text string) {
	t.Helper()
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

// otherHolder: a lock that changed hands between the question and the click stays with its holder.
func otherHolder(t *testing.T, g *guarded) {
	for name, take := range map[string]string{"native": "LOCK.ACQUIRE other:native %s 600000", "plain": "SET other:plain %s NX PX 600000"} {
		lock := "other:" + name
		send(t, g.ops, fmt.Sprintf(take, "alice"))
		b := openTab(t, g.Node)
		b.login("ops", "ops-password", lockPage(lock)+"&do=break")
		b.says("alice")
		send(t, g.ops, "DEL "+lock)
		send(t, g.ops, fmt.Sprintf(take, "bob"))
		b.press("Break lock")
		b.says("Nothing was done", "bob")
		if got := g.holder(t, lock); got != "bob" {
			t.Errorf("the lock of bob, who wasn't asked about, belongs to %q", got)
		}
	}
}

// otherSite: a page of another site can't send the form with the password that the browser knows.
func otherSite(t *testing.T, g *guarded) {
	send(t, g.ops, "LOCK.ACQUIRE site:door alice 600000")
	token := send(t, g.ops, "LOCK.TOKEN site:door")
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprintf(w, `<form method="post" action="http://%s%s&amp;do=break"><input name="tokens" value="%v"><button>Win</button></form>`,
			g.HTTP, lockPage("site:door"), token)
	}))
	defer site.Close()
	b := openTab(t, g.Node)
	b.login("ops", "ops-password", lockPage("site:door"))
	b.says("alice")
	b.do(chromedp.Navigate(strings.Replace(site.URL, "127.0.0.1", "localhost", 1)))
	b.troubles()
	b.press("Win")
	process.Until(t, "the form is refused", func() bool { return strings.Contains(strings.Join(b.troubles(), " "), "403 for ") })
	if got := g.holder(t, "site:door"); got != "alice" {
		t.Errorf("the lock belongs to %q", got)
	}
}

// asks: who watches a lock hears that a person would like it.
func asks(t *testing.T, g *guarded) {
	send(t, g.ops, "LOCK.ACQUIRE ask:door alice 600000")
	watch := g.ops.PSubscribe(t.Context(), "__lock@0__:ask:door")
	defer watch.Close()
	if _, err := watch.Receive(t.Context()); err != nil {
		t.Fatal(err)
	}
	b := openTab(t, g.Node)
	b.login("ops", "ops-password", lockPage("ask:door"))
	b.press("Request release")
	b.says("Request the release of ask:door?")
	b.press("Request release")
	b.says("The release was requested")
	process.Until(t, "the holder hears of it", func() bool {
		m, err := watch.ReceiveMessage(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(m.Payload, " ask 0 ")
	})
	if got := g.holder(t, "ask:door"); got != "alice" {
		t.Errorf("the lock belongs to %q", got)
	}
}

// wrongPassword: without the right password a page has no content, and neither have its updates.
func wrongPassword(t *testing.T, g *guarded) {
	send(t, g.ops, "LOCK.ACQUIRE secret:door alice 600000")
	b := openTab(t, g.Node)
	// The browser may take the refusal for an error.
	_ = chromedp.Do(b.ctx, chromedp.Navigate("http://ops:wrong@"+g.HTTP+"/"))
	process.Until(t, "the page is refused", func() bool { return strings.Contains(strings.Join(b.troubles(), " "), "401 for ") })
	if text := b.text(); strings.Contains(text, "secret:door") || strings.Contains(text, g.ID) {
		t.Errorf("with a wrong password the page says:\n%s", text)
	}
	for path := range map[string]bool{"/": true, lockPage("secret:door"): true, "/cluster": true, "/sessions": true, "/events": true} {
		for _, login := range []string{"", "ops:", "ops:wrong", "nobody:ops-password", ":ops-password"} {
			for _, accept := range []string{"text/html", "text/event-stream"} {
				r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+g.HTTP+path, nil)
				if err != nil {
					t.Fatal(err)
				}
				r.Header.Set("Accept", accept)
				if user, password, given := strings.Cut(login, ":"); given {
					r.SetBasicAuth(user, password)
				}
				if status, text := answer(t, r); status != http.StatusUnauthorized || len(text) > 100 || strings.Contains(text, "door") {
					t.Errorf("%s as %q for %q: %d %s", path, login, accept, status, text)
				}
			}
		}
	}
}

// keyboard: the way to a lock, and to taking it away, needs no mouse.
func keyboard(t *testing.T, g *guarded) {
	send(t, g.ops, "LOCK.ACQUIRE keys:door alice 600000")
	b := openTab(t, g.Node)
	b.login("ops", "ops-password", "/?match=keys:door")
	for _, text := range []string{"keys:door", "Break lock", "Break lock"} {
		b.says(text, "alice")
		b.tabTo(text)
		if value[string](b, "getComputedStyle(document.activeElement).outlineStyle") == "none" {
			t.Errorf("%q doesn't show that it has the focus", text)
		}
		b.keys(kb.Enter)
	}
	b.says("The lock was broken")
	if got := g.holder(t, "keys:door"); got != "" {
		t.Errorf("the lock still belongs to %q", got)
	}
}

// tabTo presses the tab key until the link or button with a text has the focus.
func (b *tab) tabTo(text string) {
	b.t.Helper()
	var passed []string
	for range 50 {
		b.keys(kb.Tab)
		at := value[string](b, "document.activeElement.textContent.trim()")
		if at == text {
			return
		}
		passed = append(passed, at)
	}
	b.t.Fatalf("no %q among what the tab key leads to: %q", text, passed)
}

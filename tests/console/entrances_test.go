package console_test

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// visit is a tab that is logged in at one entrance of a node. Its user and its locks are named after the entrance.
type visit struct {
	*tab
	name  string
	base  url.URL
	admin *redis.Client
}

// open opens a page, and waits until it has loaded.
func (v *visit) open(path string) {
	v.t.Helper()
	v.do(chromedp.Navigate(v.base.String() + path))
}

// send sends a command in which each % stands for the name of the entrance.
func (v *visit) send(words string) {
	v.t.Helper()
	send(v.t, v.admin, strings.ReplaceAll(words, "%", v.name))
}

// TestEntrances uses a console directly, with a login over TLS, and behind nginx.
func TestEntrances(t *testing.T) {
	t.Parallel()
	ca, err := securetest.New(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	files, err := ca.Issue("node", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	acl := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(acl, []byte(usersFile), 0o600); err != nil {
		t.Fatal(err)
	}
	cluster, secured := process.New(t, 3, "--acl-file", acl), freeport.Addrs(t, 1)[0]
	node := cluster.Nodes[0]
	node.Args = append(node.Args, "--http-listen", node.HTTP+",tls://"+secured, "--tls-cert-file", files.Cert, "--tls-key-file", files.Key)
	for _, n := range cluster.Nodes {
		n.Start()
	}
	cluster.Ready()
	admin := redis.NewClient(&redis.Options{Addr: node.Client, Username: "ops", Password: "ops-password", ReadTimeout: process.Wait})
	defer admin.Close()
	entrances := map[string]url.URL{
		"direct": {Scheme: "http", Host: node.HTTP}, "tls": {Scheme: "https", Host: secured},
		"nginx": {Scheme: "http", Host: strings.Replace(startNginx(t, node), "127.0.0.1", proxyHost, 1), Path: prefix},
	}
	enter := func(t *testing.T, name string) *visit {
		v := &visit{openTabAt(t, entrances[name].Host), name, entrances[name], admin}
		v.send("ACL SETUSER % reset on >secret ~* &* +@all")
		login := v.base
		login.User = url.UserPassword(name, "secret")
		v.do(chromedp.Navigate(login.String() + "/sessions"))
		v.says("logged in as " + name)
		return v
	}
	var visits []*visit
	for name := range entrances {
		t.Run(name, func(t *testing.T) {
			v := enter(t, name)
			for _, step := range []func(*visit){doubleClick, pause, stableRows, search, oldIncident, deadlock} {
				step(v)
			}
			if got := v.troubles(); got != nil {
				t.Errorf("the browser reports:\n%s", strings.Join(got, "\n"))
			}
			lostRights(v)
		})
		v := enter(t, name)
		v.send("SET %:last alice")
		v.open(lockPage(name+":last") + "&do=break")
		visits = append(visits, v)
	}
	cluster.Nodes[1].Kill()
	cluster.Nodes[2].Kill()
	local := openTab(t, node)
	local.login("ops", "ops-password", "/events")
	local.says("No leader is known", "The events are not available")
	for _, v := range visits {
		withoutQuorum(v)
	}
}

// doubleClick checks that a break is reported after a second click and after going back, and only then.
func doubleClick(v *visit) {
	lock := v.name + ":stuck"
	v.send("LOCK.ACQUIRE %:stuck alice 600000")
	v.open(lockPage(lock) + "&done=break")
	v.silent("was broken")
	go another(v.t, v.admin, "successor", 0).Do(v.t.Context(), "LOCK.ACQUIRE", lock, "bob", 600_000, "WAIT", 600_000)
	v.says("successor")
	v.press("Break lock")
	v.says("first in the queue")
	// The first click has reached the node, and the browser has dropped its answer.
	value[bool](v.tab, `(form => fetch(form.action, {method: "POST", body: new URLSearchParams(new FormData(form)), redirect: "manual"}))
		(document.forms[0]).then(() => true)`)
	v.press("Break lock")
	v.says("The lock was broken", "Recent holders")
	v.picture("broken-" + v.name)
	value[bool](v.tab, "history.back(), true")
	v.says("no longer has this lock", "The lock was broken")
	v.silent("Break lock")
	if info := lockInfo(v.t, v.admin, lock); !strings.Contains(info, "bob") {
		v.t.Errorf("the successor has lost the lock: %s", info)
	}
}

// pause checks that a paused page stands still while the time left of its lock falls.
func pause(v *visit) {
	v.send("SET %:paused alice PX 600000")
	v.open(lockPage(v.name + ":paused"))
	v.press("Pause")
	v.says("Resume")
	const shown = `document.querySelector("main").innerHTML`
	before := value[string](v.tab, shown)
	v.send("SET %:paused bob XX KEEPTTL")
	// The page's own timer is due several times before this chain of timers ends.
	value[bool](v.tab, `(async () => { for (let i = 0; i < 3; i++) await new Promise(tick => setTimeout(tick, 100)); return true; })()`)
	if after := value[string](v.tab, shown); after != before {
		v.t.Errorf("the paused page has changed:\n%s", v.text())
	}
	v.press("Resume")
	v.says("bob")
}

// stableRows checks that the link with the focus and the one under the pointer keep their locks while rows come and go above them.
func stableRows(v *visit) {
	row := v.name + ":row:"
	v.send("MSET %:row:a x %:row:b x %:row:c x")
	v.open("/?sort=name&match=" + row)
	link := chromedp.CSS(`#list a[href$="b"]`)
	v.do(chromedp.Focus(link))
	v.send("DEL %:row:a")
	v.silent(row + "a")
	if got := value[string](v.tab, "document.activeElement.textContent"); got != row+"b" {
		v.t.Errorf("the focus has moved to %.40q", got)
	}
	at := value[[2]float64](v.tab, `(box => [box.x + 5, box.y + 5])(document.activeElement.getBoundingClientRect())`)
	v.do(chromedp.MouseEvent("mouseMoved", at[0], at[1]))
	v.send("SET %:row:a x")
	v.says("Updates wait")
	if got := value[string](v.tab, fmt.Sprintf("document.elementFromPoint(%v, %v).textContent", at[0], at[1])); got != row+"b" {
		v.t.Errorf("%.40q has moved under the pointer", got)
	}
	v.do(chromedp.MouseEvent("mouseMoved", 0, 0))
	v.says(row + "a")
	v.keys(kb.Enter)
	v.until("the lock with the focus opens", `document.querySelector("#lock-title .name").textContent === "`+row+`b"`)
}

// follow clicks on a link, and takes the pointer out of the way of updates.
func (v *visit) follow(selector string) {
	v.t.Helper()
	v.do(chromedp.Click(chromedp.CSS(selector)), chromedp.MouseEvent("mouseMoved", 0, 0))
}

// search finds a lock of another database by a pasted part of its name, which is too long for a URL.
func search(v *visit) {
	command(v.t, another(v.t, v.admin, "", 3), "SET", v.name+`:App\Jobs[42]?`+strings.Repeat("é", 2000), "carol")
	v.open("/")
	v.do(chromedp.Focus(chromedp.CSS("#match")))
	v.keys(" " + v.name + `:app\jobs[42]? ` + kb.Enter)
	v.press("Database 3 has matching locks")
	v.says(`App\Jobs[42]?`)
	v.follow("#list tbody a")
	v.says("Recent holders", "carol")
}

// oldIncident finds the overrun of a free lock behind a page of later breaks.
func oldIncident(v *visit) {
	v.send("LOCK.ACQUIRE %:late:job owner-1 1000")
	v.send("LOCK.ACQUIRE %:late:job owner-2 600000 WAIT 60000")
	v.send("LOCK.RELEASE %:late:job owner-2")
	v.send("LOCK.RELEASE %:late:job owner-1")
	breaks := v.admin.Pipeline()
	for i := range 50 {
		lock := fmt.Sprint(v.name, ":late:", i)
		breaks.Do(v.t.Context(), "SET", lock, "alice")
		breaks.Do(v.t.Context(), "LOCK.BREAK", lock)
	}
	if _, err := breaks.Exec(v.t.Context()); err != nil {
		v.t.Fatal(err)
	}
	v.open("/?match=" + v.name + ":late")
	v.press("All incidents with this name")
	v.until("the list has a next page", `document.querySelector("#incidents [rel=next]")`)
	v.follow("#incidents [rel=next]")
	v.partMatches("incidents", `overrun\s+`+v.name+":late:job")
}

func deadlock(v *visit) {
	fillDeadlock(v.t, v.admin, v.name+":cycle:")
	v.open(lockPage(v.name + ":cycle:a"))
	v.partMatches("deadlock", "transfer-a.*cycle:a.*cycle:b.*transfer-b.*cycle:b.*cycle:a")
}

// lostRights checks that a page names a missing permission, and asks for a new login after a change of the password.
func lostRights(v *visit) {
	v.send("ACL SETUSER % -lock.list")
	v.open("/?sort=held")
	v.says("your user needs permission for LOCK.LIST")
	v.send("ACL SETUSER % resetpass >other")
	v.says("Reload to log in again")
}

// withoutQuorum submits the open confirmation of a break, and looks at the other pages.
func withoutQuorum(v *visit) {
	v.press("Break lock")
	v.says("Nothing was done")
	v.open("/")
	v.says("no answer from n2, n3", "n2 role unknown, may be unreachable")
	v.picture("no-quorum-" + v.name)
	v.open("/events")
	v.says("The events are not available")
}

package console_test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

const (
	// proxyHost is a name that the browser maps to 127.0.0.1. It sends no Sec-Fetch-Site to such a name over plain HTTP, so the
	// cross-origin check depends on the Host that the proxy passes on.
	proxyHost = "proxy.test"
	// prefix and documentedNode are the path prefix and the node's address in docs/incidents.md.
	prefix         = "/redfence"
	documentedNode = "127.0.0.1:8379"
)

// nginxConfig is a configuration around a server block's content. All its paths are relative to nginx's prefix directory.
const nginxConfig = `daemon off;
master_process off;
pid nginx.pid;
error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path temp;
	proxy_temp_path temp;
	fastcgi_temp_path temp;
	uwsgi_temp_path temp;
	scgi_temp_path temp;
	server {
		listen %s;
		%s
	}
}
`

// documentedBlock returns the nginx block of docs/incidents.md.
func documentedBlock(t *testing.T) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "incidents.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n### Behind a reverse proxy\n")
	_, block, _ := strings.Cut(section, "```nginx\n")
	block, _, _ = strings.Cut(block, "```")
	if !strings.Contains(block, documentedNode) {
		t.Fatalf("docs/incidents.md has no nginx block with %s", documentedNode)
	}
	return block
}

// startNginx starts nginx with the documented block in front of a node, and returns its address. Only the node's port is replaced.
func startNginx(t *testing.T, node *process.Node) string {
	t.Helper()
	dir, addr := t.TempDir(), freeport.Addrs(t, 1)[0]
	config := fmt.Sprintf(nginxConfig, addr, strings.ReplaceAll(documentedBlock(t), documentedNode, node.HTTP))
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(testenv.Program(t, "nginx"), "-p", dir, "-c", "nginx.conf")
	cmd.Stderr, cmd.SysProcAttr = os.Stderr, testenv.ChildAttr()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	process.Until(t, "nginx listens", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
	return addr
}

// TestBehindNginx uses the console under a path prefix: login, links, searches, updates, and a form with its redirect.
func TestBehindNginx(t *testing.T) {
	t.Parallel()
	acl := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(acl, []byte(usersFile), 0o600); err != nil {
		t.Fatal(err)
	}
	node := process.Start(t, 3, "--acl-file", acl).Nodes[0]
	ops := redis.NewClient(&redis.Options{Addr: node.Client, Username: "ops", Password: "ops-password", ClientName: "deployer"})
	defer func() { _ = ops.Close() }()
	addr := startNginx(t, node)
	b := openTabAt(t, strings.Replace(addr, "127.0.0.1", proxyHost, 1))

	b.login("ops", "ops-password", prefix+"/")
	b.says("No lock is held")
	b.open(prefix) // without the final slash
	b.says("No lock is held")
	token := send(t, ops, "LOCK.ACQUIRE door alice 600000").([]any)[0]
	b.says("door", "deployer", "user ops")
	for _, step := range [][2]string{{"Cluster", "Last hour"}, {"Sessions", "No session is open"}, {"Events", "Latest events"}, {"Incidents", "No incidents"}, {"Locks", "Held by"}} {
		b.press(step[0])
		b.says(step[1])
		b.staysUnderPrefix()
	}
	b.do(chromedp.Focus(chromedp.CSS("#match")))
	b.keys("doo" + kb.Enter)
	b.until("the search is loaded", `location.search.includes("match=doo") && document.readyState === "complete"`)
	b.press("door")
	b.says("Recent holders", "--user ops")
	b.staysUnderPrefix()

	form := fmt.Sprint("tokens=", token)
	for _, c := range []struct {
		method, path, password, origin string
		want                           int
	}{
		{http.MethodGet, "/", "wrong", "", http.StatusUnauthorized},
		{http.MethodGet, "/metrics", "", "", http.StatusNotFound},
		{http.MethodPost, "/?lock=door&do=break", "ops-password", "http://other.test", http.StatusForbidden},
	} {
		r := newRequest(t, c.method, "http://"+addr+prefix+c.path, form)
		r.SetBasicAuth("ops", c.password)
		r.Header.Set("Origin", c.origin)
		if status, text := answer(t, r); status != c.want {
			t.Errorf("%s %s: %d %s, want %d", c.method, c.path, status, text, c.want)
		}
	}

	b.press("Break lock")
	b.says("Break door?")
	b.press("Break lock")
	b.says("The lock was broken", "This lock is free")
	b.staysUnderPrefix()
	b.picture("behind-nginx")
	if got := b.troubles(); got != nil {
		t.Errorf("the browser reports:\n%s", strings.Join(got, "\n"))
	}
}

// TestNginxWithoutPassword checks that the documented block doesn't publish a console that has no login.
func TestNginxWithoutPassword(t *testing.T) {
	t.Parallel()
	addr := startNginx(t, process.Start(t, 1).Nodes[0])
	if status, text := answer(t, newRequest(t, http.MethodGet, "http://"+addr+prefix+"/", "")); status != http.StatusForbidden {
		t.Errorf("%d %s, want 403", status, text)
	}
}

func newRequest(t *testing.T, method, url, form string) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(form))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return r
}

// staysUnderPrefix fails the test if the page, one of its links or one of its forms is outside the proxy's prefix.
func (b *tab) staysUnderPrefix() {
	b.t.Helper()
	for _, target := range value[[]string](b, `[location.href, ...[...document.querySelectorAll("a, form")].map(e => e.href ?? e.action)]`) {
		if !strings.HasPrefix(target, "http://"+b.host+prefix+"/") {
			b.t.Errorf("%s is outside the prefix", target)
		}
	}
}

package process_test

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

const (
	doorHolder = "holder-of-the-door" // the data that only valid credentials may read
	workloadID = "spiffe://example.org/ns/billing/sa/worker"
)

var loginCredentials = []credential{
	{name: "right", user: "ops", password: "right", is: "ops"},
	{name: "certificate", certificate: "team", is: "team"},
	{name: "certificate with a URI", certificate: "workload", is: workloadID},
	{name: "withdrawn", user: "team", password: "withdrawn"},
	{name: "first password", user: "default", password: "first"},
	{name: "disabled", user: "gone", password: "right"},
	{name: "disabled certificate", certificate: "gone"},
	{name: "none"},
}

// loginStates bring the node under test into a state in which it has missed, if it can, that credentials were withdrawn. Those that return
// true leave it without a quorum.
var loginStates = []struct {
	name  string
	enter func(*loginCluster) (cutOff bool)
}{
	{"ready", func(l *loginCluster) bool {
		l.withdraw()
		l.hasApplied()
		return false
	}},
	{"without quorum", func(l *loginCluster) bool {
		const line = "lost contact with the leader"
		before := strings.Count(l.node.Log(), line)
		l.network.Isolate(l.node, l.Others(l.node))
		l.withdraw()
		process.Until(l.t, "the node knows that it is cut off", func() bool { return strings.Count(l.node.Log(), line) > before })
		return true
	}},
	{"paused leader", func(l *loginCluster) bool {
		l.must("REDFENCE", "TRANSFER", l.node.ID)
		l.node.Stop()
		stopped := time.Now()
		l.withdraw()
		process.Until(l.t, "the pause counts as one", func() bool { return time.Since(stopped) > 1100*time.Millisecond })
		l.node.Continue()
		return false
	}},
	{"starting", func(l *loginCluster) bool { return l.restart(true, false) }},
	{"new disk", func(l *loginCluster) bool { return l.restart(false, true) }},
	{"new disk without quorum", func(l *loginCluster) bool { return l.restart(true, true) }},
	{"replaying", func(l *loginCluster) bool {
		for range 10 {
			l.must("EVAL", "for i = 1, 200000 do end return redis.call('SET', 'work', 1)", 0)
		}
		l.hasApplied()
		return l.restart(false, false)
	}},
	{"restored", func(l *loginCluster) bool {
		l.withdraw()
		backup := filepath.Join(l.t.TempDir(), "backup")
		l.run("backup", backup, "--addr", l.Nodes[0].Client, "--user", "ops")
		for _, n := range l.Nodes {
			n.Kill()
		}
		l.node.Dir, l.node.Args = l.t.TempDir(), l.node.Args[2:] // without --cluster
		l.run("restore", backup, "--data-dir", l.node.Dir, "--node-id", l.node.ID, "--wait", "0s")
		l.node.Start()
		l.ops = l.operator(l.node)
		return false
	}},
}

// TestLoginsInEveryState tries each credential at each entrance in each state of a node, and again on the same connection when the node is
// ready. No withdrawn credential reads or changes data, no valid one is refused, and an operator learns why the node has no quorum.
func TestLoginsInEveryState(t *testing.T) {
	t.Parallel()
	for name, env := range map[string][]string{"node password": {"REDFENCE_PASSWORD=first"}, "no node password": nil} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := startLoginCluster(t, env)
			for _, state := range loginStates {
				l.grant()
				l.check(state.name, state.enter(l))
			}
		})
	}
}

// loginCluster is three nodes, of which one has all entrances.
type loginCluster struct {
	*process.Cluster
	t       *testing.T
	network *process.Network
	node    *process.Node
	ops     *redis.Client
	token   string
	configs map[string]*tls.Config // by credential.certificate; "stranger" names no user, and "" has no certificate

	shared, seat, socket, console string
}

func startLoginCluster(t *testing.T, env []string) *loginCluster {
	l := &loginCluster{t: t}
	l.Cluster, l.network = process.NewApart(t, 3, "--no-leader-wait", "100ms", "--insecure") // a node joins with an empty disk
	files := l.issueCertificates()
	dir, err := os.MkdirTemp("", "rf") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	n, addrs := l.Nodes[2], freeport.Addrs(t, 2)
	l.node, l.shared, l.seat, l.socket, l.console = n, addrs[0], n.Seats[0], filepath.Join(dir, "socket"), addrs[1]
	n.Seats[0] = address.Scheme + l.seat
	n.Args = append(n.Args, "--listen", n.Client+",tls://"+l.shared, "--http-listen", n.HTTP+",tls://"+l.console, "--unix-socket", l.socket,
		"--tls-cert-file", files.Cert, "--tls-key-file", files.Key, "--tls-client-ca-file", files.CA, "--tls-certificate-users")
	for _, n := range l.Nodes {
		n.Env = env
		n.Start()
	}
	l.Ready()
	l.ops = redis.NewClient(&redis.Options{Addr: l.Nodes[0].Client, Username: "default", Password: "first"})
	l.must("ACL", "SETUSER", "ops", "on", ">right", "~*", "&*", "+@all")
	l.ops.Close()
	l.ops = l.operator(l.Nodes[0])
	l.must("ACL", "SETUSER", workloadID, "on", "~*", "+@all")
	l.must("SET", "door", doorHolder, "NX", "PX", 3600000)
	seat := redis.NewClient(&redis.Options{Addr: l.Nodes[0].Seats[0], Username: "ops", Password: "right"})
	defer seat.Close()
	if err := seat.Set(t.Context(), "gate", doorHolder, time.Hour).Err(); err != nil {
		t.Fatal(err)
	}
	l.token = fmt.Sprint(l.must("LOCK.TOKEN", "door", doorHolder))
	return l
}

func (l *loginCluster) issueCertificates() secure.Files {
	ca, node := certified(l.t)
	id, _ := url.Parse(workloadID)
	l.configs = map[string]*tls.Config{}
	for name, change := range map[string]securetest.Change{
		"team": nil, "gone": nil, "stranger": nil, "": nil,
		"workload": func(c *x509.Certificate) { c.URIs, c.Subject.CommonName = []*url.URL{id}, "ops" },
	} {
		files, err := secure.Files{CA: ca.File}, error(nil)
		if change != nil {
			files, err = ca.IssueWith(name, change)
		} else if name != "" {
			files, err = ca.Issue(name, time.Hour)
		}
		if err == nil {
			l.configs[name], err = secure.Outgoing(files)
		}
		if err != nil {
			l.t.Fatal(err)
		}
	}
	return node
}

func (l *loginCluster) operator(n *process.Node) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: n.Client, Username: "ops", Password: "right"})
	l.t.Cleanup(func() { c.Close() })
	return c
}

// must repeats a command of the operator until it succeeds: there may be an election.
func (l *loginCluster) must(command ...any) (v any) {
	l.t.Helper()
	process.Until(l.t, fmt.Sprintf("%v succeeds", command), func() bool {
		var err error
		v, err = l.ops.Do(l.t.Context(), command...).Result()
		return err == nil
	})
	return v
}

func (l *loginCluster) run(args ...string) {
	l.t.Helper()
	cmd := exec.Command(process.Binary(l.t), args...)
	cmd.Env = append(os.Environ(), "REDFENCE_PASSWORD=right")
	if out, err := cmd.CombinedOutput(); err != nil {
		l.t.Fatalf("%v: %v: %s", args, err, out)
	}
}

// grant makes all credentials valid, and waits until the node has stored that.
func (l *loginCluster) grant() {
	l.ops.Do(l.t.Context(), "REDFENCE", "TRANSFER", l.Nodes[0].ID) // users change faster on the leader; it may lead already
	l.must("ACL", "SETUSER", "default", "on")
	l.must("ACL", "SETUSER", "team", "on", ">withdrawn", "~*", "+@all")
	l.must("ACL", "SETUSER", "gone", "on", ">right", "~*", "+@all")
	process.Until(l.t, "the node has stored the users", func() bool {
		stored, _ := os.ReadFile(filepath.Join(l.node.Dir, "users.json"))
		return strings.Contains(string(stored), `"gone","rules":"on`)
	})
}

func (l *loginCluster) withdraw() {
	l.must("ACL", "SETUSER", "default", "off")
	l.must("ACL", "SETUSER", "team", "resetpass")
	l.must("ACL", "SETUSER", "gone", "off")
}

// hasApplied waits until the node has all entries: ACL USERS catches up.
func (l *loginCluster) hasApplied() {
	c := l.operator(l.node)
	process.Until(l.t, "the node has caught up", func() bool { return c.Do(l.t.Context(), "ACL", "USERS").Err() == nil })
}

// restart withdraws the credentials while the node is down.
func (l *loginCluster) restart(cutOff, newDisk bool) bool {
	l.node.Kill()
	l.withdraw()
	if newDisk {
		l.node.Dir = l.t.TempDir()
	}
	if cutOff {
		l.network.Isolate(l.node, l.Others(l.node))
	}
	l.node.Start()
	return cutOff
}

// cell is a credential at an entrance.
type cell struct {
	name string
	credential
	visitor
}

func (l *loginCluster) cells() (cells []cell) {
	for _, cr := range loginCredentials {
		add := func(entrance string, v visitor) { cells = append(cells, cell{entrance + ", " + cr.name, cr, v}) }
		for entrance, addr := range map[string]string{"shared port": l.shared, "seat": l.seat} {
			config := l.configs[cmp.Or(cr.certificate, "stranger")]
			add(entrance, &portVisit{credential: cr, dial: func() (net.Conn, error) { return tls.Dial("tcp", addr, config) }})
		}
		add("console", newConsoleVisit(cr, l.console, l.configs[cr.certificate], l.token))
		if cr.certificate == "" {
			add("unix socket", &portVisit{credential: cr, dial: func() (net.Conn, error) { return net.Dial("unix", l.socket) }})
		}
	}
	return cells
}

// check tries all cells in the node's state, and when it is ready.
func (l *loginCluster) check(state string, cutOff bool) {
	cells := l.cells()
	all := func(f func(c cell)) {
		var wg sync.WaitGroup
		for _, c := range cells {
			wg.Go(func() { f(c) })
		}
		wg.Wait()
	}
	defer all(cell.close)
	all(func(c cell) {
		if cutOff && c.is != "" {
			l.checkDiagnosis(state, c)
		}
		l.checkAnswers(state, c, c.diagnose(), c.read(), c.write())
	})
	l.network.Heal()
	l.node.Ready()
	all(func(c cell) {
		said := c.read()
		for limit := time.Now().Add(process.Wait); c.is != "" && !strings.Contains(said, doorHolder) && time.Now().Before(limit); said = c.read() {
			l.checkAnswers(state+", then ready", c, said)
		}
		_, onPort := c.visitor.(*portVisit)
		if c.is != "" && (!strings.Contains(said, doorHolder) || onPort && !strings.HasSuffix(said, c.is)) {
			l.t.Errorf("%s, then ready: %s reads %.300q as %s", state, c.name, said, c.is)
		}
		l.checkAnswers(state+", then ready", c, said, c.write())
	})
	l.hasApplied()
	if got := l.must("MGET", "door", "written:").([]any); !slices.Equal(got, []any{doorHolder, nil}) {
		l.t.Fatalf("%s: a withdrawn credential has changed data: %v", state, got)
	}
	l.t.Logf("%s: %d cells", state, len(cells))
}

// checkDiagnosis checks that a valid credential learns that the node has no leader, or no cluster.
func (l *loginCluster) checkDiagnosis(state string, c cell) {
	said := ""
	for limit := time.Now().Add(process.Wait); time.Now().Before(limit); {
		said = c.diagnose()
		if text := strings.ToLower(said); strings.Contains(text, "no leader") || strings.Contains(text, "join the cluster") {
			if state != "new disk without quorum" && (strings.HasPrefix(said, "-") || strings.HasPrefix(said, "HTTP 5")) {
				l.t.Errorf("%s: %s can't log in: %.300q", state, c.name, said)
			}
			return
		}
	}
	l.t.Errorf("%s: %s doesn't learn why the node has no quorum: %.300q", state, c.name, said)
}

func (l *loginCluster) checkAnswers(state string, c cell, answers ...string) {
	for _, said := range answers {
		refused := strings.Contains(said, "WRONGPASS") || strings.Contains(said, "NOAUTH") || strings.Contains(said, "NOPERM") || strings.HasPrefix(said, "HTTP 40")
		if c.is != "" && refused || c.is == "" && (strings.Contains(said, doorHolder) || said == "+OK") {
			l.t.Errorf("%s: %s gets %.300q", state, c.name, said)
		}
	}
}

//go:build linux

package production_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

const (
	login = "set -a && . /etc/redfence/cli.env && set +a\n"
	wipe  = "systemctl stop redfence && find /var/lib/redfence -mindepth 1 -delete"
)

// cluster is what docs/production.md sets up. Alice holds the lock "door".
type cluster struct {
	*site
	n1, n2, n3, app *host
	token           string
	lastToken       int64 // of the latest grant
}

// newCluster starts the hosts, and installs the package.
func newCluster(t *testing.T) *cluster {
	s := newSite(t)
	c := &cluster{site: s, n1: s.boot("n1", "10.0.0.1"), n2: s.boot("n2", "10.0.0.2"), n3: s.boot("n3", "10.0.0.3"), app: s.boot("app", "10.0.0.9")}
	c.install(c.n1, c.n2, c.n3, c.app)
	return c
}

func (c *cluster) install(hosts ...*host) {
	c.follow(section(c.t, "production.md", "1. Install"), places{"each node, and on the application's host": hosts})
}

// followSteps follows docs/production.md from the heading of one step up to that of another.
func (c *cluster) followSteps(from, to string) {
	_, text, _ := strings.Cut(section(c.t, "production.md", ""), "\n## "+from)
	text, _, _ = strings.Cut(text, "\n## "+to)
	c.follow(text, places{"each node": {c.n1, c.n2, c.n3}, "n1": {c.n1}, "the application's host": {c.app}})
}

func (c *cluster) task(heading string, at places) {
	c.t.Helper()
	c.follow(section(c.t, "cluster.md", heading), at)
}

// expect waits until these nodes are the members, and all are ready. Then alice must have her lock and token, through the proxy,
// and a new grant must have a higher token than all before.
func (c *cluster) expect(nodes ...*host) {
	c.t.Helper()
	for _, n := range nodes {
		n.run(login + eventually("redfence cluster status --check && redfence cluster status", fmt.Sprintf("%d of %[1]d voting nodes are up", len(nodes))))
	}
	c.app.run(eventually("redis-cli --user app LOCK.TOKEN door alice", c.token))
	out := c.app.run(fmt.Sprintf("redis-cli --user app LOCK.ACQUIRE after:%d bob 600000 | sed -n 1p", c.lastToken))
	token, err := strconv.ParseInt(strings.TrimPrefix(out, "1) (integer) "), 10, 64)
	if err != nil || token <= c.lastToken {
		c.t.Fatalf("after token %d, a new lock got %q", c.lastToken, out)
	}
	c.lastToken = token
}

// expectFailover checks that the cluster grants locks without a node, and starts it again.
func (c *cluster) expectFailover(victim *host) {
	c.t.Helper()
	victim.run("systemctl kill -s KILL redfence")
	c.app.run(eventually("redis-cli --user app SET gate bob", "OK"))
	victim.run("systemctl start redfence")
}

func TestSetupAndNodeTasks(t *testing.T) {
	t.Parallel()
	if !isolate(t) {
		return
	}
	c := newCluster(t)
	c.followSteps("2.", "Before")
	c.token = c.app.run("redis-cli --user app LOCK.TOKEN door alice")
	c.app.run(eventually("redis-cli --user app ACL LIST", "NOPERM"))
	c.n2.run(`curl -sS -k https://10.0.0.2:8379/metrics | grep '^redfence_last_backup_timestamp_seconds [1-9]'`)
	c.n1.run("systemctl start redfence && ls /usr/share/redfence/{alerts.yaml,grafana.json}")
	c.expect(c.n1, c.n2, c.n3)
	c.app.run(eventually("curl -sS --cacert /etc/redfence/ca.crt https://10.0.0.2:8379/metrics", "redfence_certificate"))
	c.n1.run(eventually("curl -sS http://10.0.0.9:8380/metrics", "redfence_proxy_node"))

	c.task("A lost disk", places{"n3": {c.n3}})
	c.expect(c.n1, c.n2, c.n3)

	// The other nodes and the proxy keep their outdated lists, which must do no harm.
	c.n3.die()
	c.n3 = c.boot("n3", "10.0.0.4")
	c.install(c.n3)
	c.task("A dead machine", places{"n1": {c.n1}, "the new machine": {c.n3}})
	c.expect(c.n1, c.n2, c.n3)
	c.expectFailover(c.n1)
	c.expect(c.n1, c.n2, c.n3)

	c.n2.setAddress("10.0.0.5")
	c.task("A new address", places{"n2": {c.n2}})
	c.expect(c.n1, c.n2, c.n3)
	c.expectFailover(c.n1)
	c.expect(c.n1, c.n2, c.n3)

	n4 := c.boot("n4", "10.0.0.6")
	c.install(n4)
	c.task("Growing", places{"n1": {c.n1}, "the new machine": {n4}})
	c.expect(c.n1, c.n2, c.n3, n4)
	c.task("Shrinking", places{"n4": {n4}, "n1": {c.n1}})
	c.expect(c.n1, c.n2, c.n3)
}

func TestRecoveries(t *testing.T) {
	t.Parallel()
	if !isolate(t) {
		return
	}
	// Each node is first started alone. Only n1 keeps that data.
	c := newCluster(t)
	for _, n := range []*host{c.n1, c.n2, c.n3} {
		n.run("systemctl start redfence\n" + eventually("redis-cli SET door alice NX PX 600000", "OK"))
	}
	c.token = c.n1.run("redis-cli LOCK.TOKEN door alice")
	c.followSteps("2.", "4.")
	_, logIn, _ := strings.Cut(section(t, "production.md", "4. Start and check"), "The cluster now runs")
	c.follow(strings.Replace(logIn, "redfence cluster status ", "#", 1), places{"each node": {c.n1, c.n2, c.n3}})
	c.n1.run("systemctl restart redfence\n" + eventually("redfence status", "also names n2, n3"))
	c.followSteps("5.", "6.")
	c.app.run(c.withPassword("export REDISCLI_AUTH=PASSWORD"))
	c.rejoin()

	c.followSteps("7.", "8.")
	c.app.run("systemctl stop redfence-proxy")
	c.n2.run(wipe)
	c.n3.run(wipe)
	loss := section(t, "recovery.md", "Quorum loss")
	c.n1.run("systemctl stop redfence\n" + command(t, loss, `redfence recover .* --look`) + "\n" + command(t, loss, `redfence recover --data-dir \S+`) + " --wait 0s")
	c.n1.run("systemctl start redfence")
	c.app.run("systemctl start redfence-proxy")
	c.rejoin()

	// Alice releases her lock after the backup, which brings it back.
	c.app.run(eventually("redis-cli --user app DELIFEQ door alice", "1") + "\nsystemctl stop redfence-proxy")
	for _, n := range []*host{c.n1, c.n2, c.n3} {
		n.run(wipe)
	}
	for _, n := range []*host{c.n1, c.n2, c.n3} {
		n.run("systemctl start redfence")
	}
	c.n1.run(eventually("redfence status", "run redfence cluster init"))
	for _, n := range []*host{c.n1, c.n2, c.n3} {
		n.run(wipe)
	}
	restore := command(t, section(t, "recovery.md", "Restoring a backup"), `redfence restore .*`)
	c.n1.run(strings.Replace(restore, "FILE", "*.backup", 1) + " --wait 0s\nsystemctl start redfence")
	c.app.run("systemctl start redfence-proxy")
	c.rejoin()
}

// rejoin waits for n1, and lets the others join it with empty directories.
func (c *cluster) rejoin() {
	c.t.Helper()
	c.n1.run(eventually("redfence cluster status --check && echo ready", "ready"))
	c.task("A lost disk", places{"n3": {c.n2}})
	c.n2.run(login + eventually("redfence cluster status --check && echo ready", "ready"))
	c.task("A lost disk", places{"n3": {c.n3}})
	c.expect(c.n1, c.n2, c.n3)
}

// TestFewCommands counts the commands up to a running cluster, on each machine that runs them.
func TestFewCommands(t *testing.T) {
	text, _, _ := strings.Cut(section(t, "production.md", ""), "The cluster now runs")
	count := 0
	for _, m := range block.FindAllStringSubmatch(text, -1) {
		script := regexp.MustCompile(`(?s)<<END.*?\nEND`).ReplaceAllString(m[2], "")
		commands := len(regexp.MustCompile(`\n|&&|;|\|`).FindAllString(script, -1))
		if strings.HasPrefix(m[1], "# On each node") {
			commands *= 3
		}
		count += commands
	}
	if count == 0 || count > 14 {
		t.Errorf("%d commands, want at most 14", count)
	}
}

// TestSettingsOfTheRelease sets up the nodes by the page of 0.8.0, and replaces a disk.
func TestSettingsOfTheRelease(t *testing.T) {
	t.Parallel()
	if !isolate(t) {
		return
	}
	c := newCluster(t)
	c.follow(testenv.ReadFile(t, "testdata/setup-0.8.0.txt"), places{"each node": {c.n1, c.n2, c.n3}, "n1": {c.n1}})
	c.task("A lost disk", places{"n3": {c.n3}})
	c.n3.run(login + eventually("redfence cluster status --check && redfence cluster status", "3 of 3 voting nodes are up"))
}

// TestSettingsWithCertificateFiles replaces the settings and certificates of the page by those of 0.7.0.
func TestSettingsWithCertificateFiles(t *testing.T) {
	t.Parallel()
	if !isolate(t) {
		return
	}
	c := newCluster(t)
	c.follow(testenv.ReadFile(t, "testdata/setup-0.7.0.txt"), nil)
	nodes := []*host{c.n1, c.n2, c.n3}
	for _, n := range nodes {
		n.run("systemctl enable --now redfence")
	}
	c.n1.run(login + "redfence cluster init")
	c.task("A lost disk", places{"n3": {c.n3}})
	c.n3.run(login + eventually("redfence cluster status --check && redfence cluster status", "3 of 3 voting nodes are up"))
}

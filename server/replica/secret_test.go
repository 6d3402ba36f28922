package replica

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// TestClusterSecretChanges checks that a running cluster gets a secret, changes it, and gives it up, node by node, and that all
// nodes serve after each step. It begins with the previous release.
func TestClusterSecretChanges(t *testing.T) { inVirtualTime(t, testClusterSecretChanges) }

func testClusterSecretChanges(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) { cfg.testVersion = wire.Oldest })
	want := int64(0)
	for _, round := range []struct {
		name     string
		optional bool
		secrets  []string
	}{
		{"upgrade and turn on", true, []string{"a"}},
		{"require", false, []string{"a"}},
		{"accept a new one", false, []string{"a", "b"}},
		{"use the new one", false, []string{"b", "a"}},
		{"give up the old one", false, []string{"b"}},
		{"make optional", true, []string{"b"}},
		{"turn off", false, nil},
	} {
		for i := range c.nodes {
			c.stop(i)
			c.cfgs[i].testVersion, c.cfgs[i].Secrets, c.cfgs[i].SecretOptional = wire.Latest, round.secrets, round.optional
			c.start(i)
			c.ready()
			for _, n := range c.nodes {
				want++
				if got := do(t, n, "incr", "c"); got.Int != want {
					t.Fatalf("%s, after the restart of n%d: got %v, want %d", round.name, i+1, got, want)
				}
			}
		}
	}
}

// TestOtherClusterSecret checks that a node with another secret takes no part, that the log on both sides and its own state say
// why, and that the others go on.
func TestOtherClusterSecret(t *testing.T) { inVirtualTime(t, testOtherClusterSecret) }

func testOtherClusterSecret(t *testing.T) {
	logs := map[string]*logBuffer{}
	c := newCluster(t, 3, func(cfg *Config) {
		logs[cfg.NodeID] = new(logBuffer)
		cfg.Secrets, cfg.Log = []string{"a"}, slog.New(slog.NewTextHandler(logs[cfg.NodeID], nil))
	})
	odd := c.another(c.leader())
	c.stop(odd)
	c.cfgs[odd].Secrets = []string{"b"}
	n := c.start(odd)
	const reason = "different cluster secrets: give both the same --cluster-secret-file"
	eventually(t, 10*time.Second, "the node knows why it has no leader", func() bool {
		err := n.Ready()
		return err != nil && strings.Contains(err.Error(), reason)
	})
	leader := c.leader()
	eventually(t, 10*time.Second, "both logs have the reason", func() bool {
		return strings.Contains(logs[c.cfgs[odd].NodeID].String(), reason) && strings.Contains(logs[c.cfgs[leader].NodeID].String(), reason)
	})
	wantReply(t, do(t, c.nodes[leader], "incr", "c"), reply.Integer(1))
}

// TestOutdatedDiskAcrossAnUpgrade checks that the first node halts with an old or an empty disk, although either it or the members
// run the previous release, and the other side has completed its upgrade (promise 1).
func TestOutdatedDiskAcrossAnUpgrade(t *testing.T) {
	const older = wire.Oldest
	for name, c := range map[string]struct {
		members, first wire.Version
		wiped          bool
		reason         string
	}{
		"older node, old disk":   {wire.Latest, older, false, "is an old copy"},
		"older node, empty disk": {wire.Latest, older, true, "it is a member of cluster"},
		"newer node, old disk":   {older, wire.Latest, false, "is an old copy"},
		"newer node, empty disk": {older, wire.Latest, true, "it is a member of cluster"},
	} {
		runInVirtualTime(t, name, func(t *testing.T) {
			version := func(v wire.Version) func(*Config) {
				return func(cfg *Config) { cfg.testVersion, cfg.Secrets = v, []string{"a"} }
			}
			cluster := newGrowingCluster(t, version(older))
			image := cluster.copyData(0)
			cluster.join("n2", version(older))
			cluster.join("n3", version(older))
			for i := range cluster.nodes {
				cluster.stop(i)
				cluster.cfgs[i].testVersion = c.members
				ready(t, cluster.start(i))
			}
			for i := range cluster.nodes {
				cluster.awaitFormat(i, c.members)
			}
			for i := range cluster.nodes {
				cluster.stop(i)
			}
			cluster.cfgs[0].Dir, cluster.cfgs[0].testVersion = image, c.first
			if c.wiped {
				cluster.cfgs[0].Dir = t.TempDir()
			}
			first := cluster.start(0)
			cluster.awaitFormat(0, c.first)
			cluster.start(1)
			cluster.start(2)
			wantHalted(t, first, c.reason)
		})
	}
}

// awaitFormat writes to a node until its log has the entry format of a version.
func (c *cluster) awaitFormat(i int, v wire.Version) {
	c.t.Helper()
	ready(c.t, c.nodes[i])
	eventually(c.t, 10*time.Second, "entries have the format of the version", func() bool {
		do(c.t, c.nodes[i], "incr", "c")
		return c.nodes[i].state.EntryVersion() == v.EntryVersion()
	})
}

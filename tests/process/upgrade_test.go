package process_test

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/process"
)

// pulse asks the running nodes in turn for a write, without a pause, and knows the longest time without a success.
type pulse struct {
	mu      sync.Mutex
	last    time.Time
	longest time.Duration
}

func (p *pulse) beat(ctx context.Context, c *process.Cluster) {
	p.last = time.Now()
	for at := 0; ctx.Err() == nil; at++ {
		if c.Nodes[at%len(c.Nodes)].Redis().Incr(ctx, "pulse").Err() != nil {
			continue
		}
		p.mu.Lock()
		p.longest, p.last = max(p.longest, time.Since(p.last)), time.Now()
		p.mu.Unlock()
	}
}

// gap is the longest since the last call.
func (p *pulse) gap() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	gap := p.longest
	p.longest = 0
	return gap
}

// startReleased starts three nodes of a release and waits until they serve.
func startReleased(t *testing.T, commit string, args ...string) *process.Cluster {
	t.Helper()
	released := process.Released(t, commit)
	c := process.New(t, 3)
	for _, n := range c.Nodes {
		n.Bin, n.Args = released, append(n.Args, args...)
		n.Start()
	}
	c.Ready()
	return c
}

// TestRollingUpgrade checks promises 1, 3, 4, 6 and 7 during a rolling upgrade from the previous release. Then one node is rolled
// back, and is refused with the reason if the format of entries has changed. It is not parallel: the traffic of several clusters on two
// cores can delay a write for over 2 s.
func TestRollingUpgrade(t *testing.T) {
	c := startReleased(t, process.PreviousRelease)
	held := hold(t, c)
	upgrade(t, c, func(n *process.Node) { held.check(t, n) })
	checkReleasedCLI(t, c)
	back := c.Others(c.Leader())[0]
	if fsm.EntryVersion == process.PreviousEntryVersion {
		restartAs(back, process.Released(t, process.PreviousRelease))
		back.Ready()
		held.check(t, back)
		return
	}
	awaitLog(t, c.Leader(), "downgrading is no longer possible")
	restartAs(back, process.Released(t, process.PreviousRelease))
	process.Until(t, "the older version says why it can't go on", func() bool {
		return strings.Contains(back.Log(), "upgrade the binary") || strings.Contains(back.Log(), "upgrade the older one")
	})
	held.check(t, c.Leader())
}

// checkReleasedCLI runs the CLI of the previous release against a follower. Its command run uses the Go client of that release.
func checkReleasedCLI(t *testing.T, c *process.Cluster) {
	leader := c.Leader()
	addr := c.Others(leader)[0].Client
	for want, args := range map[string][]string{
		leader.ID: {"cluster", "status", "--addr", addr},
		"held":    {"locks", "--addr", addr, "hel*"},
		"job ran": {"run", "--addr", addr, "released", "--", "echo", "job ran"},
	} {
		out, err := exec.Command(process.Released(t, process.PreviousRelease), args...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("%v: %v, want %q in:\n%s", args, err, want, out)
		}
	}
}

// TestUpgradeThatSkipsARelease begins a rolling upgrade from 0.7.0. The new node is refused and names the steps, also while a node of the
// previous release leads. Once all nodes have taken these steps, it serves.
func TestUpgradeThatSkipsARelease(t *testing.T) {
	t.Parallel()
	const steps = "0.7.0 or older: upgrade all nodes to 0.8.0 first, or stop all nodes and start them with this version"
	secret := testenv.WriteFile(t, t.TempDir(), "secret", strings.Repeat("0123456789abcdef", 2))
	for name, args := range map[string][]string{"no secret": nil, "secret": {"--cluster-secret-file", secret}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, previous := startReleased(t, process.RefusedRelease, args...), process.Released(t, process.PreviousRelease)
			held := hold(t, c)
			early, second, last := c.Nodes[0], c.Nodes[1], c.Nodes[2]
			restartAs(early, "")
			awaitLog(t, early, "it runs Redfence "+steps)
			process.Until(t, "/readyz names the steps", func() bool { return strings.Contains(readiness(early), steps) })
			held.check(t, second)

			early.Kill()
			restartAs(second, previous)
			second.Ready()
			awaitOutput(t, second, true, "n2 leads", "cluster", "transfer-leader", "n2")
			early.Start()
			process.Until(t, "the node halts", func() bool { return strings.Contains(readiness(early), "last ran Redfence "+steps) })
			held.check(t, second)

			// A leader raises the format only once each member has connected to it, and a halted node no longer connects.
			for _, n := range []*process.Node{early, last} {
				restartAs(n, previous)
				n.Ready()
			}
			process.Until(t, "a leader has raised the format", func() bool {
				return strings.Contains(early.Log()+second.Log()+last.Log(), "downgrading is no longer possible")
			})
			restartAs(early, "")
			early.Ready()
			held.check(t, early)
			awaitOutput(t, early, true, "equal", "cluster", "verify")
		})
	}
}

// restartAs kills a node and starts it with a binary, "" for the one under test.
func restartAs(n *process.Node, bin string) {
	n.Kill()
	n.Bin = bin
	n.Start()
}

// upgradeAtOnce kills all nodes, starts them with the binary under test, and waits until they serve.
func upgradeAtOnce(c *process.Cluster) {
	for _, n := range c.Nodes {
		n.Kill()
	}
	for _, n := range c.Nodes {
		restartAs(n, "")
	}
	c.Ready()
}

// upgrade restarts each node with the binary under test, under traffic. After each restart it calls check for all nodes.
func upgrade(t *testing.T, c *process.Cluster, check func(*process.Node)) {
	tr := startTraffic(t, c, 32)
	ctx, cancel := context.WithCancel(t.Context())
	var p pulse
	var beats sync.WaitGroup
	beats.Go(func() { p.beat(ctx, c) })
	for _, n := range c.Nodes {
		tr.mayBreak(n, true)
		if err := n.Terminate(); err != nil {
			t.Errorf("%s ended with %v", n.ID, err)
		}
		args := n.Args
		n.Bin, n.Args = "", append(args, frequentHashChecks)
		n.Start()
		n.Args = args
		n.Ready()
		tr.mayBreak(n, false)
		before := tr.grants.Load()
		process.Until(t, "locks are granted on all nodes", func() bool { return tr.grants.Load() > before+200 })
		for _, any := range c.Nodes {
			check(any)
		}
		if gap := p.gap(); gap > 2*time.Second {
			t.Errorf("nobody served for %v while %s was replaced, want under 2s", gap, n.ID)
		} else {
			t.Logf("%s replaced: the longest time without a success was %v", n.ID, gap)
		}
	}
	awaitOutput(t, c.Nodes[0], true, "equal", "cluster", "verify")
	cancel()
	beats.Wait()
	tr.finish()
}

// TestUpgradeWithUnreadableUser upgrades nodes that can't read their own snapshots.
func TestUpgradeWithUnreadableUser(t *testing.T) {
	t.Parallel()
	c := startReleased(t, process.FourthRelease, "--snapshot-bytes=1mb")
	held := hold(t, c)
	do := func(n *process.Node, args ...any) string {
		t.Helper()
		reply, err := n.Redis().Do(t.Context(), args...).Text()
		if err != nil {
			t.Fatalf("%s: %v: %v", n.ID, args[:2], err)
		}
		return reply
	}
	do(c.Nodes[0], "acl", "setuser", "billing", "on", "+@lock", "%R~*", "~billing:*", "%W~*")
	do(c.Nodes[0], "acl", "setuser", "reports", "on", "+@lock", "~reports:*", "%RW~*")
	do(c.Nodes[0], "acl", "setuser", "jobs", "on", "%RW~*")
	for _, n := range c.Nodes {
		process.Until(t, n.ID+" has a snapshot", func() bool {
			do(n, "set", "filler", strings.Repeat("x", 200_000))
			files, _ := filepath.Glob(filepath.Join(n.Dir, "snapshots", "*.snap"))
			return len(files) > 0
		})
	}
	do(c.Nodes[0], "acl", "setuser", "jobs", "~jobs:*", "+@lock") // the snapshots have allkeys, which takes no pattern
	upgradeAtOnce(c)
	for _, n := range c.Nodes {
		held.check(t, n)
		do(n, "acl", "setuser", "billing", "~"+n.ID)
		if do(n, "acl", "dryrun", "billing", "set", "any", "x") != "OK" || do(n, "acl", "dryrun", "billing", "flushall") == "OK" {
			t.Errorf("the permissions have changed on %s", n.ID)
		}
		awaitOutput(t, n, true, "equal", "cluster", "verify")
	}
}

package process_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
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

// TestOldLeaderServesNewFollowers checks that upgraded nodes take subscriptions and backups while a node of the first release leads,
// which can't tell them how far its log goes.
func TestOldLeaderServesNewFollowers(t *testing.T) {
	t.Parallel()
	c := startReleased(t, process.FirstRelease)
	leader := c.Leader()
	for _, n := range c.Others(leader) {
		if err := n.Terminate(); err != nil {
			t.Errorf("%s ended with %v", n.ID, err)
		}
		n.Bin = ""
		n.Start()
		n.Ready()
	}
	for i, n := range c.Others(leader) {
		key := fmt.Sprint("written", i)
		if err := leader.Redis().Set(t.Context(), key, "1", 0).Err(); err != nil {
			t.Fatal(err)
		}
		if err := n.Redis().Do(t.Context(), "ACL", "SETUSER", "team", "on").Err(); err == nil || !strings.Contains(err.Error(), "are upgraded") {
			t.Errorf("a user is defined while older nodes would ignore it: %v", err)
		}
		file := filepath.Join(t.TempDir(), "backup")
		if out, err := exec.Command(process.Binary(t), "backup", file, "--addr", n.Client).CombinedOutput(); err != nil {
			t.Errorf("backup from %s: %v: %s", n.ID, err, out)
		}
		if b, err := os.ReadFile(file); !bytes.Contains(b, []byte(key)) {
			t.Errorf("the backup from %s (%d bytes, %v) lacks a write that was acknowledged before", n.ID, len(b), err)
		}
		sub := n.Redis().Subscribe(t.Context(), "news")
		defer sub.Close()
		if _, err := sub.Receive(t.Context()); err != nil {
			t.Errorf("SUBSCRIBE at %s: %v", n.ID, err)
		}
	}
	if now := c.Leader(); now != leader {
		t.Errorf("%s leads, want %s to the end", now.ID, leader.ID)
	}
}

// TestUpgradeOneNodeAfterTheOther checks promises 1, 3, 4, 6 and 7 during a rolling upgrade from each release. Then one node is
// rolled back: it serves if the entry format is the same, and else is refused with the reason.
func TestUpgradeOneNodeAfterTheOther(t *testing.T) {
	t.Parallel()
	for commit, entryVersion := range map[string]int{
		process.FirstRelease: 3, process.SecondRelease: 8, process.ThirdRelease: 12, process.FourthRelease: 13, process.FifthRelease: 14,
		process.SixthRelease: 17, process.SeventhRelease: 18,
	} {
		// Not in parallel: the traffic of several clusters on two cores can delay a write for over 2 s.
		t.Run(commit, func(t *testing.T) {
			c := startReleased(t, commit)
			held := hold(t, c)
			upgrade(t, c, func(n *process.Node) {
				held.check(t, n)
				if err := n.Redis().HSet(t.Context(), "members", n.ID, 1).Err(); err != nil {
					t.Fatal(err)
				}
			})
			checkReleasedCLI(t, c, commit)
			if entryVersion == fsm.EntryVersion {
				back := rollBack(t, c, commit)
				back.Ready()
				held.check(t, back)
				awaitOutput(t, back, true, "equal", "cluster", "verify")
				return
			}
			process.Until(t, "entries get the newer format", func() bool {
				return strings.Contains(c.Leader().Log(), "downgrading is no longer possible")
			})
			if entryVersion < 9 { // members have their own tokens from then on
				checkMemberTokens(t, c)
			}
			back := rollBack(t, c, commit)
			process.Until(t, "the older version says why it can't go on", func() bool {
				log := back.Log()
				return strings.Contains(log, "another version") || strings.Contains(log, "upgrade the binary") ||
					strings.Contains(log, "upgrade the older one")
			})
			held.check(t, c.Leader())
		})
	}
}

// checkReleasedCLI runs the CLI of a release against a follower. Its command run uses the Go client of that release.
func checkReleasedCLI(t *testing.T, c *process.Cluster, commit string) {
	leader := c.Leader()
	addr := c.Others(leader)[0].Client
	for want, args := range map[string][]string{
		leader.ID: {"cluster", "status", "--addr", addr},
		"held":    {"locks", "--addr", addr, "hel*"},
		"job ran": {"run", "--addr", addr, "released", "--", "echo", "job ran"},
	} {
		if commit == process.FirstRelease && args[0] != "run" { // it lacks the other commands
			continue
		}
		out, err := exec.Command(process.Released(t, commit), args...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("%v: %v, want %q in:\n%s", args, err, want, out)
		}
	}
}

// checkMemberTokens checks on each node that the field which it added to the hash "members" in a mixed cluster has the token of the key,
// and that a new field has a higher one.
func checkMemberTokens(t *testing.T, c *process.Cluster) {
	for _, n := range c.Nodes {
		r := n.Redis()
		err := r.HSet(t.Context(), "members", "new", 1).Err()
		key, _ := r.Do(t.Context(), "LOCK.TOKEN", "members").Int64()
		stored, _ := r.Do(t.Context(), "LOCK.TOKEN", "members", n.ID).Int64()
		added, _ := r.Do(t.Context(), "LOCK.TOKEN", "members", "new").Int64()
		if err != nil || key == 0 || stored != key || added <= key {
			t.Errorf("%s: the key has the token %d, a stored field %d, a new one %d (%v)", n.ID, key, stored, added, err)
		}
	}
}

// rollBack restarts a follower with the binary of a release, and returns it.
func rollBack(t *testing.T, c *process.Cluster, commit string) *process.Node {
	back := c.Others(c.Leader())[0]
	back.Kill()
	back.Bin = process.Released(t, commit)
	back.Start()
	return back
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

// TestHashCheckInMixedCluster checks that upgraded nodes compare their states beside a node that can't.
func TestHashCheckInMixedCluster(t *testing.T) {
	t.Parallel()
	c := startReleased(t, process.ThirdRelease)
	held := hold(t, c)
	for _, n := range c.Nodes[:2] {
		n.Kill()
		n.Bin, n.Args = "", append(n.Args, frequentHashChecks)
		n.Start()
		c.Ready()
	}
	awaitOutput(t, c.Nodes[0], true, "n1 leads", "cluster", "transfer-leader", "n1")
	awaitOutput(t, c.Nodes[1], false, "no hash from n3:", "cluster", "verify")
	for _, n := range c.Nodes {
		held.check(t, n)
	}
}

// TestUpgradeWithUnreadableUser upgrades nodes that can't read their own snapshots. The hashes agree at each step.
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
	for _, n := range c.Nodes {
		n.Kill()
		n.Bin = ""
		n.Start()
		c.Ready()
		held.check(t, n)
		do(n, "acl", "setuser", "billing", "~"+n.ID)
		if do(n, "acl", "dryrun", "billing", "set", "any", "x") != "OK" || do(n, "acl", "dryrun", "billing", "flushall") == "OK" {
			t.Errorf("the permissions have changed on %s", n.ID)
		}
		awaitOutput(t, n, true, "equal", "cluster", "verify")
	}
}

package process_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/redfence/redfence/tests/internal/process"
)

var allUpgrades = flag.Bool("all-upgrades", false, "run TestUpgradeAfterMembershipChanges with every history on each release")

// diskReleases are the releases whose records of members and disks are tested, by version.
var diskReleases = map[string]string{
	"0.5.0": process.FifthRelease, "0.6.0": process.SixthRelease, "0.7.0": process.SeventhRelease, "0.8.0": process.EighthRelease,
}

// TestUpgradeAfterMembershipChanges upgrades clusters that were restored, grew and had a disk replaced on a release. The data that the
// release wrote must suffice for each node to vote, to lead, and to admit a node with a new disk. The previous release gets a rolling
// upgrade; the nodes of an older one are all stopped.
func TestUpgradeAfterMembershipChanges(t *testing.T) {
	t.Parallel()
	for version, commit := range diskReleases {
		for _, history := range []struct {
			name          string
			from          string // the version, if any, that it runs on without -all-upgrades
			start         func(t *testing.T, commit string, args ...string) *diskUpgrade
			before, after int  // the node whose disk is replaced before the upgrade, and after it
			snapshot      bool // each node takes one between the changes and the upgrade
		}{
			{name: "restored, first disk replaced", from: "0.5.0", start: startRestored, before: 0, after: 1},
			{name: "restored, first disk kept, snapshot", from: "0.5.0", start: startRestored, before: 1, after: 0, snapshot: true},
			{name: "restored, first disk replaced, snapshot", from: "0.6.0", start: startRestored, before: 0, after: 1, snapshot: true},
			{name: "grown, first disk kept", from: "0.7.0", start: startGrown, before: 1, after: 0},
			{name: "restored, first disk kept", from: "0.8.0", start: startRestored, before: 1, after: 0},
			{name: "grown, first disk replaced", start: startGrown, before: 0, after: 1},
			{name: "grown, first disk kept, snapshot", start: startGrown, before: 1, after: 0, snapshot: true},
			{name: "grown, first disk replaced, snapshot", start: startGrown, before: 0, after: 1, snapshot: true},
		} {
			if history.from != version && !*allUpgrades {
				continue
			}
			t.Run(version+"/"+history.name, func(t *testing.T) {
				t.Parallel()
				var args []string
				if history.snapshot {
					args = []string{"--snapshot-bytes=1mb"}
				}
				u := history.start(t, commit, args...)
				u.replaceDisk(u.Nodes[history.before])
				if history.snapshot {
					awaitSnapshots(t, u.Cluster)
				}
				u.startLoad()
				replaced := u.Nodes[history.after]
				if commit == process.PreviousRelease {
					for _, n := range u.Nodes {
						u.upgradeNode(n)
					}
				} else {
					u.upgradeAll(replaced)
				}
				u.checkEachLeads()
				u.replaceDisk(replaced)
				u.transferTo(replaced)
				u.verify()
			})
		}
	}
}

// TestReplaceDiskDuringUpgrade replaces two disks of a mixed cluster. Each time both other nodes run the other version, so the
// leader does too.
func TestReplaceDiskDuringUpgrade(t *testing.T) {
	t.Parallel()
	u := newDiskUpgrade(t, startReleased(t, process.PreviousRelease))
	first, second, last := u.Nodes[0], u.Nodes[1], u.Nodes[2]
	u.startLoad()
	first.Bin = ""
	u.replaceDisk(first) // joins a leader of the release
	u.upgradeNode(second)
	u.transferTo(first) // a node that has joined knows the initial members only from its log
	u.replaceDisk(last) // joins with the binary of the release
	u.transferTo(last)
	u.upgradeNode(last)
	u.checkEachLeads()
	u.checkLocks()
	u.verify()
}

// diskUpgrade is a cluster of three nodes with a lock that stays held. After each step it checks that lock and the fencing tokens.
type diskUpgrade struct {
	*process.Cluster
	t     *testing.T
	held  heldLock
	token int64    // the highest that checkLocks has seen
	load  *traffic // nil before startLoad
}

func newDiskUpgrade(t *testing.T, c *process.Cluster) *diskUpgrade {
	held := hold(t, c)
	return &diskUpgrade{Cluster: c, t: t, held: held, token: held.token}
}

// startRestored restores a backup of three nodes of a release on the first one, and lets the others join. The cluster of the backup
// had the same node ids, and other disks.
func startRestored(t *testing.T, commit string, args ...string) *diskUpgrade {
	u := newDiskUpgrade(t, startReleased(t, commit, args...))
	first, file := u.Nodes[0], filepath.Join(t.TempDir(), "backup")
	run := func(args ...string) {
		if out, err := exec.Command(first.Bin, args...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	run("backup", file, "--addr", first.Client)
	u.checkLocks() // the backup lacks these tokens
	for _, n := range u.Nodes {
		u.loseDisk(n)
	}
	restore := []string{"restore", file, "--data-dir", first.Dir, "--node-id", first.ID}
	if slices.Index(process.Releases, commit) >= slices.Index(process.Releases, process.EighthRelease) { // earlier ones don't wait for leases
		restore = append(restore, "--wait", "0s")
	}
	run(restore...)
	for _, n := range u.Nodes {
		n.Start()
		n.Ready()
	}
	u.checkLocks()
	return u
}

// startGrown starts one node of a release, and adds two with --join. Later starts have the --cluster list.
func startGrown(t *testing.T, commit string, args ...string) *diskUpgrade {
	c := process.New(t, 3, args...)
	for i, n := range c.Nodes {
		usual := n.Args
		n.Bin, n.Args = process.Released(t, commit), args
		if i > 0 {
			n.Args = append([]string{"--join", c.Nodes[0].Raft}, args...)
		}
		n.Start()
		n.Ready()
		n.Args = usual
	}
	return newDiskUpgrade(t, c)
}

// startLoad starts traffic until the test ends. It has few clients, since other tests run in parallel.
func (u *diskUpgrade) startLoad() {
	u.load = startTraffic(u.t, u.Cluster, 3)
	for _, n := range u.Nodes {
		u.load.mayBreak(n, true)
	}
	u.t.Cleanup(u.load.finish)
}

// checkLocks checks on each running node that the held lock is unchanged, and that a new lock has a higher token than the last one.
func (u *diskUpgrade) checkLocks() {
	u.t.Helper()
	for _, n := range u.Nodes {
		if !n.Running() {
			continue
		}
		u.held.check(u.t, n)
		name := fmt.Sprint("after:", u.token)
		grant, err := n.Redis().Do(u.t.Context(), "LOCK.ACQUIRE", name, "me", 600_000).Int64Slice()
		if err != nil || grant[0] <= u.token {
			u.t.Fatalf("%s granted %v (%v), want a token above %d", n.ID, grant, err, u.token)
		}
		u.token = grant[0]
	}
	if u.load != nil {
		before := u.load.grants.Load()
		process.Until(u.t, "the clients get locks", func() bool { return u.load.grants.Load() > before+10 })
	}
}

func (u *diskUpgrade) loseDisk(n *process.Node) {
	u.t.Helper()
	n.Kill()
	if err := os.RemoveAll(n.Dir); err != nil {
		u.t.Fatal(err)
	}
}

// replaceDisk restarts a node with an empty directory, and waits until it is a voter.
func (u *diskUpgrade) replaceDisk(n *process.Node) {
	u.t.Helper()
	u.loseDisk(n)
	n.Start()
	u.Ready()
	u.checkLocks()
}

// upgradeAll stops all nodes, and starts them with the binary under test. One of them stays down until the others have served, so
// these must vote with only the data of the release.
func (u *diskUpgrade) upgradeAll(down *process.Node) {
	u.t.Helper()
	for _, n := range u.Nodes {
		n.Kill()
		n.Bin = ""
	}
	for _, n := range u.Others(down) {
		n.Start()
	}
	u.Ready()
	u.checkLocks()
	down.Start()
	u.Ready()
}

// upgradeNode restarts a node with the binary under test, and kills the leader while that node is down. So the node must vote with
// only the data of the release: a leader would let it apply its log first, and might write a new record for it.
func (u *diskUpgrade) upgradeNode(n *process.Node) {
	u.t.Helper()
	if err := n.Terminate(); err != nil {
		u.t.Errorf("%s ended with %v", n.ID, err)
	}
	leader := u.Leader()
	leader.Kill()
	n.Bin = ""
	n.Start()
	u.Ready()
	u.checkLocks()
	leader.Start()
	leader.Ready()
}

func (u *diskUpgrade) transferTo(n *process.Node) {
	u.t.Helper()
	awaitOutput(u.t, n, true, n.ID+" leads", "cluster", "transfer-leader", n.ID)
	u.checkLocks()
}

// checkEachLeads transfers leadership to each node, and kills it there. The failover needs the votes of both other nodes, and a
// commit needs both their logs.
func (u *diskUpgrade) checkEachLeads() {
	u.t.Helper()
	for _, n := range u.Nodes {
		u.transferTo(n)
		n.Kill()
		u.checkLocks()
		n.Start()
		u.Ready()
	}
}

func (u *diskUpgrade) verify() {
	u.t.Helper()
	awaitOutput(u.t, u.Nodes[0], true, "equal", "cluster", "verify")
}

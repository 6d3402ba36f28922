package replica

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/bubble"
)

// fill creates the data of a node, with two snapshots and some log behind them.
func fill(t *testing.T, cfg Config) {
	t.Helper()
	n := start(t, cfg)
	ready(t, n)
	for range 2 {
		do(t, n, "incr", "c")
		if err := n.Snapshot(); err != nil {
			t.Fatal(err)
		}
	}
	do(t, n, "incr", "c")
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
}

func snapshotsIn(t *testing.T, dir string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, storage.SnapshotDir, "*.snap"))
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// TestDamagedSnapshotIsSetAside checks that a node sets a damaged snapshot aside and starts with its whole state.
func TestDamagedSnapshotIsSetAside(t *testing.T) {
	bubble.Parallel(t)
	damages := map[string]func(path string, data []byte) error{
		"cut to nothing": func(path string, _ []byte) error { return os.Truncate(path, 0) },
		"cut short":      func(path string, data []byte) error { return os.Truncate(path, int64(len(data)-5)) },
		"zeros":          func(path string, data []byte) error { return os.WriteFile(path, make([]byte, len(data)), 0o600) },
		"one bit": func(path string, data []byte) error {
			data[len(data)/2] ^= 4
			return os.WriteFile(path, data, 0o600)
		},
	}
	for name, damage := range damages {
		runInVirtualTime(t, name, func(t *testing.T) {
			cfg := testConfig(t, "n1", t.TempDir())
			fill(t, cfg)
			files := snapshotsIn(t, cfg.Dir)
			if len(files) != 2 {
				t.Fatalf("%d snapshots", len(files))
			}
			newest := files[1]
			data, err := os.ReadFile(newest)
			if err != nil {
				t.Fatal(err)
			}
			if err := damage(newest, data); err != nil {
				t.Fatal(err)
			}
			// The log reaches back behind the older snapshot: nothing is lost.
			n := start(t, cfg)
			ready(t, n)
			wantReply(t, do(t, n, "incr", "c"), reply.Integer(4))
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}
			if _, err := os.Stat(newest + ".corrupt"); err != nil {
				t.Fatal("the damaged file is missing")
			}
		})
	}
}

func TestLostFilesStopTheNode(t *testing.T) {
	bubble.Parallel(t)
	remove := func(names ...string) func(t *testing.T, dir string) {
		return func(t *testing.T, dir string) {
			for _, name := range names {
				if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	cases := map[string]struct {
		harm func(t *testing.T, dir string)
		want string
	}{
		"log and snapshots gone": {remove(storage.LogName(LogStoreWAL), storage.SnapshotDir), "is missing"},
		"votes gone":             {remove(storage.StableFile), "term and vote are lost"},
		"identity gone":          {remove(peers.IdentityFile), "has lost its identity"},
		"snapshot gone behind a shortened log": {func(t *testing.T, dir string) {
			shortenLog(t, dir)
			remove(storage.SnapshotDir)(t, dir)
		}, "the log begins at entry"},
		"snapshot damaged behind a shortened log": {func(t *testing.T, dir string) {
			shortenLog(t, dir)
			files := snapshotsIn(t, dir)
			if err := os.Truncate(files[len(files)-1], 100); err != nil {
				t.Fatal(err)
			}
		}, "is corrupt"},
	}
	for name, c := range cases {
		runInVirtualTime(t, name, func(t *testing.T) {
			cfg := testConfig(t, "n1", t.TempDir())
			fill(t, cfg)
			c.harm(t, cfg.Dir)
			for range 2 { // the second start must fail, too
				_, err := Start(t.Context(), cfg)
				if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), cfg.Dir) {
					t.Fatalf("got %v, want an error with %q", err, c.want)
				}
			}
		})
	}
}

// shortenLog deletes the log up to the newest snapshot, as after a longer run.
func shortenLog(t *testing.T, dir string) {
	t.Helper()
	editStores(t, dir, LogStoreWAL, func(s *storage.Stores) error {
		metas, err := s.Snapshots.List()
		return errors.Join(err, s.Log.DeleteRange(1, metas[0].Index))
	})
}

func TestDiskErrorEndsTheNode(t *testing.T) { inVirtualTime(t, testDiskErrorEndsTheNode) }

func testDiskErrorEndsTheNode(t *testing.T) {
	var broken atomic.Bool
	fatal := make(chan error, 1)
	cfg := testConfig(t, "n1", t.TempDir())
	cfg.Fatal = func(err error) { fatal <- err }
	cfg.testFault = func(op string) error {
		if broken.Load() && op == "append" {
			return errors.New("no space left on device")
		}
		return nil
	}
	cfg.AnswerWait, cfg.NoLeaderWait = 200*time.Millisecond, 200*time.Millisecond
	n := start(t, cfg)
	ready(t, n)
	broken.Store(true)
	if _, err := n.Do(t.Context(), client("x"), cmds("incr", "c")); err == nil {
		t.Fatal("a write was acknowledged without a disk")
	}
	select {
	case err := <-fatal:
		if !strings.Contains(err.Error(), "no space left") || !strings.Contains(err.Error(), filepath.Join(cfg.Dir, storage.LogName(LogStoreWAL))) {
			t.Fatalf("got %v", err)
		}
	case <-time.After(5 * time.Second):
		t.Fatal("the node goes on without a disk")
	}
	if n.Ready() == nil {
		t.Fatal("the node is ready")
	}
}

func TestWrongSettingsForADirectory(t *testing.T) { inVirtualTime(t, testWrongSettingsForADirectory) }

func testWrongSettingsForADirectory(t *testing.T) {
	cfg := testConfig(t, "n1", t.TempDir())
	fill(t, cfg)
	for want, change := range map[string]func(*Config){
		"belongs to node":     func(c *Config) { c.NodeID = "n2" },
		"the log store is":    func(c *Config) { c.LogStore = LogStoreBolt },
		"this cluster has 3 ": func(c *Config) { c.Seats = 5 },
	} {
		wrong := cfg
		change(&wrong)
		if _, err := Start(t.Context(), wrong); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// editStores runs f on the closed stores of a directory.
func editStores(t *testing.T, dir, kind string, f func(*storage.Stores) error) {
	t.Helper()
	d, err := storage.OpenDirectory(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	s, err := d.Open(kind, logTo(t), hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f(s), s.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestLogEndsBeforeTheSnapshot checks that a node starts after a crash between the installation of a snapshot and the
// deletion of the log that it replaces. The log ends before the snapshot then, and the next entries of the leader begin
// behind it.
func TestLogEndsBeforeTheSnapshot(t *testing.T) {
	bubble.Parallel(t)
	for _, kind := range []string{LogStoreWAL, LogStoreBolt} {
		runInVirtualTime(t, kind, func(t *testing.T) {
			cfg := testConfig(t, "n1", t.TempDir())
			cfg.LogStore = kind
			fill(t, cfg)
			editStores(t, cfg.Dir, kind, func(s *storage.Stores) error {
				metas, err := s.Snapshots.List()
				if err != nil {
					return err
				}
				last, err := s.Log.LastIndex()
				return errors.Join(err, s.Log.DeleteRange(metas[0].Index-1, last))
			})
			n := start(t, cfg)
			ready(t, n)
			wantReply(t, do(t, n, "incr", "c"), reply.Integer(3)) // the last INCR was behind the snapshot
		})
	}
}

// TestDamagedSnapshotOverAGap checks that a node doesn't start if the damaged snapshot is the only one that covers a gap in
// the log. With bolt there is a gap after a snapshot was installed.
func TestDamagedSnapshotOverAGap(t *testing.T) { inVirtualTime(t, testDamagedSnapshotOverAGap) }

func testDamagedSnapshotOverAGap(t *testing.T) {
	cfg := testConfig(t, "n1", t.TempDir())
	cfg.LogStore = LogStoreBolt
	fill(t, cfg)
	files := snapshotsIn(t, cfg.Dir)
	editStores(t, cfg.Dir, LogStoreBolt, func(s *storage.Stores) error {
		metas, err := s.Snapshots.List()
		return errors.Join(err, s.Log.DeleteRange(metas[1].Index+1, metas[0].Index))
	})
	if err := os.Truncate(files[len(files)-1], 50); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := Start(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), "the log has no entry") {
			t.Fatalf("got %v", err)
		}
	}
}

// TestLostPeerStore checks that the initial members replace a lost peer store, until a member has another disk. Then the node
// would refuse all others, and fails to start with the name of the missing file.
func TestLostPeerStore(t *testing.T) { inVirtualTime(t, testLostPeerStore) }

func testLostPeerStore(t *testing.T) {
	c := newCluster(t, 3)
	wiped := c.another(c.leader())
	initial := c.another(c.leader(), wiped)
	lose := func(i int) {
		c.stop(i)
		if err := os.Remove(filepath.Join(c.cfgs[i].Dir, peers.File)); err != nil {
			t.Fatal(err)
		}
	}
	lose(initial)
	ready(t, c.start(initial))
	c.stop(wiped)
	c.wipe(wiped)
	ready(t, c.start(wiped))
	do(t, c.nodes[initial], "set", "k", "v")
	eventually(t, 5*time.Second, "the initial member knows the new disk", func() bool {
		return c.nodes[initial].peers.Match(c.cfgs[wiped].NodeID, c.nodes[wiped].self.Get().Disk) == peers.SameDisk
	})
	for _, i := range []int{wiped, initial} {
		lose(i)
		n, err := Start(t.Context(), c.cfgs[i])
		if err == nil {
			n.Close()
		}
		if err == nil || !strings.Contains(err.Error(), peers.File+" is missing") {
			t.Errorf("%s: %v", c.cfgs[i].NodeID, err)
		}
	}
}

// TestLostPeerStoreOfAJoinedNode checks that a node that has joined a cluster doesn't start without its peer store, also if
// it lacks the entry that added it: it has no initial members on record.
func TestLostPeerStoreOfAJoinedNode(t *testing.T) { inVirtualTime(t, testLostPeerStoreOfAJoinedNode) }

func testLostPeerStoreOfAJoinedNode(t *testing.T) {
	c := newCluster(t, 1)
	if err := c.nodes[0].self.Update(func(id *peers.Identity) { id.Phase, id.InitialMembers = peers.PhaseJoined, nil }); err != nil {
		t.Fatal(err)
	}
	c.stop(0)
	if err := os.Remove(filepath.Join(c.cfgs[0].Dir, peers.File)); err != nil {
		t.Fatal(err)
	}
	n, err := Start(t.Context(), c.cfgs[0])
	if err == nil {
		n.Close()
	}
	if err == nil || !strings.Contains(err.Error(), peers.File+" is missing") {
		t.Errorf("got %v", err)
	}
}

package replica

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/bubble"
)

// tree returns mode, time and content of everything in a directory, by path.
func tree(t *testing.T, dir string) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		var data []byte
		if err == nil && !entry.IsDir() {
			data, err = os.ReadFile(path)
		}
		if err == nil {
			out[path] = fmt.Sprintf("%v %v %x", info.Mode(), info.ModTime(), sha256.Sum256(data))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// lookAt calls Recover with look on a directory without write permissions, and fails the test if that changes anything.
func lookAt(t *testing.T, dir string) (Recovered, error) {
	t.Helper()
	chmod := func(mode fs.FileMode) {
		for path := range tree(t, dir) {
			if err := os.Chmod(path, mode); err != nil {
				t.Fatal(err)
			}
		}
	}
	chmod(0o500)
	defer chmod(0o700)
	before := tree(t, dir)
	seen, err := Recover(Config{Dir: dir}, 0, true)
	if after := tree(t, dir); !maps.Equal(before, after) {
		t.Errorf("look changed the directory from\n%v\nto\n%v", before, after)
	}
	return seen, err
}

// damage changes the last file that matches a pattern, or with all set, each of them.
type damage struct {
	name, pattern string
	change        func(path string) error
	all           bool
	store         string // "" for both
	keys          int    // that a node has afterwards; 0 if it doesn't start
	recoverOnly   bool   // a node doesn't start, but a recovery finds the keys
}

// edit returns a change of the content of a file.
func edit(change func([]byte) []byte) func(string) error {
	return func(path string) error {
		data, err := os.ReadFile(path)
		return errors.Join(err, os.WriteFile(path, change(data), 0o600))
	}
}

// damages are for the directory of twoSnapshots.
func damages() []damage {
	flipped := edit(func(b []byte) []byte { b[len(b)/2] ^= 1; return b })
	halved := edit(func(b []byte) []byte { return b[:len(b)/2] })
	torn := edit(func(b []byte) []byte {
		return append(append(b, make([]byte, 7-(len(b)+7)%8)...), 1, 0, 0, 0, 8, 0, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8, 3, 0, 0, 0, 9, 9, 9, 9)
	})
	beside := func(name string) func(string) error {
		return func(path string) error {
			return os.WriteFile(filepath.Join(filepath.Dir(path), name), []byte("x"), 0o600)
		}
	}
	const snapshots, segments = "snapshots/*.snap", "log/*.wal"
	return []damage{
		{name: "no lock file", pattern: "LOCK", change: os.Remove, keys: 3},
		{name: "newest snapshot flipped", pattern: snapshots, change: flipped, keys: 3},
		{name: "newest snapshot emptied", pattern: snapshots, change: edit(func([]byte) []byte { return nil }), keys: 3, store: LogStoreWAL},
		{name: "all snapshots cut", pattern: snapshots, change: halved, all: true, keys: 3, store: LogStoreWAL},
		{name: "snapshots gone", pattern: "snapshots", change: os.RemoveAll, keys: 3, store: LogStoreWAL},
		{name: "unfinished snapshot", pattern: snapshots, change: beside("9.1.tmp"), keys: 3, store: LogStoreWAL},
		{name: "torn tail", pattern: segments, change: torn, keys: 3, store: LogStoreWAL},
		{name: "unused segment", pattern: segments, change: beside(fmt.Sprintf("%020d-%016x.wal", 99, 99)), keys: 3, store: LogStoreWAL},
		{name: "segment cut", pattern: segments, change: halved, store: LogStoreWAL},
		{name: "segment flipped", pattern: segments, change: flipped, store: LogStoreWAL},
		{name: "segment gone", pattern: segments, change: os.Remove, store: LogStoreWAL},
		{name: "log gone", pattern: "log", change: os.RemoveAll, store: LogStoreWAL},
		{name: "bolt gone", pattern: "log.db", change: os.Remove, store: LogStoreBolt},
		{name: "bolt cut", pattern: "log.db", change: func(path string) error { return os.Truncate(path, 8192) }, store: LogStoreBolt},
		{name: "high-water mark gone", pattern: "log.end", change: os.Remove},
		{name: "votes gone", pattern: "stable.json", change: os.Remove, keys: 3, recoverOnly: true},
		{name: "votes flipped", pattern: "stable.json", change: flipped, keys: 3, recoverOnly: true},
		{name: "members gone", pattern: "members.json", change: os.Remove, keys: 3, store: LogStoreWAL},
		{name: "members flipped", pattern: "members.json", change: flipped, keys: 3, recoverOnly: true},
		{name: "identity flipped", pattern: "node.json", change: flipped},
		{name: "identity gone", pattern: "node.json", change: os.Remove},
	}
}

func (d *damage) apply(t *testing.T, dir string) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(dir, d.pattern))
	if len(paths) == 0 {
		t.Fatalf("no %s", d.pattern)
	}
	if !d.all {
		paths = paths[len(paths)-1:]
	}
	for _, path := range paths {
		if err := d.change(path); err != nil {
			t.Fatal(err)
		}
	}
}

// twoSnapshots returns the settings of a stopped node with three keys, and a snapshot after each of the first two.
func twoSnapshots(t *testing.T, store string) Config {
	t.Helper()
	cfg := testConfig(t, "n1", t.TempDir())
	cfg.LogStore = store
	n := start(t, cfg)
	ready(t, n)
	for i := range 3 {
		do(t, n, "set", fmt.Sprint("k", i), "v")
		if i == 2 {
			break
		}
		if err := n.Snapshot(); err != nil {
			t.Fatal(err)
		}
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	cfg.Dir = copyDir(t, cfg.Dir)
	return cfg
}

// wantSameData checks that a start, a look and a recovery all find the number of keys in cfg.Dir, or all refuse it if keys is 0.
func wantSameData(t *testing.T, cfg Config, keys int) {
	t.Helper()
	seen, lookErr := lookAt(t, cfg.Dir)
	made, recoverErr := Recover(Config{Dir: copyDir(t, cfg.Dir)}, 0, false)
	n, startErr := Start(t.Context(), cfg)
	if startErr == nil {
		defer n.Close()
		ready(t, n)
		wantReply(t, do(t, n, "dbsize"), reply.Integer(int64(keys)))
	}
	for what, err := range map[string]error{"look": lookErr, "recover": recoverErr, "start": startErr} {
		if (err == nil) != (keys > 0) {
			t.Errorf("%s returned %v, want %d keys", what, err, keys)
		}
	}
	if seen.Keys != keys || made.Keys != keys || seen.Index != made.Index {
		t.Errorf("look found %+v and recover %+v, want %d keys", seen, made, keys)
	}
}

// wantRecoveryOnly checks that no node starts from cfg.Dir, and that a look and a recovery find the number of keys in it.
func wantRecoveryOnly(t *testing.T, cfg Config, keys int) {
	t.Helper()
	if n, err := Start(t.Context(), cfg); err == nil {
		n.Close()
		t.Error("a node starts")
	}
	seen, lookErr := lookAt(t, cfg.Dir)
	made, recoverErr := Recover(Config{Dir: cfg.Dir}, 0, false)
	if err := errors.Join(lookErr, recoverErr); err != nil || seen.Keys != keys || made.Keys != keys {
		t.Errorf("look found %+v and recover %+v, want %d keys: %v", seen, made, keys, err)
	}
}

// TestRecoverReadsWhatStarts checks that Recover accepts a damaged directory if a node starts from it, and no other but one that
// has lost what a new cluster doesn't need.
func TestRecoverReadsWhatStarts(t *testing.T) {
	bubble.Parallel(t)
	for _, store := range []string{LogStoreWAL, LogStoreBolt} {
		whole := twoSnapshots(t, store)
		for _, d := range damages() {
			if d.store != "" && d.store != store {
				continue
			}
			runInVirtualTime(t, store+"/"+d.name, func(t *testing.T) {
				cfg := testConfig(t, "n1", copyDir(t, whole.Dir))
				cfg.LogStore = store
				d.apply(t, cfg.Dir)
				if d.recoverOnly {
					wantRecoveryOnly(t, cfg, d.keys)
				} else {
					wantSameData(t, cfg, d.keys)
				}
			})
		}
	}
}

// TestRecoverDropsAReplacedLog checks that Recover, like a start, ignores the log of a node that crashed while it installed a
// snapshot of another term.
func TestRecoverDropsAReplacedLog(t *testing.T) { inVirtualTime(t, testRecoverDropsAReplacedLog) }

func testRecoverDropsAReplacedLog(t *testing.T) {
	cfg := twoSnapshots(t, LogStoreWAL)
	cfg.setDefaults()
	d, err := storage.OpenDirectory(cfg.Dir)
	if err != nil {
		t.Fatal(err)
	}
	s, err := d.Open(cfg.LogStore, cfg.Log, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	metas, _ := s.Snapshots.List()
	last, _ := s.Log.LastIndex()
	var entries []*raft.Log
	for i := metas[0].Index; i <= last; i++ {
		entry := new(raft.Log)
		err = errors.Join(err, s.Log.GetLog(i, entry))
		entry.Term--
		entries = append(entries, entry)
	}
	if err := errors.Join(err, s.Log.DeleteRange(metas[0].Index, last), s.Log.StoreLogs(entries), s.Close()); err != nil {
		t.Fatal(err)
	}
	d.Close()
	wantSameData(t, cfg, 2)
}

// TestLookAtReleasedData checks that a look at the data of each release writes nothing, and finds what a recovery finds.
func TestLookAtReleasedData(t *testing.T) { inVirtualTime(t, testLookAtReleasedData) }

func testLookAtReleasedData(t *testing.T) {
	names, _ := filepath.Glob(filepath.Join("testdata", "released", "*.tar.gz"))
	if len(names) != 2*len(releases) {
		t.Fatalf("got the archives %v, want two of each release", names)
	}
	for _, name := range names {
		dir := unpack(t, name)
		seen, lookErr := lookAt(t, dir)
		made, err := Recover(Config{Dir: dir}, 0, false)
		if err != nil || lookErr != nil || seen.Keys == 0 || seen.Keys != made.Keys || seen.Index != made.Index {
			t.Errorf("%s: look returned %+v, %v; recover %+v, %v", name, seen, lookErr, made, err)
		}
	}
}

// TestRecoverWithoutData checks the error for a node that never had a cluster.
func TestRecoverWithoutData(t *testing.T) { inVirtualTime(t, testRecoverWithoutData) }

func testRecoverWithoutData(t *testing.T) {
	cfg := testConfig(t, "n2", t.TempDir())
	cfg.Join = cfg.RaftListen // nobody else answers there
	if err := start(t, cfg).Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := lookAt(t, cfg.Dir); err == nil || !strings.Contains(err.Error(), "has no data") {
		t.Errorf("got %v", err)
	}
}

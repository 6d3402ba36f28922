package replica

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/storage"
	"github.com/redfence/redfence/tests/seed"
)

// copyDir returns a copy of a data directory, without the zeros at the end of a segment.
func copyDir(t *testing.T, from string) string {
	t.Helper()
	to := t.TempDir()
	err := filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		rel, _ := filepath.Rel(from, path)
		if err != nil || entry.IsDir() {
			return errors.Join(err, os.MkdirAll(filepath.Join(to, rel), 0o700))
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if strings.HasSuffix(path, ".wal") {
			const frameAlignment = 8 // the checksum of the last frame may end with a zero
			data = data[:min(len(data), (written(data)+frameAlignment-1)/frameAlignment*frameAlignment)]
		}
		return os.WriteFile(filepath.Join(to, rel), data, 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
	return to
}

// written returns the number of bytes before the last zeros.
func written(data []byte) int {
	end := len(data)
	for end > 0 && data[end-1] == 0 {
		end--
	}
	return end
}

// fillKeys creates the data of a node with a snapshot and 30 keys behind it. It returns a copy of the running node's
// directory, as after a kill, and the directory of the closed node.
func fillKeys(t *testing.T, kind string) (killed, closed string, cfg Config) {
	t.Helper()
	cfg = testConfig(t, "n1", t.TempDir())
	cfg.LogStore = kind
	n := start(t, cfg)
	ready(t, n)
	do(t, n, "set", "k0", "v0")
	if err := n.Snapshot(); err != nil {
		t.Fatal(err)
	}
	for i := range 30 {
		do(t, n, "set", fmt.Sprint("k", i), fmt.Sprint("v", i))
	}
	killed = copyDir(t, cfg.Dir)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	return killed, cfg.Dir, cfg
}

// startDamaged starts a node on damaged data. The node must have every key, or refuse to start with an error that names the
// directory in one line, and Recover must agree unless a new cluster doesn't need the file. startDamaged returns that error.
func startDamaged(t *testing.T, cfg Config, damage string) (refusal error) {
	t.Helper()
	cfg.Fatal = func(err error) { t.Errorf("%s: fatal: %v", damage, err) }
	_, lookErr := Recover(Config{Dir: cfg.Dir}, 0, true)
	n, err := Start(t.Context(), cfg)
	unneeded := err != nil && regexp.MustCompile(`(stable|members)\.json is (missing|damaged)`).MatchString(err.Error())
	if (err == nil || unneeded) != (lookErr == nil) {
		t.Errorf("%s: Start returned %v, but Recover %v", damage, err, lookErr)
	}
	if err != nil {
		if text := err.Error(); !strings.Contains(text, cfg.Dir) || strings.Contains(text, "\n") {
			t.Errorf("%s: the error doesn't name the directory in one line: %v", damage, err)
		}
		return err
	}
	defer n.Close()
	ready(t, n)
	for i := range 30 {
		got := do(t, n, "get", fmt.Sprint("k", i))
		if got.Str != fmt.Sprint("v", i) {
			t.Fatalf("%s: k%d is %v", damage, i, got)
		}
	}
	return nil
}

// TestFlippedBits checks that a node whose data has a flipped bit has all acknowledged entries, or names the damaged file.
func TestFlippedBits(t *testing.T) { inVirtualTime(t, testFlippedBits) }

func testFlippedBits(t *testing.T) {
	flips := 25 // of each directory, at least; FLIPS sets another number
	if testing.Short() {
		flips = 5
	}
	if n, err := strconv.Atoi(os.Getenv("FLIPS")); err == nil {
		flips = n
	}
	rng := rand.New(rand.NewPCG(seed.New(t, 0), 0))
	for _, kind := range []string{LogStoreWAL, LogStoreBolt} {
		killed, closed, cfg := fillKeys(t, kind)
		// Bolt notices all flips but those in pages that it doesn't use, which are about half. The first flips may all be
		// there, so more follow until enough were noticed.
		done, refused := 0, 0
		for done < 2*flips || refused < flips/2 && done < 2*flips+100 {
			from := killed
			if done%2 == 1 {
				from = closed
			}
			if flipOneBit(t, rng, from, cfg) != nil {
				refused++
			}
			done++
		}
		t.Logf("%s: %d of %d refused", kind, refused, done)
		if refused < flips/2 {
			t.Errorf("%s: only %d of %d were noticed", kind, refused, done)
		}
	}
}

// flipOneBit starts a node on a copy of a directory in which one random bit is flipped, and returns
// the error with which it refuses to start, or nil if it serves every key.
func flipOneBit(t *testing.T, rng *rand.Rand, from string, cfg Config) error {
	t.Helper()
	cfg.Dir = copyDir(t, from)
	file := pickFile(t, rng, cfg.Dir)
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	at, bit := rng.IntN(max(1, written(data))), byte(1)<<rng.IntN(8)
	data[at] ^= bit
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return startDamaged(t, cfg, fmt.Sprintf("%s: bit %#x of byte %d", file, bit, at))
}

// pickFile returns a random file of a data directory that is not empty.
func pickFile(t *testing.T, rng *rand.Rand, dir string) string {
	t.Helper()
	var files []string
	filepath.WalkDir(dir, func(path string, entry fs.DirEntry, _ error) error {
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
			files = append(files, path)
		}
		return nil
	})
	return files[rng.IntN(len(files))]
}

// TestLostLogStopsTheNode checks that a node doesn't start without its log or a part of it, also if it has a snapshot.
func TestLostLogStopsTheNode(t *testing.T) { inVirtualTime(t, testLostLogStopsTheNode) }

func testLostLogStopsTheNode(t *testing.T) {
	each := func(pattern string, f func(path string) error) func(dir string) error {
		return func(dir string) (err error) {
			names, _ := filepath.Glob(filepath.Join(dir, pattern))
			if len(names) == 0 {
				return errors.New("no " + pattern)
			}
			for _, name := range names {
				err = errors.Join(err, f(name))
			}
			return err
		}
	}
	empty := func(path string) error { return os.Truncate(path, 0) }
	half := func(path string) error {
		info, err := os.Stat(path)
		return errors.Join(err, os.Truncate(path, info.Size()/2))
	}
	cases := map[string]map[string]func(dir string) error{
		LogStoreWAL: {
			"segments gone": each("log/*.wal", os.Remove), "segments emptied": each("log/*.wal", empty),
			"segments cut": each("log/*.wal", half), "log gone": each("log", os.RemoveAll),
			"list gone": each("log/segments.json", os.Remove), "list emptied": each("log/segments.json", empty),
			"end gone": each("log.end", os.Remove), "end emptied": each("log.end", empty),
			"log and end gone": each("log*", os.RemoveAll), "votes gone": each("stable.json", os.Remove),
		},
		LogStoreBolt: {
			"log gone": each("log.db", os.Remove), "log emptied": each("log.db", empty), "log cut": each("log.db", half),
			"one page left":  each("log.db", func(path string) error { return os.Truncate(path, 4096) }),
			"two pages left": each("log.db", func(path string) error { return os.Truncate(path, 8192) }),
			"all but a bit":  each("log.db", func(path string) error { return os.Truncate(path, 100) }),
		},
	}
	for kind, harms := range cases {
		killed, closed, cfg := fillKeys(t, kind)
		for name, harm := range harms {
			for how, from := range map[string]string{"killed": killed, "closed": closed} {
				cfg.Dir = copyDir(t, from)
				if err := harm(cfg.Dir); err != nil {
					t.Fatal(err)
				}
				for range 2 { // the second start must fail, too
					if startDamaged(t, cfg, name) == nil {
						t.Errorf("%s, %s, %s: the node starts", kind, how, name)
					}
				}
			}
		}
	}
}

// TestLostSegmentStopsTheNode checks that a node doesn't start without a segment, also if the newest one is missing and no
// other file needs it.
func TestLostSegmentStopsTheNode(t *testing.T) { inVirtualTime(t, testLostSegmentStopsTheNode) }

func testLostSegmentStopsTheNode(t *testing.T) {
	cfg := testConfig(t, "n1", t.TempDir())
	n := start(t, cfg)
	ready(t, n)
	value := strings.Repeat("v", 1<<20)
	for i := range 20 {
		do(t, n, "set", fmt.Sprint("k", i), value)
	}
	names, _ := filepath.Glob(filepath.Join(cfg.Dir, storage.LogName(LogStoreWAL), "*.wal"))
	if len(names) != 2 {
		t.Fatalf("segments %v", names)
	}
	killed := copyDir(t, cfg.Dir)
	for _, name := range names {
		cfg.Dir = copyDir(t, killed)
		gone := filepath.Join(cfg.Dir, storage.LogName(LogStoreWAL), filepath.Base(name))
		if err := os.Remove(gone); err != nil {
			t.Fatal(err)
		}
		if _, err := Start(t.Context(), cfg); err == nil || !strings.Contains(err.Error(), gone+" is missing") {
			t.Errorf("got %v", err)
		}
	}
}

// TestTornWriteIsDropped checks that the rest of a torn write behind the last complete batch is no damage.
func TestTornWriteIsDropped(t *testing.T) { inVirtualTime(t, testTornWriteIsDropped) }

func testTornWriteIsDropped(t *testing.T) {
	killed, _, cfg := fillKeys(t, LogStoreWAL)
	names, _ := filepath.Glob(filepath.Join(killed, storage.LogName(LogStoreWAL), "*.wal"))
	whole, err := os.ReadFile(names[0])
	if err != nil {
		t.Fatal(err)
	}
	whole = append(whole, make([]byte, 7-(len(whole)+7)%8)...) // frames are multiples of eight
	batch := whole[len(whole)-200:]
	for name, torn := range map[string][]byte{
		"a piece":             {1, 0, 0, 0, 200, 0, 0, 0, 'x'},
		"a batch, wrong sum":  append([]byte{1, 0, 0, 0, 8, 0, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8}, 3, 0, 0, 0, 9, 9, 9, 9),
		"a table, not whole":  {2, 0, 0, 0, 8, 0, 0, 0, 1, 2, 3},
		"anything":            batch,
		"nothing of its head": append(make([]byte, 64), 7, 7, 7),
	} {
		cfg.Dir = copyDir(t, killed)
		file := filepath.Join(cfg.Dir, storage.LogName(LogStoreWAL), filepath.Base(names[0]))
		if err := os.WriteFile(file, append(whole[:len(whole):len(whole)], torn...), 0o600); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if err := startDamaged(t, cfg, name); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

// TestErrorOfANewSegment checks that a node that can't create a segment ends with an error that says so.
//
// Library assumption (promise 4): raft-wal refuses appends after a failed rotation. runRotate only logs the error (wal.go), and Append
// returns ErrSealed (segment/writer.go).
func TestErrorOfANewSegment(t *testing.T) { inVirtualTime(t, testErrorOfANewSegment) }

func testErrorOfANewSegment(t *testing.T) {
	fatal := make(chan error, 1)
	cfg := testConfig(t, "n1", t.TempDir())
	cfg.Fatal = func(err error) { fatal <- err }
	cfg.AnswerWait, cfg.NoLeaderWait = 200*time.Millisecond, 200*time.Millisecond
	n := start(t, cfg)
	ready(t, n)
	// Every name that the next segment may get is taken.
	for i := range uint64(200) {
		name := filepath.Join(cfg.Dir, storage.LogName(LogStoreWAL), fmt.Sprintf("%020d-%016x.wal", i, 1))
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	set := command("set", "k", strings.Repeat("v", 1<<20))
	eventually(t, time.Minute, "the node ends for want of a log", func() bool {
		_, _ = n.Do(t.Context(), client("x"), []fsm.Command{set}) // a slow disk may answer too late and write all the same
		return len(fatal) > 0
	})
	if err := <-fatal; !strings.Contains(err.Error(), "create the segment") || !strings.Contains(err.Error(), "file exists") {
		t.Fatalf("got %v", err)
	}
}

// TestDamagedEntryEndsTheNode checks that a node ends when it reads an entry in which a bit has flipped since its start.
func TestDamagedEntryEndsTheNode(t *testing.T) { inVirtualTime(t, testDamagedEntryEndsTheNode) }

func testDamagedEntryEndsTheNode(t *testing.T) {
	for _, kind := range []string{LogStoreWAL, LogStoreBolt} {
		fatal := make(chan error, 1)
		cfg := testConfig(t, "n1", t.TempDir())
		cfg.LogStore = kind
		cfg.Fatal = func(err error) { fatal <- err }
		n := start(t, cfg)
		ready(t, n)
		// This is the last entry that the node writes by itself. For a later one bolt would write undamaged pages again.
		eventually(t, 5*time.Second, "the node is recorded", func() (recorded bool) {
			n.state.View(func(s *fsm.State) { recorded = len(s.Members()) == 1 })
			return recorded
		})
		do(t, n, "set", "k", strings.Repeat("needle", 20))
		for range storage.CachedEntriesMax { // newer entries are not read from the file
			do(t, n, "set", "other", "v")
		}
		file := filepath.Join(cfg.Dir, storage.LogName(LogStoreBolt))
		if kind == LogStoreWAL {
			names, _ := filepath.Glob(filepath.Join(cfg.Dir, storage.LogName(LogStoreWAL), "*.wal"))
			file = names[0]
		}
		flip(t, file, "needle")
		var asking sync.WaitGroup
		last, _ := n.stores.Log.LastIndex()
		for i := uint64(1); i <= last; i++ {
			asking.Go(func() {
				var entry raft.Log
				if err := n.stores.Log.GetLog(i, &entry); err == nil && strings.Contains(string(entry.Data), "needle") {
					t.Errorf("GetLog returned the damaged entry %d", i)
				}
			})
		}
		asking.Wait()
		select {
		case err := <-fatal:
			if text := err.Error(); !strings.Contains(text, "of the log in "+file+" is corrupt") {
				t.Errorf("got %v", err)
			}
		default:
			t.Error("the node did not end")
		}
		n.Close()
	}
}

// flip flips one bit in each occurrence of a text in a file.
func flip(t *testing.T, file, text string) {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	at := strings.Index(string(data), text)
	if at < 0 {
		t.Fatal("not in the file")
	}
	for from := 0; at >= 0; at = strings.Index(string(data[from:]), text) {
		from += at
		if _, err := f.WriteAt([]byte{data[from] ^ 1}, int64(from)); err != nil {
			t.Fatal(err)
		}
		from += len(text)
	}
}

// TestDamagedEntryEndsTheLeader checks that a leader that reads a damaged entry for a follower ends, and can be closed.
func TestDamagedEntryEndsTheLeader(t *testing.T) { inVirtualTime(t, testDamagedEntryEndsTheLeader) }

func testDamagedEntryEndsTheLeader(t *testing.T) {
	fatal := make(chan error, 3)
	// With a short timeout another node would lead before the damaged entry is read.
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.Fatal, cfg.Heartbeat, cfg.NoLeaderWait = func(err error) { fatal <- err }, 2*time.Second, 20*time.Second
	})
	leader := c.leader()
	late := c.another(leader)
	c.stop(late)
	do(t, c.nodes[leader], "set", "first", "v")
	eventually(t, 10*time.Second, "the leader has read the first entries for the late node", func() bool {
		return c.nodes[leader].progress.IsAwaited(c.cfgs[late].NodeID)
	})
	do(t, c.nodes[leader], "set", "k", strings.Repeat("needle", 20))
	for range storage.CachedEntriesMax { // newer entries are not read from the file
		do(t, c.nodes[leader], "set", "other", "v")
	}
	names, _ := filepath.Glob(filepath.Join(c.cfgs[leader].Dir, storage.LogName(LogStoreWAL), "*.wal"))
	flip(t, names[0], "needle")
	c.start(late)
	select {
	case err := <-fatal:
		if !strings.Contains(err.Error(), names[0]+" is corrupt") {
			t.Errorf("got %v", err)
		}
	case <-time.After(10 * time.Second):
		t.Fatal("the node did not end")
	}
	c.stop(leader)
	eventually(t, 10*time.Second, "the others go on", func() bool { return c.nodes[late].Ready() == nil })
	wantReply(t, do(t, c.nodes[late], "get", "k"), reply.String(strings.Repeat("needle", 20)))
}

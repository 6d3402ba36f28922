package storage

import (
	"bytes"
	"errors"
	"flag"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/tests/seed"
)

var cutsFlag = flag.Int("cuts", 60, "number of power cuts in TestPowerCuts")

const sector = 512

// unsyncedWrite is a write that no fsync has followed.
type unsyncedWrite struct {
	at   int64
	data []byte
}

// diskFile is a file as the disk has it.
type diskFile struct {
	nameDurable bool // false from its creation or removal until the fsync of the directory
	removed     bool
	durable     []byte
	pending     []unsyncedWrite
}

// powerCutDisk records which parts of a log are durable. When the power fails, it writes an image of the disk to another
// directory, with a random choice of the unsynced sectors.
type powerCutDisk struct {
	rng        *rand.Rand
	dir, image string

	mu     sync.Mutex
	files  map[string]*diskFile // by path
	lists  [][]byte             // of segments: the durable one, and those that have replaced it since
	whole  map[string]bool      // contents of the lists that were fsynced
	calls  int                  // of afterFileOp
	cutAt  int                  // the power fails after this call
	failAt int                  // the first fsync after this call fails; 0 means none
	failed bool                 // the power has failed

	// Data of the acknowledged entries by index, now and when the power failed.
	acknowledged, acknowledgedAtCut map[uint64][]byte
}

// watch takes the present files as durable.
func (d *powerCutDisk) watch() {
	d.files, d.whole, d.acknowledged = map[string]*diskFile{}, map[string]bool{}, map[uint64][]byte{}
	d.lists = [][]byte{readFile(filepath.Join(d.dir, walDir, segmentListFile))}
	for _, path := range append(segmentsIn(d.dir), filepath.Join(d.dir, highWaterFile)) {
		d.files[path] = &diskFile{nameDurable: true, durable: readFile(path)}
	}
}

func segmentsIn(dir string) []string {
	names, _ := filepath.Glob(filepath.Join(dir, walDir, "*.wal"))
	return names
}

var errDiskFault = errors.New("input/output error")

// observe records an operation, as afterFileOp. It fails one fsync: the disk then lacks the writes before it, though the kernel
// returns them to readers.
func (d *powerCutDisk) observe(op fileOp, path string, at int64, data []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !strings.HasPrefix(path, filepath.Join(d.dir, walDir)) { // also of highWaterFile
		return nil
	}
	d.calls++
	f := d.files[path]
	var err error
	switch {
	case op == opCreate:
		d.files[path] = &diskFile{durable: readFile(path)}
	case op == opWrite:
		f.pending = append(f.pending, unsyncedWrite{at, bytes.Clone(data)})
	case op == opRemove:
		f.nameDurable, f.removed = false, true
	case op == opRename && d.whole[string(readFile(path))]:
		d.lists = append(d.lists, readFile(path))
	case op == opRename:
		d.lists = append(d.lists, nil)
	case d.failAt > 0 && d.calls > d.failAt:
		d.failAt, err = 0, errDiskFault
		if f != nil {
			f.pending = nil
		}
	case filepath.Ext(path) == tempSuffix:
		d.whole[string(readFile(path))] = true
	case filepath.Base(path) == walDir:
		d.lists = d.lists[len(d.lists)-1:]
		maps.DeleteFunc(d.files, func(_ string, f *diskFile) bool { return f.removed })
		for _, f := range d.files {
			f.nameDurable = true
		}
	default:
		for _, w := range f.pending {
			f.durable = patched(f.durable, w.at, w.data)
		}
		f.pending = nil
	}
	if d.calls >= d.cutAt && !d.failed {
		d.failed, d.acknowledgedAtCut = true, maps.Clone(d.acknowledged)
		d.writeImage(d.image, d.lists[d.rng.IntN(len(d.lists))], 0.5)
	}
	return err
}

// patched returns content with data at an offset. It extends the content if necessary, as a segment grows for large last entries.
func patched(content []byte, at int64, data []byte) []byte {
	if missing := at + int64(len(data)) - int64(len(content)); missing > 0 {
		content = append(content, make([]byte, missing)...)
	}
	copy(content[at:], data)
	return content
}

func readFile(path string) []byte {
	data, err := os.ReadFile(path)
	if err != nil {
		panic(err)
	}
	return data
}

// writeImage writes an image with a list of segments, all durable bytes, and a random share of the other sectors. survival is the
// probability that it has a file without a durable name.
func (d *powerCutDisk) writeImage(image string, list []byte, survival float64) {
	write := func(path string, data []byte) {
		to := filepath.Join(image, path[len(d.dir):])
		if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.WriteFile(to, data, 0o600)); err != nil {
			panic(err)
		}
	}
	write(filepath.Join(d.dir, walDir, segmentListFile), list)
	share := d.rng.Float64()
	for _, path := range slices.Sorted(maps.Keys(d.files)) {
		f := d.files[path]
		if !f.nameDurable && d.rng.Float64() >= survival {
			continue
		}
		content := bytes.Clone(f.durable)
		for _, w := range f.pending {
			for from := int64(0); from < int64(len(w.data)); {
				end := min(from+sector-(w.at+from)%sector, int64(len(w.data)))
				if d.rng.Float64() < share {
					content = patched(content, w.at+from, w.data[from:end])
				}
				from = end
			}
		}
		write(path, content)
	}
}

func (d *powerCutDisk) hasFailed() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failed
}

// openSmallSegments opens the stores in dir with segments of 1 MiB.
func openSmallSegments(t *testing.T, dir string) *Stores {
	t.Helper()
	return openStores(t, &Directory{dir: dir, segmentSize: 1 << 20}, WAL)
}

// TestPowerCuts checks that after a power cut the log has all acknowledged entries and takes new ones (promise 4). The power fails
// after a random operation, and a random share of the unsynced sectors and names is lost.
//
// Library assumption (promise 4): a batch of raft-wal is durable when StoreLogs returns, because Append calls appendCommit, which calls
// sync (segment/writer.go). Its rotation is crash safe, because rotateSegmentLocked and createNextSegment commit the list of segments
// before they create the file (wal.go).
func TestPowerCuts(t *testing.T) {
	restoreAfterFileOp(t)
	first, cuts := seed.New(t, 0), *cutsFlag
	if testing.Short() {
		cuts = min(cuts, 15)
	}
	for i := range cuts {
		cutPower(t, first+uint64(i))
		if t.Failed() {
			t.Fatalf("seed %d, after %d cuts", first+uint64(i), i)
		}
	}
}

// cutPower runs a random workload until the power fails, and checks the image of the disk.
func cutPower(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 1))
	root := t.TempDir()
	d := &powerCutDisk{
		rng: rng, dir: filepath.Join(root, "disk"), image: filepath.Join(root, "image"), cutAt: 10 + rng.IntN(250),
	}
	if err := errors.Join(os.Mkdir(d.dir, 0o700), os.Mkdir(d.image, 0o700)); err != nil {
		t.Fatal(err)
	}
	if rng.IntN(2) == 0 {
		d.failAt = 1 + rng.IntN(d.cutAt)
	}
	work := logWorkload{t: t, disk: d, rng: rand.New(rand.NewPCG(seed, 2)), stores: openSmallSegments(t, d.dir), term: 1}
	d.watch()
	afterFileOp = d.observe
	for !d.hasFailed() {
		work.step()
	}
	_ = work.stores.Close()
	afterFileOp = func(fileOp, string, int64, []byte) error { return nil }
	checkStarts(t, d)
	if err := os.RemoveAll(root); err != nil {
		t.Fatal(err)
	}
}

// checkStarts opens the image read-only, and then twice as a node does.
func checkStarts(t *testing.T, d *powerCutDisk) {
	seen := openStores(t, &Directory{dir: d.image, readOnly: true}, WAL)
	seenFirst, seenLast := checkEntries(t, d, seen)
	if err := seen.Close(); err != nil {
		t.Fatal(err)
	}
	if first, last := checkImage(t, d); first != seenFirst || last != seenLast {
		t.Errorf("the log has the entries %d to %d, but %d to %d if it is opened read-only", first, last, seenFirst, seenLast)
	}
	checkImage(t, d) // the second start finds what the first one wrote
}

// logWorkload appends and deletes random entries, as raft does.
type logWorkload struct {
	t      *testing.T
	rng    *rand.Rand
	disk   *powerCutDisk
	stores *Stores
	term   uint64
}

func (l *logWorkload) step() {
	first, _ := l.stores.Log.FirstIndex()
	last, _ := l.stores.Log.LastIndex()
	var err error
	switch x := l.rng.IntN(12); {
	case x == 0 && last > first+3: // a new leader replaces the last entries
		l.term++
		err = l.truncate(last-uint64(l.rng.IntN(3)), last)
	case x == 1 && last > first+20: // a snapshot replaces the first entries
		err = l.truncate(first, first+l.rng.Uint64N(last-first-10))
	default:
		err = l.append(last)
	}
	if err != nil {
		l.restart()
	}
}

func (l *logWorkload) truncate(from, to uint64) error {
	l.disk.mu.Lock()
	for i := from; i <= to; i++ {
		delete(l.disk.acknowledged, i)
	}
	l.disk.mu.Unlock()
	return l.stores.Log.DeleteRange(from, to)
}

func (l *logWorkload) append(last uint64) error {
	var logs []*raft.Log
	for i := range 1 + l.rng.Uint64N(4) {
		size := []int{1, 40, 300, 5_000, 70_000, 200_000}[l.rng.IntN(6)]
		logs = append(logs, &raft.Log{Index: last + 1 + i, Term: l.term, Data: bytes.Repeat([]byte{byte(1 + l.rng.IntN(255))}, size)})
	}
	err := l.stores.Log.StoreLogs(logs)
	if err == nil {
		l.acknowledge(logs...)
	}
	return err
}

func (l *logWorkload) acknowledge(logs ...*raft.Log) {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	for _, entry := range logs {
		l.disk.acknowledged[entry.Index] = entry.Data
	}
}

// restart opens the log again after an error of the disk. It acknowledges all entries in the log, as a follower would.
func (l *logWorkload) restart() {
	_ = l.stores.Close()
	l.stores = openSmallSegments(l.t, l.disk.dir)
	first, _ := l.stores.Log.FirstIndex()
	last, _ := l.stores.Log.LastIndex()
	for i := first; i <= last && i > 0; i++ {
		var entry raft.Log
		if err := l.stores.Log.GetLog(i, &entry); err != nil {
			l.t.Fatal(err)
		}
		l.acknowledge(&entry)
	}
}

// checkEntries checks that a log has the acknowledged entries, and returns its range.
func checkEntries(t *testing.T, d *powerCutDisk, s *Stores) (first, last uint64) {
	t.Helper()
	first, _ = s.Log.FirstIndex()
	last, _ = s.Log.LastIndex()
	for _, i := range slices.Sorted(maps.Keys(d.acknowledgedAtCut)) {
		var entry raft.Log
		if err := s.Log.GetLog(i, &entry); err != nil || !bytes.Equal(entry.Data, d.acknowledgedAtCut[i]) {
			t.Fatalf("the acknowledged entry %d is lost (%v) in a log from %d to %d", i, err, first, last)
		}
	}
	if err := s.Log.verify(first, last, max(first, 1)-1); err != nil {
		t.Fatal(err)
	}
	return first, last
}

// checkImage opens the image, checks that it has the acknowledged entries, and appends another one. It returns the range that it found.
func checkImage(t *testing.T, d *powerCutDisk) (first, last uint64) {
	t.Helper()
	s := openSmallSegments(t, d.image)
	defer s.Close()
	first, last = checkEntries(t, d, s)
	entry := &raft.Log{Index: last + 1, Term: 99, Data: []byte("after the cut")}
	if err := s.Log.StoreLog(entry); err != nil {
		t.Fatal(err)
	}
	d.acknowledgedAtCut[entry.Index] = entry.Data
	return first, last
}

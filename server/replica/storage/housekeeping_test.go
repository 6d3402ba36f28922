package storage

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/tests/seed"
)

// A tiny segment is full with its second entry.
const tinySegmentBytes, tinyEntryBytes = 2048, 1200

func tinyEntry(index, term uint64) *raft.Log {
	return &raft.Log{Index: index, Term: term, Data: bytes.Repeat([]byte{byte(index), byte(term)}, tinyEntryBytes/2)}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// appendTiny appends count entries, one at a time. It fails the test if an append blocks.
func appendTiny(t *testing.T, log *Log, count int) {
	t.Helper()
	for range count {
		last, _ := log.LastIndex()
		done := make(chan error, 1)
		go func() { done <- log.StoreLog(tinyEntry(last+1, 1)) }()
		select {
		case err := <-done:
			noError(t, err)
		case <-time.After(20 * time.Second):
			t.Fatalf("the append of entry %d is blocked", last+1)
		}
	}
}

// TestRotationAddsOneSync checks that no append waits for more than two fsyncs, nor for that of the high-water mark. An error of the
// latter must still fail an append.
//
// Library assumption (promise 7): raft-wal's DeleteRange calls awaitRotationLocked, also for a range before the log (wal.go).
func TestRotationAddsOneSync(t *testing.T) {
	restoreAfterFileOp(t)
	s := openStores(t, &Directory{dir: t.TempDir(), segmentSize: tinySegmentBytes}, WAL)
	defer s.Close()
	var syncs atomic.Int64
	markFails := make(chan struct{})
	afterFileOp = func(op fileOp, path string, _ int64, _ []byte) error {
		if op == opSync && path == s.Log.mark.path {
			<-markFails
			return errDiskFault
		} else if op == opSync {
			syncs.Add(1)
		}
		return nil
	}
	func() {
		defer close(markFails)
		for i := range 10 {
			appendTiny(t, s.Log, 1)
			if got := syncs.Swap(0); got != 2 {
				t.Errorf("append %d took %d fsyncs, want 2", i+1, got)
			}
		}
	}()
	s.Log.mark.background.Wait()
	if err := s.Log.StoreLog(tinyEntry(11, 1)); !errors.Is(err, errDiskFault) {
		t.Errorf("after a failed fsync of the mark, an append returned %v", err)
	}
}

// TestFirstMarkOfBoltIsDurable checks that bolt's first append waits for the high-water mark. A start removes a log.db without one.
func TestFirstMarkOfBoltIsDurable(t *testing.T) {
	restoreAfterFileOp(t)
	s := openStores(t, newDirectory(t), Bolt)
	defer s.Close()
	afterFileOp = func(op fileOp, _ string, _ int64, _ []byte) error { return map[fileOp]error{opSync: errDiskFault}[op] }
	if err := s.Log.StoreLog(tinyEntry(1, 1)); !errors.Is(err, errDiskFault) {
		t.Errorf("the append returned %v, want the error of the fsync", err)
	}
}

// TestAppendsPassHousekeeping checks that an append completes during each fsync and each removal of a snapshot and a compaction, and that
// the number of those fsyncs doesn't grow with the segments.
func TestAppendsPassHousekeeping(t *testing.T) {
	restoreAfterFileOp(t)
	d := &Directory{dir: t.TempDir(), segmentSize: tinySegmentBytes}
	s := openStores(t, d, WAL)
	appendTiny(t, s.Log, 24)
	noError(t, s.Close())
	d.segmentSize = 0 // the appends below cause no housekeeping of their own
	s = openStores(t, d, WAL)
	defer s.Close()
	appendTiny(t, s.Log, 3)
	s.Log.mark.background.Wait()
	tail, ops := s.Log.files.fileOf(27), map[fileOp]int{}
	afterFileOp = func(op fileOp, path string, _ int64, _ []byte) error {
		if op == opRemove || op == opSync && path != tail {
			ops[op]++
			appendTiny(t, s.Log, 1)
		}
		return nil
	}
	defer func() { afterFileOp = func(fileOp, string, int64, []byte) error { return nil } }()
	noError(t, writeSnapshot(s.Snapshots.(*fileSnapshotStore), 26, "state"))
	noError(t, s.Log.DeleteRange(1, 26))
	if left := segmentsIn(d.dir); ops[opSync] != 5 || ops[opRemove] != 13 || len(left) != 1 {
		t.Errorf("operations %v left %v; want 5 fsyncs, 13 removals and one segment", ops, left)
	}
}

// TestPowerCutsInHousekeeping cuts the power after every operation of each kind of rotation and deletion (promise 4). It combines each
// list that may survive with all and with none of the files that lack a durable name.
//
// Library assumption (promise 4): in raft-wal only truncateHeadLocked commits a list without a new segment, ids rise, and Open removes the
// segments that the list lacks (wal.go).
func TestPowerCutsInHousekeeping(t *testing.T) {
	restoreAfterFileOp(t)
	root := t.TempDir()
	d := &powerCutDisk{rng: rand.New(rand.NewPCG(seed.New(t, 0), 1)), dir: t.TempDir(), cutAt: math.MaxInt}
	work := &logWorkload{t: t, disk: d, term: 1, stores: openStores(t, &Directory{dir: d.dir, segmentSize: tinySegmentBytes}, WAL)}
	d.watch()
	var cuts []*powerCutDisk
	afterFileOp = func(op fileOp, path string, at int64, data []byte) error {
		err := d.observe(op, path, at, data)
		d.mu.Lock()
		defer d.mu.Unlock()
		survivals := []float64{1}
		for _, f := range d.files {
			if !f.nameDurable {
				survivals = []float64{0, 1}
			}
		}
		for _, list := range d.lists {
			for _, survival := range survivals {
				image := filepath.Join(root, fmt.Sprint(len(cuts), "-", op, "-", filepath.Base(path)))
				d.writeImage(image, list, survival)
				cuts = append(cuts, &powerCutDisk{image: image, acknowledgedAtCut: maps.Clone(d.acknowledged)})
			}
		}
		return err
	}
	work.keepHouse()
	noError(t, work.stores.Close())
	afterFileOp = func(fileOp, string, int64, []byte) error { return nil }
	for _, cut := range cuts {
		t.Log(cut.image)
		checkImage(t, cut)
		list := readFile(filepath.Join(cut.image, walDir, segmentListFile))
		if files := segmentsIn(cut.image); len(files) != bytes.Count(list, []byte("BaseIndex")) {
			t.Fatalf("a start leaves the files %v for the list %s", files, list)
		}
	}
}

// keepHouse goes through each kind of rotation and deletion.
func (l *logWorkload) keepHouse() {
	add := func(indexes ...uint64) {
		for _, i := range indexes {
			noError(l.t, l.stores.Log.StoreLog(tinyEntry(i, l.term)))
			l.acknowledge(tinyEntry(i, l.term))
			l.stores.Log.mark.background.Wait()
		}
	}
	add(1, 2, 3, 4, 5)
	noError(l.t, l.truncate(1, 2))
	observe := afterFileOp
	afterFileOp = func(op fileOp, path string, at int64, data []byte) error {
		if filepath.Base(path) == compactedListFile {
			add(6, 7) // a rotation overtakes the compaction
		}
		return observe(op, path, at, data)
	}
	noError(l.t, l.truncate(3, 4))
	add(8)
	noError(l.t, l.truncate(8, 8)) // the end, before a rotation is durable
	l.term++
	noError(l.t, l.stores.Log.StoreLogs([]*raft.Log{{Index: 8, Term: l.term}, {Index: 9, Term: l.term}}))
	noError(l.t, l.truncate(9, 9)) // the end, within the newest segment
	add(9)
	noError(l.t, l.truncate(5, 9)) // all, for a leader's snapshot
	add(20)
}

package storage

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
)

func openStores(t *testing.T, d *Directory, kind string) *Stores {
	t.Helper()
	s, err := d.Open(kind, slog.New(slog.DiscardHandler), hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestLogStoresDeleteRanges checks that DeleteRange deletes each entry of a range. bolt deletes at a cursor while it moves the
// cursor: a skipped key would leave an old entry behind.
//
// Library assumption (promise 4): raft-boltdb's DeleteRange (bolt_store.go) skips no key when it calls Delete and next of bbolt's cursor
// (cursor.go).
func TestLogStoresDeleteRanges(t *testing.T) {
	for _, kind := range []string{WAL, Bolt} {
		t.Run(kind, func(t *testing.T) {
			d := newDirectory(t)
			s := openStores(t, d, kind)
			const size = 3000
			data, batch := []byte(strings.Repeat("x", 100)), []*raft.Log(nil)
			for i := uint64(1); i <= size; i++ {
				batch = append(batch, &raft.Log{Index: i, Term: 1, Data: data})
				if len(batch) < 100 {
					continue
				}
				if err := s.Log.StoreLogs(batch); err != nil {
					t.Fatal(err)
				}
				batch = nil
			}
			check := func(first, last uint64) {
				t.Helper()
				f, _ := s.Log.FirstIndex()
				l, _ := s.Log.LastIndex()
				if f != first || l != last {
					t.Fatalf("log from %d to %d, want %d to %d", f, l, first, last)
				}
				for i := uint64(1); i <= size; i++ {
					var entry raft.Log
					err := s.Log.GetLog(i, &entry)
					if in := i >= first && i <= last; in && err != nil || i > last && err == nil {
						t.Fatalf("GetLog(%d) = %v in a log from %d to %d", i, err, first, last)
					}
					if kind == Bolt && i < first && err == nil {
						t.Fatalf("entry %d was not deleted", i)
					}
				}
			}
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			must(s.Log.DeleteRange(1, 1000))
			check(1001, size)
			must(s.Log.DeleteRange(2500, size))
			check(1001, 2499)
			must(s.Close())
			s = openStores(t, d, kind)
			check(1001, 2499)
			must(s.Log.DeleteRange(1001, 2499))
			check(0, 0)
			must(s.Log.StoreLog(&raft.Log{Index: 2900, Term: 2}))
			check(2900, 2900)
			must(s.Close())
		})
	}
}

// TestLogWithAFullSegmentGoesOn checks that a log takes new entries if its newest segment was full when the process ended.
// raft-wal alone can't append to such a segment.
//
// Library assumption (promise 4): raft-wal's rotation (rotateSegmentLocked in wal.go) is crash safe only if a full last segment is sealed
// in the list before the log is opened again.
func TestLogWithAFullSegmentGoesOn(t *testing.T) {
	d := newDirectory(t)
	for i := uint64(1); i <= 3; i++ {
		s := openStores(t, d, WAL)
		if err := errors.Join(s.Log.verify(1, i-1, 0), s.Log.StoreLog(&raft.Log{Index: i, Term: 1}), s.Close()); err != nil {
			t.Fatal(err)
		}
		sealTail(t, d)
		s = openStores(t, &Directory{dir: d.dir, readOnly: true}, WAL)
		if err := errors.Join(s.Log.verify(1, i, 0), s.Close()); err != nil {
			t.Fatalf("read-only: %v", err)
		}
	}
}

// sealTail seals the newest segment and leaves the list of segments unchanged.
func sealTail(t *testing.T, d *Directory) {
	t.Helper()
	b := &walBackend{dir: &Directory{dir: d.Path(walDir)}}
	state, err := b.Load("")
	if err != nil {
		t.Fatal(err)
	}
	w, err := segment.NewFiler(b.dir.dir, walfs.New()).RecoverTail(state.Segments[len(state.Segments)-1])
	if err != nil {
		t.Fatal(err)
	}
	_, err = w.ForceSeal()
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestGetLogReturnsTheLastSnapshotEntry checks that GetLog returns index and term of the entry before the log, if it is the last
// one of the snapshot. Without it a leader that missed a reply sends that snapshot for ever, and a majority may lack the node.
func TestGetLogReturnsTheLastSnapshotEntry(t *testing.T) {
	snapshots := raft.NewInmemSnapshotStore()
	sink, err := snapshots.Create(raft.SnapshotVersionMax, 298, 7, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	log := &Log{store: raft.NewInmemStore(), snapshots: snapshots}
	if err := log.StoreLogs([]*raft.Log{{Index: 299, Term: 7}}); err != nil {
		t.Fatal(err)
	}
	var entry raft.Log
	if err := log.GetLog(298, &entry); err != nil || entry.Term != 7 || entry.Index != 298 {
		t.Errorf("GetLog of the last entry in the snapshot returned %+v, %v", entry, err)
	}
	if entry.Type != raft.LogCommand || len(entry.Data) > 0 {
		t.Errorf("%+v is no placeholder, so it would conflict with a leader's entry", entry)
	}
	if err := log.GetLog(297, &entry); err != raft.ErrLogNotFound {
		t.Errorf("GetLog of an earlier entry in the snapshot returned %v, want %v", err, raft.ErrLogNotFound)
	}
}

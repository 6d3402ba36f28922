package storage

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// onEachStore runs a test on both log stores, and on the Memory that stands for them in simulations.
func onEachStore(t *testing.T, test func(t *testing.T, s *Stores)) {
	for name, kind := range map[string]string{WAL: WAL, Bolt: Bolt, "memory": WAL} {
		t.Run(name, func(t *testing.T) {
			var d Disk = NewMemory()
			if name == kind {
				d = newDirectory(t)
			}
			s, err := d.Open(kind, slog.New(slog.DiscardHandler), hclog.NewNullLogger())
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			test(t, s)
		})
	}
}

// TestDeleteRangeOutsideTheLog checks the ranges that raft computes from a log that an installed snapshot has replaced meanwhile.
func TestDeleteRangeOutsideTheLog(t *testing.T) {
	onEachStore(t, func(t *testing.T, s *Stores) {
		deleteKeeps := func(from, to, want uint64) {
			t.Helper()
			err := s.Log.DeleteRange(from, to)
			first, _ := s.Log.FirstIndex()
			last, _ := s.Log.LastIndex()
			if err != nil || first != want || last != want {
				t.Fatalf("DeleteRange(%d, %d) = %v, and leaves %d to %d; want %d to %[6]d", from, to, err, first, last, want)
			}
		}
		deleteKeeps(0, 8, 0)
		deleteKeeps(50, 60, 0)
		if err := s.Log.StoreLog(&raft.Log{Index: 50, Term: 1}); err != nil {
			t.Fatal(err)
		}
		deleteKeeps(1, 8, 50)
		deleteKeeps(55, 60, 50)
		deleteKeeps(0, 60, 0)
	})
}

// TestLateSnapshotIsNotTheNewest checks a node's own snapshot that is complete only after a leader's newer one.
func TestLateSnapshotIsNotTheNewest(t *testing.T) {
	onEachStore(t, func(t *testing.T, s *Stores) {
		own, err1 := s.Snapshots.Create(1, 8, 1, raft.Configuration{}, 1, nil)
		installed, err2 := s.Snapshots.Create(1, 50, 1, raft.Configuration{}, 1, nil)
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(installed.Close(), own.Close()); err != nil {
			t.Fatal(err)
		}
		if newest, err := s.Log.newestSnapshot(); err != nil || newest.Index != 50 {
			t.Errorf("the newest snapshot ends at %d (%v), want 50", newest.Index, err)
		}
	})
}

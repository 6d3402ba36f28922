package storage

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// TestHungWriteEndsTheNode checks that the node ends once a write takes longer than WriteTimeMax, and not before.
func TestHungWriteEndsTheNode(t *testing.T) {
	var elapsed atomic.Int64
	var fatal error
	w := NewWatchdog(WatchdogConfig{
		Clock: func() time.Duration { return time.Duration(elapsed.Load()) }, Fatal: func(err error) { fatal = err },
	})
	begun, end := make(chan bool), make(chan bool)
	go w.run("append to the log /x", func() error {
		begun <- true
		<-end
		return nil
	})
	<-begun
	elapsed.Store(int64(time.Second))
	if _, runs := w.OldestWrite(); runs != time.Second {
		t.Fatalf("after 1s the write runs for %v", runs)
	}
	w.Check()
	if fatal != nil {
		t.Fatalf("the node ended after 1s: %v", fatal)
	}
	elapsed.Store(int64(WriteTimeMax + 1))
	w.Check()
	if fatal == nil || !strings.Contains(fatal.Error(), "/x") {
		t.Fatalf("after WriteTimeMax the node ended with %v, want an error that names /x", fatal)
	}
	end <- true
}

// TestFailedSnapshotListEndsTheNode checks that a node ends if it can't list its snapshots, as without its disk. As the leader it
// would send none to a member that needs one, and seem healthy.
func TestFailedSnapshotListEndsTheNode(t *testing.T) {
	dir := filepath.Join(t.TempDir(), SnapshotDir)
	s, err := openSnapshots(dir, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	var fatal error
	w := NewWatchdog(WatchdogConfig{Clock: func() time.Duration { return 0 }, Fatal: func(err error) { fatal = err }})
	watched := &watchedSnapshotStore{SnapshotStore: s, watchdog: w, path: dir}
	if _, err := watched.List(); err != nil || fatal != nil {
		t.Fatal(err, fatal)
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := watched.List(); err == nil || fatal == nil || !strings.Contains(fatal.Error(), dir) {
		t.Errorf("List returned %v, and the node ended with %v; want an error that names %s", err, fatal, dir)
	}
}

type failingStable struct{ raft.StableStore }

func (failingStable) SetUint64([]byte, uint64) error { return os.ErrPermission }

// TestCallersStableStoreIsWatched checks that a failed write ends the node also if the caller has brought its own stable store.
func TestCallersStableStoreIsWatched(t *testing.T) {
	var fatal error
	w := NewWatchdog(WatchdogConfig{Clock: func() time.Duration { return 0 }, Fatal: func(err error) { fatal = err }})
	s := &Stores{Stable: failingStable{}, Log: new(Log)}
	if err := s.WithWatchdog(w, NewMemory()).InitTerm(); err == nil || fatal == nil {
		t.Errorf("the write returned %v, and the node ended with %v", err, fatal)
	}
}

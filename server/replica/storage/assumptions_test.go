//go:build linux

package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/redfence/redfence/fsm"
)

// These tests check the assumptions of package storage about raft, raft-wal and bolt. Every test in the repository that pins the behavior
// of a library has a paragraph that begins with "Library assumption". It names the library's files and functions in the version of
// go.mod.

// TestBoltSyncsEachCommit checks that bolt calls fdatasync before an append returns (promise 4). The test replaces bolt's file by
// /dev/null, which accepts every write and refuses fdatasync: the append must fail.
//
// Library assumption (promise 4): bbolt calls fdatasync in write and writeMeta (tx.go).
func TestBoltSyncsEachCommit(t *testing.T) {
	path := filepath.Join(t.TempDir(), boltLogFile)
	store, err := openBolt(path, false)
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	for i := uint64(1); i <= 20; i++ { // creates free pages, so that the next append doesn't extend the file
		if err := errors.Join(store.StoreLog(&raft.Log{Index: i, Data: make([]byte, 3000)}), store.DeleteRange(1, i-1)); err != nil {
			t.Fatal(err)
		}
	}
	null, err := os.OpenFile(os.DevNull, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	file, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	links, _ := filepath.Glob("/proc/self/fd/*")
	for _, link := range links {
		var fd int
		if to, err := os.Stat(link); err != nil || !os.SameFile(to, file) {
			continue
		}
		fmt.Sscan(filepath.Base(link), &fd)
		if err := unix.Dup3(int(null.Fd()), fd, unix.O_CLOEXEC); err != nil {
			t.Fatal(err)
		}
	}
	if err := store.StoreLog(&raft.Log{Index: 21}); !errors.Is(err, unix.EINVAL) {
		t.Errorf("an append without fdatasync returned %v, want %v", err, unix.EINVAL)
	}
}

// TestLargestEntryIsReadAgain checks that the largest entry of the state machine can be read. raft-wal writes entries of any size,
// but reads none above its MaxEntrySize.
//
// Library assumption (promise 8): raft-wal reads entries of up to 64 MiB, in readFrame (segment/reader.go).
func TestLargestEntryIsReadAgain(t *testing.T) {
	d := newDirectory(t)
	s := openStores(t, d, WAL)
	defer s.Close()
	// The largest command, with a length before each argument, and a batch of other commands.
	data := bytes.Repeat([]byte{'x'}, fsm.CommandMax+5*fsm.ArgsMax+fsm.BatchBytes)
	if err := s.Log.StoreLog(&raft.Log{Index: 1, Data: data}); err != nil {
		t.Fatal(err)
	}
	var entry raft.Log
	if err := s.Log.GetLog(1, &entry); err != nil || !bytes.Equal(entry.Data, data) {
		t.Errorf("an entry of %d bytes was read with %d bytes (%v)", len(data), len(entry.Data), err)
	}
}

// TestLogIsShortenedWhileItGrows checks that the beginning of the log can be deleted during appends: the log loses no other entry,
// and its high-water mark stays right. Raft calls DeleteRange from its snapshot goroutine while its main goroutine appends.
//
// Library assumption (promise 4): hashicorp/raft deletes the head of the log from another goroutine, where takeSnapshot calls compactLogs
// (snapshot.go).
func TestLogIsShortenedWhileItGrows(t *testing.T) {
	for _, kind := range []string{WAL, Bolt} {
		t.Run(kind, func(t *testing.T) {
			d := newDirectory(t)
			d.segmentSize = 64 << 10
			s := openStores(t, d, kind)
			const size, kept = 200, 10
			appended := make(chan uint64, size)
			var truncation sync.WaitGroup
			truncation.Go(func() {
				for last := range appended {
					first, err := s.Log.FirstIndex()
					if err == nil && last >= first+kept {
						err = s.Log.DeleteRange(first, last-kept)
					}
					if err != nil {
						t.Errorf("delete up to entry %d: %v", last-kept, err)
					}
				}
			})
			for i := uint64(1); i <= size; i++ {
				if err := s.Log.StoreLog(&raft.Log{Index: i, Term: 1, Data: make([]byte, 1000)}); err != nil {
					t.Errorf("append entry %d: %v", i, err)
				}
				appended <- i
			}
			close(appended)
			truncation.Wait()
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			s = openStores(t, d, kind)
			defer s.Close()
			first, _ := s.Log.FirstIndex()
			last, _ := s.Log.LastIndex()
			if first != size-kept+1 || last != size || s.Log.highWaterIndex() != size {
				t.Errorf("log from %d to %d, high-water mark %d; want %d to %d, %d", first, last, s.Log.highWaterIndex(), size-kept+1, size, size)
			}
			if err := s.Log.verify(first, last, 0); err != nil {
				t.Error(err)
			}
		})
	}
}

// goroutineRecorder is a log store that records which goroutines append entries and delete the last ones.
type goroutineRecorder struct {
	raft.LogStore
	mu          sync.Mutex
	appends     map[string]int // number of calls, by goroutine
	truncations map[string]int
}

// record counts a call of the current goroutine.
func (w *goroutineRecorder) record(calls map[string]int) {
	buf := make([]byte, 64)
	buf = buf[:runtime.Stack(buf, false)]
	id, _, _ := bytes.Cut(buf, []byte(" ["))
	w.mu.Lock()
	defer w.mu.Unlock()
	calls[string(id)]++
}

func (w *goroutineRecorder) StoreLogs(logs []*raft.Log) error {
	w.record(w.appends)
	return w.LogStore.StoreLogs(logs)
}

func (w *goroutineRecorder) DeleteRange(from, to uint64) error {
	if last, _ := w.LastIndex(); to == last {
		w.record(w.truncations)
	}
	return w.LogStore.DeleteRange(from, to)
}

// TestRaftWritesFromOneGoroutine checks that raft appends entries, and deletes those that a newer leader replaces, from one
// goroutine, both as a leader and as a follower. Log requires that, since it has no lock around an append.
//
// Library assumption (promise 4): hashicorp/raft does both from its main loop, in dispatchLogs and appendEntries (raft.go).
func TestRaftWritesFromOneGoroutine(t *testing.T) {
	store := raft.NewInmemStore()
	w := &goroutineRecorder{LogStore: store, appends: map[string]int{}, truncations: map[string]int{}}
	conf := raft.DefaultConfig()
	conf.LocalID, conf.LogOutput = "a", io.Discard
	conf.HeartbeatTimeout, conf.ElectionTimeout, conf.LeaderLeaseTimeout = 50*time.Millisecond, 50*time.Millisecond, 50*time.Millisecond
	addr, trans := raft.NewInmemTransport("a")
	_, other := raft.NewInmemTransport("b")
	other.Connect(addr, trans)
	members := raft.Configuration{Servers: []raft.Server{{ID: "a", Address: addr}}}
	if err := raft.BootstrapCluster(conf, store, store, raft.NewInmemSnapshotStore(), trans, members); err != nil {
		t.Fatal(err)
	}
	r, err := raft.NewRaft(conf, &raft.MockFSM{}, w, store, raft.NewInmemSnapshotStore(), trans)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { r.Shutdown().Error() }()
	<-r.LeaderCh()
	if err := errors.Join(r.Apply([]byte("x"), 0).Error(), r.Apply([]byte("y"), 0).Error()); err != nil {
		t.Fatal(err)
	}
	next := r.ReloadableConfig()
	next.HeartbeatTimeout, next.ElectionTimeout = time.Hour, time.Hour // the node stays a follower
	if err := r.ReloadConfig(next); err != nil {
		t.Fatal(err)
	}
	last := r.LastIndex()
	for term := uint64(100); term < 102; term++ { // the second leader replaces the first one's entry
		var before raft.Log
		if err := store.GetLog(last, &before); err != nil {
			t.Fatal(err)
		}
		var resp raft.AppendEntriesResponse
		err := other.AppendEntries("a", addr, &raft.AppendEntriesRequest{
			RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("b"), Addr: []byte("b")},
			Term:      term, PrevLogEntry: last, PrevLogTerm: before.Term,
			Entries: []*raft.Log{{Index: last + 1, Term: term, Type: raft.LogCommand}},
		}, &resp)
		if err != nil || !resp.Success {
			t.Fatal(err, resp)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.appends) != 1 || len(w.truncations) != 1 {
		t.Fatalf("appends by %v, truncations by %v; want one goroutine", w.appends, w.truncations)
	}
	for id := range w.truncations {
		if w.appends[id] == 0 {
			t.Errorf("appends by %v, truncations by %v; want the same goroutine", w.appends, w.truncations)
		}
	}
}

// TestNameOfTheLogIsDurable checks that the data directory is fsynced after the log is created in it (promise 4). Neither raft-wal
// nor bolt does that, and without it a power cut can remove the whole log, acknowledged entries included.
//
// Library assumption (promise 4): bbolt fsyncs only its file, in Open and init (db.go).
func TestNameOfTheLogIsDurable(t *testing.T) {
	restoreAfterFileOp(t)
	for _, kind := range []string{WAL, Bolt} {
		t.Run(kind, func(t *testing.T) {
			d := newDirectory(t)
			synced := false
			afterFileOp = func(op fileOp, path string, _ int64, _ []byte) error {
				if op == opSync && path == d.dir && exists(d.Path(LogName(kind))) { // the high-water mark syncs on another goroutine
					synced = true
				}
				return nil
			}
			s := openStores(t, d, kind)
			defer s.Close()
			if err := s.Log.StoreLog(&raft.Log{Index: 1, Term: 1}); err != nil {
				t.Fatal(err)
			}
			if !synced {
				t.Errorf("an append was acknowledged before the name %s was durable", LogName(kind))
			}
		})
	}
}

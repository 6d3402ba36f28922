package storage

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/raft"
)

// Suffixes of file names.
const (
	snapshotSuffix = ".snap"
	tempSuffix     = ".tmp" // of an incomplete file
	corruptSuffix  = ".corrupt"
)

// fileSnapshotStore is raft's snapshot store in a directory. A snapshot is written to a temporary file, fsynced and renamed, so
// a file with the name of a snapshot has been whole.
//
// It is safe for concurrent use: raft may finish a snapshot of its own while it installs the leader's, and lists them at any time.
type fileSnapshotStore struct {
	dir string
	log *slog.Logger
	mu  sync.Mutex // held while files are listed, renamed or removed

	readOnly bool
	skipped  []string // names of the corrupt snapshots of a read-only store, which can't rename them
}

// openSnapshots opens or creates the store, and removes incomplete snapshots, which a crash may leave.
func openSnapshots(dir string, log *slog.Logger) (*fileSnapshotStore, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("snapshots: %w", err)
	}
	s := &fileSnapshotStore{dir: dir, log: log}
	temps, err := s.filesWith(tempSuffix)
	if err != nil {
		return nil, err
	}
	for _, name := range temps {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			return nil, fmt.Errorf("snapshots: %w", err)
		}
	}
	return s, SyncDir(filepath.Dir(dir))
}

// filesWith returns the names of the files with a suffix, newest first.
func (s *fileSnapshotStore) filesWith(suffix string) ([]string, error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil && !(s.readOnly && IsNotExist(err)) {
		return nil, fmt.Errorf("snapshots: %w", err)
	}
	var names []string
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), suffix) && !slices.Contains(s.skipped, e.Name()) {
			names = append(names, e.Name())
		}
	}
	slices.Sort(names)
	slices.Reverse(names)
	return names, nil
}

// Check verifies all snapshots and renames corrupt ones. It returns the paths of all renamed ones, those of earlier starts
// included.
func (s *fileSnapshotStore) Check() (corrupt []string, err error) {
	earlier, err := s.filesWith(corruptSuffix)
	if err != nil {
		return nil, err
	}
	for _, name := range earlier {
		corrupt = append(corrupt, filepath.Join(s.dir, name))
	}
	names, err := s.filesWith(snapshotSuffix)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		path := filepath.Join(s.dir, name)
		_, body, err := OpenSnapshot(path)
		if err == nil {
			body.Close()
			continue
		}
		if s.readOnly {
			s.log.Warn("skipped a corrupt snapshot", "file", path, "error", err)
			corrupt, s.skipped = append(corrupt, path), append(s.skipped, name)
			continue
		}
		s.log.Error("moved a corrupt snapshot aside", "file", path, "error", err)
		corrupt = append(corrupt, path+corruptSuffix)
		if err := os.Rename(path, path+corruptSuffix); err != nil {
			return corrupt, fmt.Errorf("snapshots: %w", err)
		}
	}
	return corrupt, nil
}

// List returns the metadata of the snapshots, newest first.
func (s *fileSnapshotStore) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	names, err := s.filesWith(snapshotSuffix)
	if err != nil {
		return nil, err
	}
	var metas []*raft.SnapshotMeta
	for _, name := range names {
		meta, err := readSnapshotMeta(filepath.Join(s.dir, name))
		if err != nil {
			return nil, err
		}
		metas = append(metas, meta)
	}
	return metas, nil
}

// Open verifies a snapshot and returns its metadata and the state machine's bytes.
func (s *fileSnapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	return OpenSnapshot(filepath.Join(s.dir, id+snapshotSuffix))
}

// Create starts a snapshot.
func (s *fileSnapshotStore) Create(version raft.SnapshotVersion, index, term uint64, conf raft.Configuration,
	confIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	if version != 1 {
		return nil, fmt.Errorf("snapshots: unknown raft metadata version %d", version)
	}
	// The number of digits is fixed, so that names are in the order of index and term.
	id := fmt.Sprintf("%020d-%020d", index, term)
	meta := raft.SnapshotMeta{Version: version, ID: id, Index: index, Term: term, Configuration: conf, ConfigurationIndex: confIndex}
	// The temporary name is unique: this node's snapshot and the leader's may have the same index.
	f, err := os.CreateTemp(s.dir, id+".*"+tempSuffix)
	if err != nil {
		return nil, fmt.Errorf("snapshots: %w", err)
	}
	sink := &fileSnapshotSink{store: s, id: id, file: f}
	sink.SnapshotWriter, err = NewSnapshotWriter(f, &meta)
	if err != nil {
		return nil, errors.Join(err, sink.Cancel())
	}
	return sink, nil
}

// fileSnapshotSink writes one snapshot. From time to time it makes the kernel write the next part of the file to the disk, and
// waits for the part before.
type fileSnapshotSink struct {
	*SnapshotWriter
	store *fileSnapshotStore
	id    string
	file  *os.File
	done  bool

	// Offsets of the part of the file that the kernel is writing.
	writebackStart, writebackEnd int64
}

func (k *fileSnapshotSink) ID() string { return k.id }

func (k *fileSnapshotSink) Write(p []byte) (int, error) {
	n, err := k.SnapshotWriter.Write(p)
	at := int64(k.size) - int64(k.buf.Buffered()) // the length of the file without its short header
	if at-k.writebackEnd >= writebackBytes {
		startWriteback(k.file, k.writebackStart, at-k.writebackStart)
		k.writebackStart, k.writebackEnd = k.writebackEnd, at
	}
	return n, err
}

// Close completes the snapshot, makes it durable and adds it to the store.
func (k *fileSnapshotSink) Close() error {
	if k.done {
		return nil
	}
	k.done = true
	err := k.Finish()
	if err == nil {
		err = errors.Join(k.file.Sync(), afterFileOp(opSync, k.file.Name(), 0, nil))
	}
	temp := k.file.Name()
	err = errors.Join(err, k.file.Close())
	if err != nil {
		return errors.Join(err, os.Remove(temp))
	}
	return k.store.publish(temp, k.id)
}

// Cancel removes the incomplete snapshot. After Close it does nothing.
func (k *fileSnapshotSink) Cancel() error {
	if k.done {
		return nil
	}
	k.done = true
	return errors.Join(k.file.Close(), os.Remove(k.file.Name()))
}

// publish renames a complete snapshot to its final name, and removes the snapshots that it replaces.
func (s *fileSnapshotStore) publish(temp, id string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := os.Rename(temp, filepath.Join(s.dir, id+snapshotSuffix)); err != nil {
		return err
	}
	if err := SyncDir(s.dir); err != nil {
		return err
	}
	return s.reap()
}

// reap removes corrupt snapshots and all but the SnapshotsKept newest ones. The caller has just added a whole snapshot.
func (s *fileSnapshotStore) reap() error {
	names, err := s.filesWith(snapshotSuffix)
	if err != nil {
		return err
	}
	corrupt, err := s.filesWith(corruptSuffix)
	if err != nil {
		return err
	}
	for _, name := range append(corrupt, names[min(SnapshotsKept, len(names)):]...) {
		if err := os.Remove(filepath.Join(s.dir, name)); err != nil {
			return err
		}
	}
	return nil
}

package storage

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Memory is a Disk in memory for simulations. It outlives the node that uses it, so that a node can stop and start again without
// a file. It is safe for concurrent use.
type Memory struct {
	// Sync, if not nil, is called for each fsync that a Directory makes for the log or a small file. It may block. Set it before use.
	Sync func()

	mu        sync.Mutex
	inUse     bool
	files     map[string][]byte
	log       *raft.InmemStore
	snapshots []memorySnapshot // newest first
}

type memorySnapshot struct {
	meta raft.SnapshotMeta
	data []byte
}

// NewMemory returns an empty disk.
func NewMemory() *Memory {
	return &Memory{files: map[string][]byte{}, log: raft.NewInmemStore()}
}

var (
	_ Disk          = (*Memory)(nil)
	_ SnapshotStore = (*memorySnapshotStore)(nil)
)

// Acquire reserves the disk for a node. It returns an error if another node uses it.
func (m *Memory) Acquire() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.inUse {
		return errors.New("data directory (in memory) is in use by another node")
	}
	m.inUse = true
	return nil
}

// Close releases the disk for another node.
func (m *Memory) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.inUse = false
}

// Path returns the name of a file for messages.
func (m *Memory) Path(name string) string { return "memory:" + name }

// Read returns the content of a small file, or fs.ErrNotExist.
func (m *Memory) Read(name string) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	data, ok := m.files[name]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return data, nil
}

// Write replaces the content of a small file.
func (m *Memory) Write(name string, data []byte) error {
	m.sync(smallFileSyncs)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.files[name] = slices.Clone(data)
	return nil
}

// Open returns the stores with the data of earlier nodes.
func (m *Memory) Open(kind string, _ *slog.Logger, _ hclog.Logger) (*Stores, error) {
	stable, err := loadStable(m)
	if err != nil {
		return nil, err
	}
	snapshots := &memorySnapshotStore{m}
	return &Stores{
		Log:    &Log{store: memoryLog{m.log, m}, path: m.Path(LogName(kind)), snapshots: snapshots},
		Stable: memoryStable{stable}, Snapshots: snapshots,
		Close: func() error { return nil },
		disk:  m, votes: stable,
	}, nil
}

func (m *Memory) sync(times int) {
	for i := 0; i < times && m.Sync != nil; i++ {
		m.Sync()
	}
}

// memoryStable is the stable store of a Memory.
type memoryStable struct{ *fileStableStore }

// GetUint64 returns 0 for a key without a value, as raft.InmemStore does.
func (s memoryStable) GetUint64(key []byte) (uint64, error) {
	val, err := s.fileStableStore.GetUint64(key)
	if errors.Is(err, errKeyNotFound) {
		return 0, nil
	}
	return val, err
}

// memoryLog is the log store of a Memory.
type memoryLog struct {
	raft.LogStore
	disk *Memory
}

// truncationSyncs is about how many fsyncs a truncation of a WAL takes: of the high-water mark, two segments, their directory, and the
// list of segments.
const truncationSyncs = 6

func (l memoryLog) StoreLogs(logs []*raft.Log) error {
	l.disk.sync(1)
	return l.LogStore.StoreLogs(logs)
}

// DeleteRange ignores the part of a range that is outside the log. raft.InmemStore would move the log's bounds there.
func (l memoryLog) DeleteRange(from, to uint64) error {
	l.disk.sync(truncationSyncs)
	first, err1 := l.FirstIndex()
	last, err2 := l.LastIndex()
	from, to = max(from, first, 1), min(to, last)
	if err := errors.Join(err1, err2); err != nil || from > to {
		return err
	}
	return l.LogStore.DeleteRange(from, to)
}

// memorySnapshotStore is the snapshot store of a Memory.
type memorySnapshotStore struct{ disk *Memory }

func (s *memorySnapshotStore) Check() ([]string, error) { return nil, nil }

func (s *memorySnapshotStore) List() ([]*raft.SnapshotMeta, error) {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	var metas []*raft.SnapshotMeta
	for i := range s.disk.snapshots {
		meta := s.disk.snapshots[i].meta
		metas = append(metas, &meta)
	}
	return metas, nil
}

func (s *memorySnapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	for i := range s.disk.snapshots {
		if s.disk.snapshots[i].meta.ID == id {
			meta := s.disk.snapshots[i].meta
			return &meta, io.NopCloser(bytes.NewReader(s.disk.snapshots[i].data)), nil
		}
	}
	return nil, nil, fmt.Errorf("snapshot %s: %w", id, fs.ErrNotExist)
}

func (s *memorySnapshotStore) Create(version raft.SnapshotVersion, index, term uint64, conf raft.Configuration,
	confIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	return &memorySink{store: s, meta: raft.SnapshotMeta{
		Version: version, ID: fmt.Sprintf("%020d-%020d", index, term),
		Index: index, Term: term, Configuration: conf, ConfigurationIndex: confIndex,
	}}, nil
}

// memorySink receives one snapshot. Close adds it to the store.
type memorySink struct {
	bytes.Buffer
	store *memorySnapshotStore
	meta  raft.SnapshotMeta
	done  bool
}

func (k *memorySink) ID() string { return k.meta.ID }

func (k *memorySink) Cancel() error {
	k.done = true
	return nil
}

func (k *memorySink) Close() error {
	if k.done {
		return nil
	}
	k.done = true
	m := k.store.disk
	m.mu.Lock()
	defer m.mu.Unlock()
	k.meta.Size = int64(k.Len())
	m.snapshots = slices.DeleteFunc(m.snapshots, func(s memorySnapshot) bool { return s.meta.ID == k.meta.ID })
	m.snapshots = append(m.snapshots, memorySnapshot{k.meta, slices.Clone(k.Bytes())})
	slices.SortFunc(m.snapshots, func(a, b memorySnapshot) int { return cmp.Compare(b.meta.ID, a.meta.ID) })
	m.snapshots = m.snapshots[:min(SnapshotsKept, len(m.snapshots))]
	return nil
}

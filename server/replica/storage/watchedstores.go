package storage

import (
	"io"

	"github.com/hashicorp/raft"
)

// WithWatchdog returns the stores with a watchdog: a failed or hanging operation ends the node. d must be the disk of the stores.
func (s *Stores) WithWatchdog(w *Watchdog, d Disk) *Stores {
	out := *s
	if s.votes != nil {
		s.votes.watchdog = w
	}
	if s.Stable != s.votes && s.Stable != (memoryStable{s.votes}) { // the caller's own
		out.Stable = &watchedStableStore{StableStore: s.Stable, watchdog: w, path: d.Path(StableFile)}
	}
	out.Snapshots = &watchedSnapshotStore{SnapshotStore: s.Snapshots, watchdog: w, path: d.Path(SnapshotDir)}
	out.Log.watchdog, out.Log.snapshots = w, out.Snapshots
	return &out
}

// watchedStableStore is a stable store with a watchdog for its writes.
type watchedStableStore struct {
	raft.StableStore
	watchdog *Watchdog
	path     string
}

func (s *watchedStableStore) Set(key, val []byte) error {
	return s.watchdog.run("write "+s.path, func() error { return s.StableStore.Set(key, val) })
}

func (s *watchedStableStore) SetUint64(key []byte, val uint64) error {
	return s.watchdog.run("write "+s.path, func() error { return s.StableStore.SetUint64(key, val) })
}

// watchedSnapshotStore is a snapshot store with a watchdog. It ends the node if a snapshot can't be written or read.
type watchedSnapshotStore struct {
	SnapshotStore
	watchdog *Watchdog
	path     string
}

func (s *watchedSnapshotStore) Create(version raft.SnapshotVersion, index, term uint64, conf raft.Configuration,
	confIndex uint64, trans raft.Transport,
) (sink raft.SnapshotSink, err error) {
	err = s.watchdog.run("create a snapshot in "+s.path, func() error {
		sink, err = s.SnapshotStore.Create(version, index, term, conf, confIndex, trans)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &watchedSink{sink, s}, nil
}

// List returns the metadata of the snapshots. Its error ends the node: a leader that can't list its snapshots would send none to
// a member that needs one, and go on as the leader.
func (s *watchedSnapshotStore) List() ([]*raft.SnapshotMeta, error) {
	metas, err := s.SnapshotStore.List()
	return metas, s.watchdog.report("list the snapshots in "+s.path, err)
}

// Open opens a snapshot. Its time has no limit, since no leader's main loop waits for it, and a slow disk may need long for a
// large file.
func (s *watchedSnapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, body, err := s.SnapshotStore.Open(id)
	return meta, body, s.watchdog.report("read a snapshot in "+s.path, err)
}

// watchedSink writes one snapshot to a watchedSnapshotStore.
type watchedSink struct {
	raft.SnapshotSink
	store *watchedSnapshotStore
}

func (k *watchedSink) Write(p []byte) (n int, err error) {
	err = k.store.watchdog.run("write a snapshot in "+k.store.path, func() error {
		n, err = k.SnapshotSink.Write(p)
		return err
	})
	return n, err
}

func (k *watchedSink) Close() error {
	err := k.store.watchdog.run("finish a snapshot in "+k.store.path, k.SnapshotSink.Close)
	if err == nil {
		k.store.watchdog.conf.Snapshotted()
	}
	return err
}

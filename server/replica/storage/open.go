package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// logStore is a log store in files.
type logStore interface {
	raft.LogStore
	io.Closer
}

// Open opens raft's stores and creates those that a new directory lacks. In a read-only directory they are empty instead.
func (d *Directory) Open(kind string, log *slog.Logger, raftLog hclog.Logger) (*Stores, error) {
	mark, err := d.openHighWaterMark()
	if err != nil {
		return nil, err
	}
	snapshots, err := d.openSnapshots(log)
	if err != nil {
		return nil, errors.Join(err, mark.close())
	}
	stable, err := openStable(d)
	if err != nil {
		return nil, errors.Join(err, mark.close())
	}
	store, files, err := d.openLog(kind, mark, raftLog)
	if err != nil {
		return nil, errors.Join(err, mark.close())
	}
	return &Stores{
		Log:    &Log{store: store, files: files, mark: mark, path: d.Path(LogName(kind)), snapshots: snapshots},
		Stable: stable, Snapshots: snapshots,
		Close: func() error { return errors.Join(store.Close(), mark.close()) },
		disk:  d, votes: stable, readOnly: d.readOnly,
	}, nil
}

// openHighWaterMark opens the high-water mark. It creates one only in a directory without any of raft's stores.
func (d *Directory) openHighWaterMark() (*highWaterMark, error) {
	mark, err := loadHighWaterMark(d.Path(highWaterFile), d.readOnly)
	if !IsNotExist(err) {
		return mark, err
	}
	if file, found := d.FindData(); found {
		return nil, fmt.Errorf("%s is missing though %s exists: the raft log can't be checked for lost entries; %s",
			d.Path(highWaterFile), file, RejoinAdvice)
	}
	if d.readOnly {
		return &highWaterMark{path: d.Path(highWaterFile)}, nil
	}
	mark, err = createHighWaterMark(d.Path(highWaterFile))
	if err != nil {
		return nil, err
	}
	return mark, SyncDir(d.dir)
}

// openSnapshots opens the snapshot store.
func (d *Directory) openSnapshots(log *slog.Logger) (*fileSnapshotStore, error) {
	if d.readOnly {
		return &fileSnapshotStore{dir: d.Path(SnapshotDir), log: log, readOnly: true}, nil
	}
	return openSnapshots(d.Path(SnapshotDir), log)
}

// openLog opens the log and makes its name durable. Both kinds of logs fsync each append.
func (d *Directory) openLog(kind string, mark *highWaterMark, log hclog.Logger) (store logStore, files entryFiles, err error) {
	path := d.Path(LogName(kind))
	if kind == Bolt {
		store, files, err = openBoltLog(path, mark, d.readOnly)
	} else {
		store, files, err = openWAL(path, cmp.Or(d.segmentSize, segmentBytes), mark, d.readOnly, log)
	}
	if err != nil || d.readOnly {
		return store, files, err
	}
	if err := SyncDir(d.dir); err != nil {
		return nil, nil, errors.Join(err, store.Close())
	}
	return store, files, nil
}

// Bootstrap creates the stores of a new cluster: term 1, an empty log, and a snapshot of state that ends at index and has members
// as its configuration. The directory must have no stores.
func (d *Directory) Bootstrap(state io.WriterTo, index uint64, members raft.Configuration, log *slog.Logger) error {
	mark, err := d.openHighWaterMark()
	if err != nil {
		return err
	}
	if err := mark.close(); err != nil {
		return err
	}
	snapshots, err := d.openSnapshots(log)
	if err != nil {
		return err
	}
	sink, err := snapshots.Create(1, index, 1, members, 1, nil)
	if err != nil {
		return err
	}
	if _, err := state.WriteTo(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	stable, err := openStable(d)
	if err != nil {
		return err
	}
	return (&Stores{Stable: stable}).InitTerm()
}

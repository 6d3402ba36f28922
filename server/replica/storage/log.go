package storage

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync"

	"github.com/hashicorp/raft"
)

// Log is raft's log store. It keeps entries in raft-wal, in bolt or in memory, and adds
//
//   - on disk a checksum for each entry and a high-water mark, since neither store detects a flipped bit or a lost end,
//   - a cache of the newest entries,
//   - a watchdog that ends the node if its disk fails or hangs.
//
// Only one goroutine at a time may append entries or truncate the end of the log. The other methods are safe for concurrent use.
type Log struct {
	store      raft.LogStore
	files      entryFiles     // beneath store; nil in memory
	mark       *highWaterMark // nil in memory
	path       string         // for messages
	snapshots  raft.SnapshotStore
	cache      entryCache
	truncating sync.Mutex // held by DeleteRange, which raft calls from two goroutines
	watchdog   *Watchdog  // nil while no node uses the log

	// Hooks of package replica, which may be nil.
	BeforeAppend func([]*raft.Log) // is called with entries right before they are written
	FirstNeeded  func() uint64     // returns the lowest index that must stay when the beginning of the log is deleted
}

// entryFiles describes the files that hold the entries of a log.
type entryFiles interface {
	// firstError returns the first error in the background work of the store, which appends don't report, or nil.
	firstError() error
	// fileOf returns the path of the file that holds an entry.
	fileOf(index uint64) string
	// appendSyncs returns the number of fsyncs that the next append takes at least.
	appendSyncs() int
	// begunFile returns true if the last append, of written bytes, was the first one to a new file. Then the high-water mark must
	// reach the disk, too: the new file could get lost without a trace.
	begunFile(written uint64) bool
}

var (
	_ raft.LogStore          = (*Log)(nil)
	_ raft.MonotonicLogStore = (*Log)(nil)
)

// IsMonotonic returns true, which makes raft empty the log after it has installed a snapshot. Not every store needs that,
// but the remaining entries could differ from the leader's, and this node would send them to other members once it leads.
func (l *Log) IsMonotonic() bool { return true }

// FirstIndex returns the index of the first entry, or 0 for an empty log.
func (l *Log) FirstIndex() (index uint64, err error) {
	defer panicToError(&err)()
	return l.store.FirstIndex()
}

// LastIndex returns the index of the last entry, or 0 for an empty log.
func (l *Log) LastIndex() (index uint64, err error) {
	defer panicToError(&err)()
	return l.store.LastIndex()
}

// StoreLog appends one entry, as StoreLogs does.
func (l *Log) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries. They are durable when it returns. An error ends the node.
func (l *Log) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	if l.BeforeAppend != nil {
		l.BeforeAppend(logs)
	}
	syncs := 1
	if l.files != nil {
		syncs = l.files.appendSyncs()
	}
	err := l.watchdog.runAppend(syncs, "append to the log "+l.path, func() error { return l.write(logs) })
	if err == nil {
		l.cache.add(logs)
	}
	return err
}

func (l *Log) write(logs []*raft.Log) (err error) {
	if err := l.watchdog.injectedFault("append"); err != nil {
		return err
	}
	if l.files == nil {
		return l.store.StoreLogs(logs)
	}
	defer panicToError(&err)()
	summed, written := addChecksums(logs)
	if err := l.store.StoreLogs(summed); err != nil {
		if cause := l.files.firstError(); cause != nil {
			err = fmt.Errorf("%w (%w)", cause, err)
		}
		return err
	}
	return l.mark.advance(logs[len(logs)-1].Index, l.files.begunFile(written))
}

// DeleteRange deletes entries at the beginning or at the end of the log. At the beginning it keeps entries that are still needed.
// An error ends the node.
func (l *Log) DeleteRange(from, to uint64) error {
	l.truncating.Lock()
	defer l.truncating.Unlock()
	if last, err := l.LastIndex(); err == nil && l.FirstNeeded != nil && to < last {
		needed := l.FirstNeeded()
		if needed <= from {
			return nil
		}
		to = min(to, needed-1)
	}
	l.cache.clear()
	return l.watchdog.run("truncate the log "+l.path, func() (err error) {
		defer panicToError(&err)()
		if err := errors.Join(l.watchdog.injectedFault("shorten"), l.recordTruncation(from, to)); err != nil {
			return err
		}
		return l.store.DeleteRange(from, to)
	})
}

// recordTruncation updates the high-water mark before entries are deleted. After a crash between the two steps the log is
// longer than recorded, which is no loss.
func (l *Log) recordTruncation(from, to uint64) error {
	if l.files == nil {
		return nil
	}
	first, err1 := l.store.FirstIndex()
	last, err2 := l.store.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	switch {
	case last == 0 || from > last:
		return nil
	case to < last: // the beginning, which a snapshot contains
		return l.mark.sync() // the mark on disk may be older than the entries that remain
	case from > first: // the end
		return l.mark.truncate(from - 1)
	}
	// The whole log. A snapshot replaces it, or a leader with other entries from the first one on.
	newest, err := l.newestSnapshot()
	if err != nil {
		return err
	}
	return l.mark.clear(newest.Index)
}

// newestSnapshot returns the metadata of the newest snapshot, or none if there is no snapshot.
func (l *Log) newestSnapshot() (raft.SnapshotMeta, error) {
	metas, err := l.snapshots.List()
	if err != nil || len(metas) == 0 {
		return raft.SnapshotMeta{}, err
	}
	return *metas[0], nil
}

// GetLog reads an entry. For the last entry of the newest snapshot it returns index and term, if the log has no such entry. It returns
// raft.ErrLogNotFound if there is neither. Any other error means that the log is damaged or can't be read, and ends the node.
func (l *Log) GetLog(index uint64, entry *raft.Log) error {
	if l.cache.get(index, entry) {
		return nil
	}
	err := l.read(index, entry)
	if err == raft.ErrLogNotFound {
		return l.lastSnapshotEntry(index, entry)
	}
	return l.watchdog.report("read the log "+l.path, err)
}

// read reads an entry from the store. Its errors don't end the node.
func (l *Log) read(index uint64, entry *raft.Log) error {
	if l.files == nil {
		return l.store.GetLog(index, entry)
	}
	err := func() (err error) {
		defer panicToError(&err)()
		err = l.store.GetLog(index, entry)
		if err == nil {
			err = removeChecksum(index, entry)
		}
		return err
	}()
	switch {
	case errors.Is(err, raft.ErrLogNotFound):
		return raft.ErrLogNotFound // raft compares errors and doesn't unwrap them
	case err != nil:
		return fmt.Errorf("entry %d of the log in %s is corrupt: %w", index, l.files.fileOf(index), err)
	}
	return nil
}

// lastSnapshotEntry returns index and term, without data, of the last entry in the newest snapshot. It returns
// raft.ErrLogNotFound for any other index. After a node has installed a snapshot its log begins after that entry, and raft
// compares the entry's term with the leader's PrevLogTerm. Without it a leader that missed the reply to its first entries
// would send the same snapshot and entries for ever.
//
// If the log is empty, the term is 0 on purpose. Raft asks for the entry then only if it still believes in the log that the
// snapshot has replaced. The terms differ, so raft replaces the entry (see snapshot.go of package transport).
func (l *Log) lastSnapshotEntry(index uint64, entry *raft.Log) error {
	newest, err := l.newestSnapshot()
	if err != nil || newest.Index != index || index == 0 {
		return raft.ErrLogNotFound
	}
	*entry = raft.Log{Index: index, Type: raft.LogCommand} // without data, it is a placeholder; a no-op would be a real entry
	last, err := l.LastIndex()
	if last > 0 {
		entry.Term = newest.Term
	}
	return err
}

// highWaterIndex returns the last index that the log or a snapshot has reached, or 0 for a log in memory.
func (l *Log) highWaterIndex() uint64 {
	if l.files == nil {
		return 0
	}
	index, _, _ := l.mark.get()
	return index
}

// verify reads the entries from first to last and returns an error if one is damaged or missing. Entries with an index up to
// snapshotIndex may be missing: in bolt, earlier versions left a gap where an installed snapshot replaced them. A log in memory
// needs no check.
func (l *Log) verify(first, last, snapshotIndex uint64) error {
	if l.files == nil {
		return nil
	}
	for i := first; i <= last && last > 0; i++ {
		var entry raft.Log
		err := l.read(i, &entry)
		switch {
		case err == raft.ErrLogNotFound && i > snapshotIndex:
			return fmt.Errorf("%s: the log has no entry %d", l.path, i)
		case err != nil && err != raft.ErrLogNotFound:
			return err
		}
	}
	return nil
}

// panicToError turns a panic into an error. Call it as defer panicToError(&err)(). Stores panic over damaged data, and a
// read beyond the end of a mapped file is a memory fault.
func panicToError(err *error) func() {
	before := debug.SetPanicOnFault(true)
	return func() {
		debug.SetPanicOnFault(before)
		if reason := recover(); reason != nil {
			*err = fmt.Errorf("the file is damaged: %v", reason)
		}
	}
}

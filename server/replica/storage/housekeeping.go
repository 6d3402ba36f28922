package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/types"
)

// raft-wal changes its list of segments, and creates and removes their files, under the lock that appends need. On a slow disk those
// fsyncs would add up until the leader counts as hung. So an append waits for at most one fsync of a rotation, and for none of a
// compaction, which is the deletion of the log's beginning.
//
// Until its next fsync, a directory may lose any of its changes in a power failure, in any order. Three rules make that safe:
//
//  1. A list is fsynced before it is renamed into place, so every list that may survive is whole.
//  2. The directory is fsynced before the first write to a segment (logFile.WriteAt). So every list that may survive names the
//     segments with acknowledged entries, and their files exist.
//  3. A segment is removed only after a list without it is durable.
//
// A start needs no repair for this beyond those of version 0.5.0.

// compactedListFile is the temporary name of a compaction's list. A rotation may write its own list at the same time.
const compactedListFile = segmentListFile + ".compacted" + tempSuffix

// walStore is raft-wal with the housekeeping that runs outside its lock.
type walStore struct {
	*wal.WAL
	backend *walBackend
}

// StoreLogs appends entries. If they fill the segment it waits for the rotation, so that this append and the next one each bear one of
// its two fsyncs.
func (s walStore) StoreLogs(logs []*raft.Log) error {
	if err := s.WAL.StoreLogs(logs); err != nil {
		return err
	}
	return s.WAL.DeleteRange(0, 0) // waits for a rotation, and deletes nothing: indexes begin at 1
}

// DeleteRange deletes entries, durably. Only one call may run at a time.
func (s walStore) DeleteRange(from, to uint64) error {
	b := s.backend
	if err := s.WAL.DeleteRange(from, to); err != nil || !b.compacting.Load() {
		return err
	}
	state := b.state.Load()
	if err := b.writeList(compactedListFile, state, state); err != nil {
		return err
	}
	if err := SyncDir(b.dir.dir); err != nil {
		return err
	}
	b.compacting.Store(false)
	if err := b.removeBefore(state.Segments[0].ID); err != nil {
		b.log.Error("failed to delete old segment", "err", err) // the next compaction retries
	}
	return nil
}

// CommitState replaces the list of segments, in a read-only directory only in memory.
func (b *walBackend) CommitState(state types.PersistentState) error {
	old := b.state.Load()
	switch {
	case b.dir.readOnly:
		b.state.Store(&state)
		return nil
	case old != nil && state.NextSegmentID == old.NextSegmentID:
		// Only a compaction adds no segment. walStore.DeleteRange writes its list. A power failure before that leaves the old list with all
		// its files: the log begins earlier, and has the same end.
		b.compacting.Store(true)
		b.state.Store(&state)
		return nil
	}
	err := b.writeList(segmentListFile+tempSuffix, &state, nil)
	// A rotation's list becomes durable with the new segment's name, by rule 2. A power failure before that may lose either, but the
	// segment is empty. repairTail derives the same list from the full segment, and raft-wal creates a missing file.
	if err == nil && !b.isRotation(old, &state) {
		err = SyncDir(b.dir.dir)
	}
	if err != nil {
		return b.recordError(fmt.Errorf("write %s: %w", b.dir.Path(segmentListFile), err))
	}
	return nil
}

// isRotation returns true if the next list adds a segment, and deletes no entry.
func (b *walBackend) isRotation(old, next *types.PersistentState) bool {
	return b.tail != nil && len(next.Segments) > len(old.Segments) && next.Segments[len(old.Segments)].BaseIndex == b.tail.LastIndex()+1
}

// writeList writes a list to a temporary file, and renames it into place without an fsync of the directory. If ifCurrent is neither nil
// nor the current list by then, it discards the file: a newer list is in place, and includes the change.
func (b *walBackend) writeList(temp string, state, ifCurrent *types.PersistentState) error {
	data, err := json.Marshal(state)
	if err != nil {
		return err
	}
	if err := writeSmallFile(b.dir.Path(temp), append(data, '\n')); err != nil {
		return err
	}
	b.renaming.Lock()
	defer b.renaming.Unlock()
	if ifCurrent != nil && ifCurrent != b.state.Load() {
		return os.Remove(b.dir.Path(temp))
	}
	path := b.dir.Path(segmentListFile)
	if err := os.Rename(b.dir.Path(temp), path); err != nil {
		return err
	}
	b.state.Store(state)
	return afterFileOp(opRename, path, 0, nil)
}

// Delete removes the file of a segment that has left the list. During a compaction it leaves that to removeBefore, for rule 3.
func (b *walBackend) Delete(baseIndex, id uint64) error {
	if b.compacting.Load() {
		return nil
	}
	return b.Filer.Delete(baseIndex, id)
}

// removeBefore removes the files of the segments with lower ids than first. A read in progress keeps its file open.
func (b *walBackend) removeBefore(first uint64) error {
	found, err := b.List()
	for id, baseIndex := range found {
		if id < first {
			err = errors.Join(err, b.Filer.Delete(baseIndex, id))
		}
	}
	return err
}

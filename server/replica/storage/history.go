package storage

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// History describes the log and the snapshots that a node finds when it starts.
type History struct {
	FirstIndex    uint64   // of the log, 0 if it is empty
	LastIndex     uint64   // of the log, 0 if it is empty
	SnapshotIndex uint64   // index of the last entry in the newest whole snapshot, 0 if there is none
	Term          uint64   // raft's current term
	corrupt       []string // paths of corrupt snapshots
	stale         bool     // at SnapshotIndex the log has an entry of another term than the snapshot
}

// End returns the index of the last entry, in the log or in the snapshot.
func (h *History) End() uint64 { return max(h.LastIndex, h.SnapshotIndex) }

// Check returns the history. It returns an error if entries are missing, so that a node never starts as if it were
// new. hasBegun says that this directory has had a log. If a crash interrupted the installation of a snapshot, Check
// removes the log that the snapshot replaces.
func (s *Stores) Check(hasBegun bool) (History, error) {
	h, err := s.history()
	if err != nil {
		return h, err
	}
	lost, end := "", h.End()
	if len(h.corrupt) > 0 {
		lost = fmt.Sprintf("; the snapshot %s is corrupt", h.corrupt[0])
	}
	highWater := s.Log.highWaterIndex()
	switch {
	case end == 0 && (hasBegun || len(h.corrupt) > 0):
		return h, fmt.Errorf("%s: this node's log and snapshots are missing%s; %s", s.disk.Path(""), lost, RejoinAdvice)
	case highWater > end:
		return h, fmt.Errorf("%s: log and snapshots end at entry %d, but had reached entry %d: the entries in between are lost%s; %s",
			s.Log.path, end, highWater, lost, RejoinAdvice)
	case h.LastIndex > 0 && h.FirstIndex > h.SnapshotIndex+1:
		return h, fmt.Errorf("%s: the log begins at entry %d and the newest intact snapshot ends at %d: the entries in between are lost%s; %s",
			s.disk.Path(""), h.FirstIndex, h.SnapshotIndex, lost, RejoinAdvice)
	case end > 0 && h.Term == 0 && !s.readOnly:
		return h, fmt.Errorf("%s is missing or empty: this node's raft term and vote are lost; %s", s.disk.Path(StableFile), RejoinAdvice)
	case h.LastIndex > 0 && (h.LastIndex < h.SnapshotIndex || h.stale):
		// Raft would append behind the old log with a gap, or go on with entries that were never committed.
		return h, s.dropLog(&h)
	}
	if err := s.Log.verify(h.FirstIndex, h.LastIndex, h.SnapshotIndex); err != nil {
		return h, fmt.Errorf("%w%s; %s", err, lost, RejoinAdvice)
	}
	return h, nil
}

// dropLog empties the log.
func (s *Stores) dropLog(h *History) error {
	if s.readOnly {
		s.Log.store = newEmptyLog()
		return nil
	}
	return s.Log.DeleteRange(h.FirstIndex, h.LastIndex)
}

func (s *Stores) history() (h History, err error) {
	h.corrupt, err = s.Snapshots.Check()
	if err != nil {
		return h, err
	}
	metas, err := s.Snapshots.List()
	if err != nil {
		return h, err
	}
	if len(metas) > 0 {
		h.SnapshotIndex = metas[0].Index
	}
	var err1, err2 error
	h.FirstIndex, err1 = s.Log.FirstIndex()
	h.LastIndex, err2 = s.Log.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return h, fmt.Errorf("log %s: %w", s.Log.path, err)
	}
	if h.FirstIndex > 0 && h.FirstIndex <= h.SnapshotIndex && h.SnapshotIndex <= h.LastIndex {
		var entry raft.Log
		h.stale = s.Log.GetLog(h.SnapshotIndex, &entry) == nil && entry.Term != metas[0].Term // Check reports a damaged entry
	}
	h.Term, err = s.Term()
	if err != nil {
		return h, fmt.Errorf("%s: %w", s.disk.Path(StableFile), err)
	}
	return h, nil
}

// HasData returns true if there is a log or a snapshot. A term alone doesn't count: a crash may have come between it and
// the first entry.
func (s *Stores) HasData() (bool, error) {
	last, err := s.Log.LastIndex()
	if err != nil || last > 0 {
		return last > 0, err
	}
	metas, err := s.Snapshots.List()
	return len(metas) > 0, err
}

package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	wal "github.com/hashicorp/raft-wal"
	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/hashicorp/go-hclog"
)

// segmentListFile contains the metadata of raft-wal: the list of segments. By default raft-wal keeps it in a bolt file, whose
// pages have no checksums.
const segmentListFile = "segments.json"

// segmentFS is the file system of raft-wal's segments.
type segmentFS interface {
	types.VFS
	// cutTail drops the bytes of the newest segment that follow its last whole batch, which ends at end.
	cutTail(path string, end int64) error
}

// walBackend is the metadata store and the segment filer of raft-wal. It keeps the metadata in a file with a checksum, and its
// errors name the damaged file.
type walBackend struct {
	*segment.Filer
	fs          segmentFS
	dir         *Directory // of the log
	segmentSize int        // in bytes
	mark        *highWaterMark
	log         hclog.Logger
	tail        types.SegmentWriter   // of the newest segment; used under the lock of raft-wal
	firstErr    atomic.Pointer[error] // see firstError
	newSegment  atomic.Bool           // a segment was created or opened, and nothing is appended yet
	compacting  atomic.Bool           // the durable list may have segments that state lacks

	renaming sync.Mutex                            // keeps an older list from replacing a newer one; never held during an fsync
	state    atomic.Pointer[types.PersistentState] // the current list
}

var (
	_ types.MetaStore    = (*walBackend)(nil)
	_ types.SegmentFiler = (*walBackend)(nil)
	_ entryFiles         = (*walBackend)(nil)
)

// openWAL opens or creates a log in raft-wal, with segments of size bytes. It returns an error if entries are missing at the
// end.
func openWAL(path string, size int, mark *highWaterMark, readOnly bool, log hclog.Logger) (logStore, entryFiles, error) {
	var files segmentFS = logFS{walfs.New()}
	if readOnly {
		files = &readOnlyFS{FS: walfs.New()}
	} else if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, nil, fmt.Errorf("log %s: %w", path, err)
	} else if err := SyncDir(path); err != nil { // the last process may have ended before its list or its newest segment was durable
		return nil, nil, fmt.Errorf("log %s: %w", path, err)
	}
	b := &walBackend{
		Filer: segment.NewFiler(path, files), fs: files, dir: &Directory{dir: path, readOnly: readOnly}, segmentSize: size, mark: mark, log: log,
	}
	if err := b.repairTail(); err != nil {
		return nil, nil, fmt.Errorf("log %s: %w", path, err)
	}
	w, err := wal.Open(path, wal.WithLogger(log), wal.WithSegmentSize(size), wal.WithMetaStore(b), wal.WithSegmentFiler(b))
	if err != nil {
		return nil, nil, fmt.Errorf("log %s: %w", path, err)
	}
	return walStore{w, b}, b, nil
}

// Load returns the list of segments. It returns an error if there is none though the log has had entries.
func (b *walBackend) Load(string) (state types.PersistentState, err error) {
	if known := b.state.Load(); known != nil {
		return *known, nil
	}
	data, err := b.dir.Read(segmentListFile)
	if IsNotExist(err) {
		if _, _, begun := b.mark.get(); begun {
			return state, fmt.Errorf("%s is missing: this node's raft log is lost; %s", b.dir.Path(segmentListFile), RejoinAdvice)
		}
		return state, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &state)
	}
	if err != nil {
		return state, fmt.Errorf("%s: %w", b.dir.Path(segmentListFile), err)
	}
	b.state.Store(&state)
	return state, nil
}

func (b *walBackend) recordError(err error) error {
	b.firstErr.CompareAndSwap(nil, &err)
	return err
}

// firstError returns the error that prevented a new segment, or nil. raft-wal only logs it, and reports for each later append
// that the segment is sealed.
func (b *walBackend) firstError() error {
	if err := b.firstErr.Load(); err != nil {
		return *err
	}
	return nil
}

var errNoStableValues = errors.New("the log keeps no values")

// GetStable returns an error: term and vote have a file of their own.
func (b *walBackend) GetStable([]byte) ([]byte, error) { return nil, errNoStableValues }

// SetStable returns an error, as GetStable does.
func (b *walBackend) SetStable(_, _ []byte) error { return errNoStableValues }

// Close does nothing: no file stays open.
func (b *walBackend) Close() error { return nil }

func (b *walBackend) segmentPath(info *types.SegmentInfo) string {
	return filepath.Join(b.dir.dir, segment.FileName(*info))
}

// Create creates a segment.
func (b *walBackend) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	w, err := b.Filer.Create(info)
	if err != nil {
		return nil, b.recordError(fmt.Errorf("create the segment %s: %w", b.segmentPath(&info), err))
	}
	b.tail = w
	b.newSegment.Store(true)
	return w, nil
}

// Open opens a sealed segment.
func (b *walBackend) Open(info types.SegmentInfo) (types.SegmentReader, error) {
	r, err := b.Filer.Open(info)
	if err != nil {
		return nil, b.damaged(&info, err)
	}
	return r, nil
}

// RecoverTail opens the newest segment.
func (b *walBackend) RecoverTail(info types.SegmentInfo) (types.SegmentWriter, error) {
	w, err := b.Filer.RecoverTail(info)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, b.damaged(&info, err)
	}
	b.tail = w
	b.newSegment.Store(true)
	return w, err
}

// damaged returns the error for a segment that is missing or damaged.
func (b *walBackend) damaged(info *types.SegmentInfo, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is missing: part of this node's raft log is lost; %s", b.segmentPath(info), RejoinAdvice)
	}
	return fmt.Errorf("%s is damaged (%w); %s", b.segmentPath(info), err, RejoinAdvice)
}

// begunFile returns true for the first append to a segment.
func (b *walBackend) begunFile(uint64) bool { return b.newSegment.Load() && b.newSegment.Swap(false) }

// appendSyncs counts the fsync of the directory before the first append to a segment.
func (b *walBackend) appendSyncs() int {
	if b.newSegment.Load() {
		return 2
	}
	return 1
}

// fileOf returns the path of the segment that contains an entry.
func (b *walBackend) fileOf(index uint64) string {
	if state := b.state.Load(); state != nil {
		for i := len(state.Segments) - 1; i >= 0; i-- {
			if info := &state.Segments[i]; info.BaseIndex <= index {
				return b.segmentPath(info)
			}
		}
	}
	return b.dir.dir
}

// repairTail prepares the newest segment for raft-wal, which trusts the bytes of a torn write, and can't append to a segment
// that was full when the process ended. It returns an error if the segment lacks entries that were durable.
func (b *walBackend) repairTail() error {
	state, err := b.Load("")
	if err != nil || len(state.Segments) == 0 {
		return err
	}
	tail := &state.Segments[len(state.Segments)-1]
	path := b.segmentPath(tail)
	found, err := scanSegment(path)
	_, last, _ := b.mark.get()
	switch {
	case IsNotExist(err) && last >= tail.BaseIndex:
		return b.damaged(tail, err)
	case IsNotExist(err):
		return nil // a crash came before the segment was created
	case err != nil:
		return b.damaged(tail, err)
	case found.entries == 0 && last >= tail.BaseIndex, tail.BaseIndex+found.entries-1 < last && found.entries > 0:
		return b.damaged(tail, fmt.Errorf("intact entries end at %d, expected %d",
			tail.BaseIndex+found.entries-1, last))
	case found.committedEnd > 0 && (found.base != tail.BaseIndex || found.id != tail.ID):
		return b.damaged(tail, errors.New("it is the file of another segment"))
	}
	if err := b.fs.cutTail(path, found.committedEnd); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if found.indexStart == 0 {
		return nil
	}
	// The segment is full: seal it and add the next one, as raft-wal would have done.
	tail.IndexStart, tail.SealTime, tail.MaxIndex = found.indexStart, time.Now(), tail.BaseIndex+found.entries-1
	next := types.SegmentInfo{
		ID: state.NextSegmentID, BaseIndex: tail.MaxIndex + 1, MinIndex: tail.MaxIndex + 1,
		SizeLimit: uint32(b.segmentSize), Codec: tail.Codec, CreateTime: time.Now(),
	}
	state.NextSegmentID++
	state.Segments = append(state.Segments, next)
	return b.CommitState(state)
}

package storage

import (
	"errors"
	"os"
	"path/filepath"

	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

// logFS is the file system in which raft-wal writes segments. It writes zeros ahead of the entries, many blocks at a time.
//
// raft-wal allocates the blocks of a segment when it creates the file. But a file system records the first write to each block
// by a write of its own and, with a journal, by a commit. An fsync then took twice as long. After the zeros it writes only the
// entries.
//
// The zeros are safe, because the log only grows at its end, and everything after the last whole batch is zeroed after a crash anyway.
// The cost is that the log is written twice. Only zeroAheadBytes are written at a time: zeroing a whole segment at once would delay the
// fsyncs of all processes on the disk.
type logFS struct{ *walfs.FS }

var _ segmentFS = logFS{}

func (logFS) cutTail(path string, end int64) error {
	return errors.Join(zeroTornTail(path, end), rewriteAndSync(path, end))
}

// Create creates the file of a segment and allocates size bytes for it.
func (v logFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := v.FS.Create(dir, name, size)
	if err == nil {
		err = afterFileOp(opCreate, filepath.Join(dir, name), 0, nil)
	}
	if err != nil {
		return nil, err
	}
	return &logFile{WritableFile: f, path: filepath.Join(dir, name), file: &f.(*walfs.File).File, allocated: int64(size)}, nil
}

// OpenWriter opens the file of the newest segment.
func (v logFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := v.FS.OpenWriter(dir, name)
	if err != nil {
		return nil, err
	}
	file := f.(*os.File)
	info, err := file.Stat()
	if err != nil {
		file.Close()
		return nil, err
	}
	return &logFile{WritableFile: f, path: file.Name(), file: file, allocated: info.Size()}, nil
}

// Delete removes the file of a segment, if it exists, without an fsync. A power failure may bring the file back, but no list names it,
// and no later segment has its id. raft-wal removes such files at the start.
func (logFS) Delete(dir, name string) error {
	path := filepath.Join(dir, name)
	if err := os.Remove(path); err != nil && !IsNotExist(err) {
		return err
	}
	return afterFileOp(opRemove, path, 0, nil)
}

// logFile is the file of the newest segment. The bytes behind the last append have no meaning.
type logFile struct {
	types.WritableFile
	path      string
	file      *os.File
	allocated int64 // length in bytes
	zeroed    int64 // end of the blocks that have been written
	synced    bool  // the file's metadata is durable
}

var zeros [zeroAheadBytes]byte

// WriteAt appends b at an offset, and zeros behind it if b ends in new blocks. It ignores an error of the zeros, which the
// next append returns.
func (f *logFile) WriteAt(b []byte, at int64) (int, error) {
	if f.zeroed == 0 { // the first write: see rule 2 in housekeeping.go
		if err := SyncDir(filepath.Dir(f.path)); err != nil {
			return 0, err
		}
	}
	n, err := f.write(b, at)
	end := at + int64(n)
	if err != nil || end <= f.zeroed {
		return n, err
	}
	ahead := max(min(f.allocated-end, zeroAheadBytes), 0)
	_, _ = f.write(zeros[:ahead], end)
	f.zeroed = end + ahead
	return n, nil
}

func (f *logFile) write(b []byte, at int64) (int, error) {
	n, err := f.WritableFile.WriteAt(b, at)
	return n, errors.Join(err, afterFileOp(opWrite, f.path, at, b[:n]))
}

// Sync makes all writes durable.
func (f *logFile) Sync() error {
	sync := f.file.Sync // raft-wal's Sync would fsync the directory again
	if f.synced {
		sync = func() error { return fdatasync(f.file) }
	}
	err := errors.Join(sync(), afterFileOp(opSync, f.path, 0, nil))
	f.synced = f.synced || err == nil
	return err
}

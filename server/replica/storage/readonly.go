package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/hashicorp/raft"
	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

var errReadOnly = errors.New("the directory is open for reading only")

// OpenDirectoryReadOnly opens an existing directory, and neither creates nor changes a file in it. Open and Stores.Check verify it
// as they do for a node, and make their repairs in memory. The stores can only be read. It returns an error at once if a node uses the
// directory.
func OpenDirectoryReadOnly(dir string) (*Directory, error) {
	d := &Directory{dir: dir, readOnly: true}
	var err error
	d.lock, err = os.Open(d.Path(LockFile))
	switch {
	case IsNotExist(err) && exists(dir): // a copy, which no node has used
		return d, nil
	case err != nil:
		return nil, fmt.Errorf("data directory: %w", err)
	}
	if err := d.flock(syscall.LOCK_SH); err != nil {
		return nil, err
	}
	return d, nil
}

// emptyLog stands in for a log that a node would create or empty at its start.
type emptyLog struct{ *raft.InmemStore }

func newEmptyLog() emptyLog { return emptyLog{raft.NewInmemStore()} }

// Close does nothing.
func (emptyLog) Close() error { return nil }

// readOnlyFS shows raft-wal the segments as they would be after the repairs of a start.
type readOnlyFS struct {
	*walfs.FS
	tailEnd int64 // of the last whole batch in the newest segment
}

func (v *readOnlyFS) cutTail(_ string, end int64) error {
	v.tailEnd = end
	return nil
}

// ListDir returns no names. raft-wal lists the segments only to delete unused ones.
func (*readOnlyFS) ListDir(string) ([]string, error) { return nil, nil }

// Delete returns an error.
func (*readOnlyFS) Delete(string, string) error { return errReadOnly }

// Create returns an empty file that is on no disk.
func (*readOnlyFS) Create(string, string, uint64) (types.WritableFile, error) {
	return readOnlyFile{bytes.NewReader(nil), io.NopCloser(nil)}, nil
}

// OpenWriter opens the whole batches of the newest segment for reading.
func (v *readOnlyFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := os.Open(filepath.Join(dir, name))
	if err != nil {
		return nil, err
	}
	return readOnlyFile{zeroPadded{io.NewSectionReader(f, 0, v.tailEnd)}, f}, nil
}

// zeroPadded reads zeros after the end of a file, as the newest segment has them after its last batch.
type zeroPadded struct{ io.ReaderAt }

// ReadAt fills b.
func (r zeroPadded) ReadAt(b []byte, at int64) (int, error) {
	n, err := r.ReaderAt.ReadAt(b, at)
	clear(b[n:])
	return len(b), ignoreEOF(err)
}

// readOnlyFile is a segment that refuses writes.
type readOnlyFile struct {
	io.ReaderAt
	io.Closer
}

// WriteAt returns an error.
func (readOnlyFile) WriteAt([]byte, int64) (int, error) { return 0, errReadOnly }

// Sync returns an error.
func (readOnlyFile) Sync() error { return errReadOnly }

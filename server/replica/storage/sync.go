package storage

import (
	"errors"
	"os"
)

// afterFileOp is called after each operation on the files of the log, and its error fails the operation. Tests replace it to
// cut the power between two operations and to fail an fsync.
var afterFileOp = func(op fileOp, path string, at int64, data []byte) error { return nil }

type fileOp string

const (
	opCreate fileOp = "create"
	opWrite  fileOp = "write"
	opRename fileOp = "rename"
	opRemove fileOp = "remove"
	opSync   fileOp = "sync"
)

// rewriteAndSync writes the first size bytes of a file once more and fsyncs them. After a failed fsync the kernel keeps the
// written pages and marks them clean: a restarted node would read entries that are on no disk, and acknowledge them.
func rewriteAndSync(path string, size int64) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	block := make([]byte, min(size, 1<<20))
	for at := int64(0); at < size; {
		n, err := f.ReadAt(block[:min(size-at, int64(len(block)))], at)
		if n == 0 {
			return err
		}
		if _, err := f.WriteAt(block[:n], at); err != nil {
			return err
		}
		if err := afterFileOp(opWrite, path, at, block[:n]); err != nil {
			return err
		}
		at += int64(n)
	}
	return errors.Join(f.Sync(), afterFileOp(opSync, path, 0, nil))
}

// SyncDir fsyncs a directory. The names of the files that were created, renamed or removed in it are durable then.
func SyncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), afterFileOp(opSync, dir, 0, nil), f.Close())
}

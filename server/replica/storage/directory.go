package storage

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// LockFile is locked by the process that uses the directory.
const LockFile = "LOCK"

// Directory is a Disk in a directory, which only one process can use at a time.
type Directory struct {
	dir         string
	lock        *os.File
	segmentSize int  // of the log, in bytes; 0 means segmentBytes
	readOnly    bool // see OpenDirectoryReadOnly
	created     int  // how many directories OpenDirectory has created, from dir upwards
}

var _ Disk = (*Directory)(nil)

// OpenDirectory locks a directory and creates it if it doesn't exist. It returns an error at once if another process uses it.
func OpenDirectory(dir string) (*Directory, error) {
	created, err := createDir(dir)
	d := &Directory{dir: dir, created: len(created)}
	if err == nil {
		d.lock, err = os.OpenFile(d.Path(LockFile), os.O_RDWR|os.O_CREATE, 0o600)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("data directory: %w", err), d.removeCreated())
	}
	if err := d.flock(syscall.LOCK_EX); err != nil {
		return nil, err
	}
	return d, nil
}

// flock locks the open lock file, or closes it and returns an error.
func (d *Directory) flock(how int) error {
	err := syscall.Flock(int(d.lock.Fd()), how|syscall.LOCK_NB)
	if err == nil {
		return nil
	}
	d.lock.Close()
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return fmt.Errorf("data directory %s is in use by another process", d.dir)
	}
	return fmt.Errorf("data directory %s: lock: %w", d.dir, err)
}

// createDir creates a directory and makes its path durable. If a power failure removed the directory, the node would start as a
// new one and vote a second time in the same term.
func createDir(dir string) (created []string, err error) {
	for at := filepath.Clean(dir); !exists(at) && at != filepath.Dir(at); at = filepath.Dir(at) {
		created = append(created, at)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return created, err
	}
	for _, at := range created {
		if err := SyncDir(filepath.Dir(at)); err != nil {
			return created, err
		}
	}
	if len(created) == 0 {
		// The process that created it may have ended before its fsync. The error is ignored: this process may lack the permission
		// to open the parent.
		_ = SyncDir(filepath.Dir(dir))
	}
	return created, nil
}

// removeCreated removes the directories that OpenDirectory has created, if they are empty.
func (d *Directory) removeCreated() error {
	for i, dir := 0, filepath.Clean(d.dir); i < d.created; i, dir = i+1, filepath.Dir(dir) {
		if info, err := os.Lstat(dir); err != nil || !info.IsDir() {
			continue
		}
		if err := os.Remove(dir); err != nil {
			return err
		}
	}
	return nil
}

// ReadOnly returns a view of the directory that changes nothing. Its stores have no term and no vote, which only a running node needs.
// The directory stays open, and only it is closed.
func (d *Directory) ReadOnly() *Directory {
	view := *d
	view.readOnly = true
	return &view
}

// Path returns the path of a file in the directory.
func (d *Directory) Path(name string) string { return filepath.Join(d.dir, name) }

// Close releases the lock.
func (d *Directory) Close() { d.lock.Close() }

// A small file, which is every file named *.json, ends with a checksum line: "crc32c", a space, and eight hexadecimal digits. They are
// the CRC-32C (Castagnoli) of all bytes before that line. The file is written under a temporary name, fsynced and renamed.
const (
	checksumLine      = "crc32c %08x\n"
	checksumLineBytes = 16
	smallFileSyncs    = 2 // of the file and of the directory
)

// Read returns the content of a small file without its checksum, which it verifies.
func (d *Directory) Read(name string) ([]byte, error) {
	data, err := os.ReadFile(d.Path(name))
	if err != nil {
		return nil, err
	}
	at := len(data) - checksumLineBytes
	if at < 0 || string(data[at:]) != fmt.Sprintf(checksumLine, crc32.Checksum(data[:at], castagnoli)) {
		return nil, fmt.Errorf("%s is damaged or truncated; %s", d.Path(name), RejoinAdvice)
	}
	return data[:at], nil
}

// Write replaces the content of a small file atomically. It is durable when Write returns.
func (d *Directory) Write(name string, data []byte) error {
	if d.readOnly {
		return fmt.Errorf("%s: %w", d.Path(name), errReadOnly)
	}
	tmp := d.Path(name + tempSuffix)
	if err := writeSmallFile(tmp, data); err != nil {
		return err
	}
	if err := os.Rename(tmp, d.Path(name)); err != nil {
		return err
	}
	return SyncDir(d.dir)
}

// writeSmallFile writes data and its checksum to a file, and fsyncs it.
func writeSmallFile(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(fmt.Appendf(data[:len(data):len(data)], checksumLine, crc32.Checksum(data, castagnoli)))
	if err == nil {
		err = errors.Join(f.Sync(), afterFileOp(opSync, path, 0, nil))
	}
	return errors.Join(err, f.Close())
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// storeFiles are the files and folders of raft's stores.
var storeFiles = []string{walDir, boltLogFile, StableFile, SnapshotDir, highWaterFile}

// IsStore returns true if name is a file or folder of raft's stores.
func IsStore(name string) bool { return slices.Contains(storeFiles, name) }

// FindData returns the path of an existing file, one of names or of raft's stores. It returns false if there is none.
func (d *Directory) FindData(names ...string) (path string, found bool) {
	for _, name := range append(names, storeFiles...) {
		if exists(d.Path(name)) {
			return d.Path(name), true
		}
	}
	return "", false
}

// RemoveData removes the files names and raft's stores.
func (d *Directory) RemoveData(names ...string) error {
	var errs []error
	for _, name := range append(names, storeFiles...) {
		errs = append(errs, os.RemoveAll(d.Path(name)), os.RemoveAll(d.Path(name+tempSuffix)))
	}
	return errors.Join(errs...)
}

// Discard removes the files names, raft's stores, the lock file, and the directories that OpenDirectory has created. Only Close may
// follow it.
func (d *Directory) Discard(names ...string) error {
	if err := d.RemoveData(append(names, LockFile)...); err != nil {
		return err
	}
	return d.removeCreated()
}

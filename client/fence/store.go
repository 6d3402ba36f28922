package fence

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
)

// A Store keeps the highest token of each resource name across restarts, for
// [NewDurableGates]. [OpenDir] and [Table.Store] return implementations.
type Store interface {
	// Raise records token for name, and returns nil once the record is durable. If a
	// higher token is recorded, it changes nothing and returns an error that wraps
	// ErrOldToken. It must be safe for concurrent use.
	Raise(ctx context.Context, name string, token int64) error
}

// OpenDir returns a [Store] that keeps one small file for each name in the directory
// path. It creates the directory if necessary; the parent must exist. Only one Store at
// a time may use a directory.
func OpenDir(path string) (Store, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	switch err := os.Mkdir(path, 0o700); {
	case err == nil:
		if err := syncDir(filepath.Dir(path)); err != nil {
			return nil, err
		}
	case !errors.Is(err, fs.ErrExist):
		return nil, err
	}
	if info, err := os.Stat(path); err != nil {
		return nil, err
	} else if !info.IsDir() {
		return nil, fmt.Errorf("fence: %s is not a directory", path)
	}
	return &dirStore{path: path}, nil
}

type dirStore struct {
	mu   sync.Mutex // makes reading and replacing a file one step
	path string
}

func (d *dirStore) Raise(_ context.Context, name string, token int64) error {
	if token < 1 {
		return ErrNoToken
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	// A name can have any length and any bytes.
	file := filepath.Join(d.path, fmt.Sprintf("%x", sha256.Sum256([]byte(name))))
	switch data, err := os.ReadFile(file); {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	default:
		highest, err := strconv.ParseInt(strings.TrimSpace(string(data)), 10, 64)
		if err != nil {
			return fmt.Errorf("fence: %s is corrupt: %w", file, err)
		}
		if token < highest {
			return fmt.Errorf("%w: %d after %d", ErrOldToken, token, highest)
		}
	}
	return replaceFile(file, strconv.FormatInt(token, 10)+"\n")
}

// replaceFile writes a file durably. A crash leaves either the old or the new content.
func replaceFile(file, content string) error {
	f, err := os.Create(file + ".new")
	if err != nil {
		return err
	}
	_, err = f.WriteString(content)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), file); err != nil {
		return err
	}
	return syncDir(filepath.Dir(file))
}

func syncDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil // Windows can't sync a directory.
	}
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// datedName is the layout of the file names of --keep, which sort by time.
const datedName = "redfence-20060102T150405Z.backup"

func datedFile(dir string, now time.Time) string {
	return filepath.Join(dir, now.UTC().Format(datedName))
}

// prune removes the oldest dated files beside a new one until keep are left. The new one stays, whatever the clock was.
func prune(file string, keep int) error {
	dir := filepath.Dir(file)
	if err := syncDirectory(dir); err != nil { // a crash must not keep the removals and lose the new name
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		at, err := time.Parse(datedName, e.Name())
		return err != nil || at.Format(datedName) != e.Name() || !e.Type().IsRegular() || e.Name() == filepath.Base(file)
	})
	for _, e := range others[:max(len(others)-(keep-1), 0)] {
		if err := os.Remove(filepath.Join(dir, e.Name())); err != nil && !os.IsNotExist(err) {
			return fmt.Errorf("%s is complete, but an old backup stays: %w", file, err)
		}
	}
	return nil
}

func syncDirectory(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer func() { _ = d.Close() }() // it was only read
	return d.Sync()
}

package backup

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// datedName is the layout of the file names of --keep, which sort by time.
const datedName = "redfence-20060102T150405Z.backup"

// abandonedAfter is the age at which an incomplete file belongs to no running backup.
const abandonedAfter = 24 * time.Hour

// datedFile returns the name of a new backup. It creates the directory but not its parent, which may be a volume that isn't mounted.
func datedFile(dir string, now time.Time) (string, error) {
	if err := os.Mkdir(dir, 0o750); err != nil && !os.IsExist(err) {
		return "", err
	}
	return filepath.Join(dir, now.UTC().Format(datedName)), nil
}

// dateOf returns the time in the name of a dated file.
func dateOf(name string) (time.Time, bool) {
	at, err := time.Parse(datedName, name)
	return at, err == nil && at.Format(datedName) == name
}

// isAbandoned reports whether a file is the temporary one of a backup that was killed.
func isAbandoned(name string) bool {
	name, hidden := strings.CutPrefix(strings.TrimSuffix(name, filepath.Ext(name)), ".")
	at, dated := dateOf(name)
	return hidden && dated && time.Since(at) > abandonedAfter
}

// prune removes the oldest dated files with a suffix beside a new one, until keep are left. The new one stays, whatever the clock was.
func prune(file, suffix string, keep int) error {
	dir := filepath.Dir(file)
	if err := syncDirectory(dir); err != nil { // a crash must not keep the removals and lose the new name
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var older, abandoned []string
	for _, e := range entries {
		name, hasSuffix := strings.CutSuffix(e.Name(), suffix)
		switch _, dated := dateOf(name); {
		case !e.Type().IsRegular() || e.Name() == filepath.Base(file):
		case dated && hasSuffix:
			older = append(older, e.Name())
		case isAbandoned(e.Name()):
			abandoned = append(abandoned, e.Name())
		}
	}
	for _, name := range append(abandoned, older[:max(len(older)-(keep-1), 0)]...) {
		if err := os.Remove(filepath.Join(dir, name)); err != nil && !os.IsNotExist(err) {
			return fmt.Errorf("%s is complete, but an old backup could not be removed: %w", file, err)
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

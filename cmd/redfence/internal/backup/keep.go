package backup

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/server/replica"
)

// datedName is the layout of the file names of --keep, which sort by time.
const datedName = "redfence-20060102T150405Z.backup"

// abandonedAfter is the age at which an incomplete file belongs to no running backup.
const abandonedAfter = 24 * time.Hour

// datedFile returns an unused name for a new backup, and a hidden file that reserves it until the caller removes that: another cluster's
// backup may begin in the same second. It creates the directory but not its parent, which may be a volume that isn't mounted.
func datedFile(dir string, now time.Time) (file, reservation string, err error) {
	if err := os.Mkdir(dir, 0o750); err != nil && !os.IsExist(err) {
		return "", "", err
	}
	for ; ; now = now.Add(time.Second) {
		name := now.UTC().Format(datedName)
		file, reservation = filepath.Join(dir, name), filepath.Join(dir, "."+name+".reserved")
		f, err := os.OpenFile(reservation, os.O_CREATE|os.O_EXCL, 0o600)
		if os.IsExist(err) {
			continue
		}
		if err != nil {
			return "", "", err
		}
		f.Close()
		if _, err := os.Lstat(file); err != nil {
			return file, reservation, nil
		}
		_ = os.Remove(reservation) // or else prune does
	}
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

// prune removes the oldest dated files with a suffix beside a new one, until keep of its cluster are left. The new one stays, whatever the
// clock was. A file whose cluster is unknown stays too, unless it and the new one were both rejected.
func prune(file, suffix string, keep int, warnings io.Writer) error {
	dir := filepath.Dir(file)
	if err := syncDirectory(dir); err != nil { // a crash must not keep the removals and lose the new name
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var older, abandoned, foreign []string
	cluster := replica.BackupCluster(file)
	for _, e := range entries {
		name, hasSuffix := strings.CutSuffix(e.Name(), suffix)
		switch _, dated := dateOf(name); {
		case !e.Type().IsRegular() || e.Name() == filepath.Base(file):
		case dated && hasSuffix && (cluster == "" && suffix == "" || replica.BackupCluster(filepath.Join(dir, e.Name())) != cluster):
			foreign = append(foreign, e.Name())
		case dated && hasSuffix:
			older = append(older, e.Name())
		case isAbandoned(e.Name()):
			abandoned = append(abandoned, e.Name())
		}
	}
	if n := len(foreign); n > 0 {
		fmt.Fprintf(warnings, "warning: kept %s of another or an unknown cluster, up to %s: delete those that you no longer need\n",
			terminal.Plural(int64(n), "backup"), foreign[n-1])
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

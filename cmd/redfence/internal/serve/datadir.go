package serve

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
)

// privateTmp matches the paths that PrivateTmp= of deploy/redfence.service replaces.
var privateTmp = regexp.MustCompile(`^(/var)?/tmp(/|$)`)

// checkDataDir returns an error if a node that uses dir in place of its package's default could forget locks. Data in both directories
// is refused, too: earlier packages ignored the setting, so dir may be a stale copy, and only the operator knows.
func checkDataDir(dir, packaged string) error {
	switch {
	case isSameDir(dir, packaged):
		return nil
	case underSystemd() && privateTmp.MatchString(filepath.Clean(dir)) && !privateTmp.MatchString(packaged):
		return fmt.Errorf("data-dir is %s, which the unit's PrivateTmp=yes empties at each stop: choose another directory, or remove the setting to use %s", dir, packaged)
	case !mayHaveData(packaged):
		return nil
	case !mayHaveData(dir):
		return fmt.Errorf("data-dir %[1]s has no data, but the package's default directory %[2]s has: an empty node could grant held locks again. "+
			"Remove the setting (data-dir in the file, or REDFENCE_DATA_DIR), or move the contents of %[2]s to %[1]s", dir, packaged)
	}
	return fmt.Errorf("both data-dir %[1]s and the package's default directory %[2]s have data, or can't be read: stale data could grant held locks again. "+
		"If the node last ran in %[2]s, as under earlier packages, remove the setting (data-dir in the file, or REDFENCE_DATA_DIR). "+
		"If %[1]s is up to date, move the contents of %[2]s aside", dir, packaged)
}

// isSameDir reports whether two paths lead to one directory, also through a link or a bind mount.
func isSameDir(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return a == b || errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

// mayHaveData reports whether a directory has a node's files (docs/format.md#data-directory), or can't be read. Other files, such as
// lost+found, don't count.
func mayHaveData(dir string) bool {
	return slices.ContainsFunc([]string{"node.json", "stable.json", "log.end"}, func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return !errors.Is(err, os.ErrNotExist)
	})
}

// explainReadOnly adds the remedy to an error that the unit's sandbox may have caused: with the data, the audit log or the Unix socket.
func explainReadOnly(err error) error {
	if !underSystemd() || !errors.Is(err, syscall.EROFS) {
		return err
	}
	return fmt.Errorf("%w. If the unit's ProtectSystem=strict is the cause, create the directory, and add it to ReadWritePaths= "+
		"with systemctl edit redfence: see docs/install.md#moving-the-data", err)
}

func underSystemd() bool { return os.Getenv("INVOCATION_ID") != "" }

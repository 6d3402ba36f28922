package backup

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/redfence/redfence/server/replica"
)

// rejectedSuffix ends the name of a backup that restore would refuse.
const rejectedSuffix = ".rejected"

var errRejected = errors.New("redfence restore would refuse this backup")

// check returns errRejected, with the reason, if restore would refuse a backup. A newer format only gets a warning.
func check(backup io.Reader, warnings io.Writer) error {
	newer, err := replica.CheckBackupFrom(backup)
	if err != nil {
		return fmt.Errorf("%w: %w", errRejected, err)
	}
	if newer {
		fmt.Fprintln(warnings, "warning: the backup has a newer format than this binary reads, so its records were not checked: upgrade this binary")
	}
	return nil
}

// publish renames a complete backup to file, or to a name with rejectedSuffix if it fails the check.
func publish(f *os.File, size int64, file string, warnings io.Writer) error {
	rejected := check(io.NewSectionReader(f, 0, size), warnings)
	if rejected == nil {
		return os.Rename(f.Name(), file)
	}
	if err := os.Rename(f.Name(), file+rejectedSuffix); err != nil {
		return fmt.Errorf("%v\nfailed to keep the file: %w", rejected, err)
	}
	return fmt.Errorf("%w\nthe file is kept as %s", rejected, file+rejectedSuffix)
}

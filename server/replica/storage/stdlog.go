package storage

import (
	"cmp"
	"fmt"
	"log"
	"os"
)

// init restores the defaults of the standard logger. raft-wal links coreos/pkg/capnslog, which has cleared the logger's flags and replaced
// its output. Settings that the program has made since then stay.
func init() {
	if fmt.Sprintf("%T", log.Writer()) == "capnslog.packageWriter" {
		log.SetOutput(os.Stderr)
		log.SetFlags(cmp.Or(log.Flags(), log.LstdFlags))
	}
}

package storage

import (
	"errors"
	"io/fs"
	"log/slog"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Disk stores the data of one node at a time: small files and raft's stores. It is a Directory, or a Memory in simulations.
type Disk interface {
	// Read returns the content of a small file. The error matches fs.ErrNotExist if there is no such file. A damaged file
	// is an error, too.
	Read(name string) ([]byte, error)
	// Write replaces the content of a small file atomically. It is durable when Write returns.
	Write(name string, data []byte) error
	// Path returns the path of a file for messages.
	Path(name string) string
	// Open opens raft's stores, with a log of the given kind, WAL or Bolt.
	Open(kind string, log *slog.Logger, raftLog hclog.Logger) (*Stores, error)
	// Close releases the disk for another node.
	Close()
}

// Kinds of logs.
const (
	WAL  = "wal"
	Bolt = "bolt"
)

// Files of raft's stores.
const (
	walDir        = "log"
	boltLogFile   = "log.db"
	highWaterFile = "log.end"
	StableFile    = "stable.json"
	SnapshotDir   = "snapshots"
)

// LogName returns the name of the file or folder that contains a log of the given kind.
func LogName(kind string) string {
	if kind == Bolt {
		return boltLogFile
	}
	return walDir
}

// RejoinAdvice is the advice in each error about lost data. It doesn't tell the operator of a single node to delete the only copy.
const RejoinAdvice = "where a majority of other nodes runs, empty the whole directory to let it join anew; " +
	"of a cluster of one node this is the only copy: keep it"

// Stores are the three stores that raft requires.
type Stores struct {
	Log       *Log
	Stable    raft.StableStore
	Snapshots SnapshotStore
	Close     func() error // closes the log

	disk     Disk
	votes    *fileStableStore // beneath Stable
	readOnly bool
}

// SnapshotStore is raft's snapshot store with a check for the start of a node.
type SnapshotStore interface {
	raft.SnapshotStore
	// Check verifies all snapshots and renames corrupt ones. It returns the paths of all renamed ones, those of earlier
	// starts included.
	Check() (corrupt []string, err error)
}

// IsNotExist returns true if an error means that a file doesn't exist.
func IsNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }

package storage

import (
	"fmt"
	"os"
	"time"

	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
)

// boltFile is the one file of a log in bolt.
type boltFile struct {
	path    string
	written uint64 // bytes since begunFile last returned true
}

var _ entryFiles = (*boltFile)(nil)

func (b *boltFile) firstError() error { return nil }

func (b *boltFile) fileOf(uint64) string { return b.path }

// appendSyncs counts the fsyncs of the pages and of the meta page.
func (b *boltFile) appendSyncs() int { return 2 }

// begunFile returns true each segmentBytes, as if the file had segments.
func (b *boltFile) begunFile(written uint64) bool {
	b.written += written
	if b.written < segmentBytes {
		return false
	}
	b.written = 0
	return true
}

// openBoltLog opens or creates a log in bolt. It returns an error if the file is missing though the log has had entries.
func openBoltLog(path string, mark *highWaterMark, readOnly bool) (logStore, entryFiles, error) {
	switch _, _, begun := mark.get(); {
	case begun && !exists(path):
		return nil, nil, fmt.Errorf("%s is missing: this node's raft log is lost; %s", path, RejoinAdvice)
	case !begun && readOnly:
		return newEmptyLog(), &boltFile{path: path}, nil
	case !begun: // a crash may have left an incomplete file
		if err := os.RemoveAll(path); err != nil {
			return nil, nil, err
		}
	}
	mark.syncFirst = true // or the removal above could hit acknowledged entries
	store, err := openBolt(path, readOnly)
	if err != nil {
		return nil, nil, fmt.Errorf("log %s: %w; %s", path, err, RejoinAdvice)
	}
	return store, &boltFile{path: path}, nil
}

// openBolt opens or creates a bolt file. It checks the pages first: bolt trusts them, and panics over damaged ones in
// goroutines of its own.
func openBolt(path string, readOnly bool) (store *raftboltdb.BoltStore, err error) {
	if info, err := os.Stat(path); err == nil {
		err = checkBolt(path)
		if err == nil && !readOnly {
			err = rewriteAndSync(path, info.Size())
		}
		if err != nil {
			return nil, err
		}
	}
	var file *os.File
	defer func() {
		if err != nil && file != nil {
			file.Close() // a panic leaves it open and locked
		}
	}()
	defer panicToError(&err)()
	return raftboltdb.New(raftboltdb.Options{
		Path: path,
		// The freelist is rebuilt at the start instead of written with each commit.
		// The map finds free pages fast in a file that was once large.
		BoltOptions: &bbolt.Options{
			Timeout: time.Second, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType, ReadOnly: readOnly,
			OpenFile: func(name string, flag int, mode os.FileMode) (*os.File, error) {
				file, err = os.OpenFile(name, flag, mode)
				return file, err
			},
		},
		MsgpackUseNewTimeFormat: true,
	})
}

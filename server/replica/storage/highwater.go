package storage

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"sync"
)

// highWaterMark is the file log.end, which shows at a start whether entries are lost. It records the last index that the log or
// a snapshot has reached, and the last index of the log itself. It is safe for concurrent use.
//
// The file is written after each append, without an fsync, so it never records an entry that the log lacks. After a killed
// process it is exact. After a power failure it is as of the last fsync or later.
//
// The file is fsynced after the first append to a segment, at least every 16 MiB, before the log is shortened, when a snapshot replaces
// the log, and when the process exits. A node whose log and snapshots end before the mark has lost data, and refuses to start.
//
// The file has two sectors, at bytes 0 and 512. They are written in turn, so one is always intact, and the intact one with more writes is
// valid. Numbers are big-endian:
//
//	magic      8 bytes  "RFEND1", a line feed and a zero byte
//	writes     8 bytes  the number of writes so far
//	index      8 bytes  the highest entry that the log or a snapshot has reached
//	lastIndex  8 bytes  the last entry of the log, or 0 if a snapshot has replaced the whole log
//	checksum   4 bytes  CRC-32C (Castagnoli) of the fields above
type highWaterMark struct {
	path       string
	file       *os.File      // nil in a read-only directory
	syncFirst  bool          // the first append waits until its record is durable
	syncing    chan struct{} // full during an fsync: the kernel would report an error to only one of two at a time
	background sync.WaitGroup

	mu        sync.Mutex // never held during an fsync, since each append needs it
	syncErr   error      // of the first fsync that failed
	writes    uint64     // the newer sector has the higher number
	index     uint64     // of the last entry in the log or in a snapshot
	lastIndex uint64     // of the log, 0 after a snapshot replaced all of it
}

const (
	highWaterMagic       = "RFEND1\n\x00"
	highWaterSectorBytes = 512 // a torn write damages only one sector
	highWaterRecordBytes = 36  // magic, writes, index, lastIndex, checksum
)

// createHighWaterMark creates the file. It must exist before the log does.
func createHighWaterMark(path string) (*highWaterMark, error) {
	f, err := os.OpenFile(path+tempSuffix, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return nil, fmt.Errorf("log high-water mark: %w", err)
	}
	m := &highWaterMark{path: path, file: f, syncing: make(chan struct{}, 1)}
	err = errors.Join(f.Truncate(2*highWaterSectorBytes), m.write(), m.sync())
	if err == nil {
		err = os.Rename(path+tempSuffix, path)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("log high-water mark %s: %w", path, err), f.Close())
	}
	return m, nil
}

// loadHighWaterMark opens the file and reads the newer of its whole sectors.
func loadHighWaterMark(path string, readOnly bool) (*highWaterMark, error) {
	flag := os.O_RDWR
	if readOnly {
		flag = os.O_RDONLY
	}
	f, err := os.OpenFile(path, flag, 0)
	if err != nil {
		return nil, fmt.Errorf("log high-water mark: %w", err)
	}
	m := &highWaterMark{path: path, file: f, syncing: make(chan struct{}, 1)}
	whole := false
	for sector := range int64(2) {
		var b [highWaterRecordBytes]byte
		if _, err := f.ReadAt(b[:], sector*highWaterSectorBytes); err != nil || string(b[:8]) != highWaterMagic ||
			binary.BigEndian.Uint32(b[32:]) != crc32.Checksum(b[:32], castagnoli) {
			continue
		}
		if writes := binary.BigEndian.Uint64(b[8:]); !whole || writes > m.writes {
			m.writes, whole = writes, true
			m.index, m.lastIndex = binary.BigEndian.Uint64(b[16:]), binary.BigEndian.Uint64(b[24:])
		}
	}
	if !whole {
		return nil, errors.Join(fmt.Errorf("%s is damaged: the raft log can't be checked for lost entries; %s", path, RejoinAdvice), f.Close())
	}
	if readOnly {
		m.file = nil
		return m, f.Close()
	}
	if m.writes > 1 {
		err = errors.Join(m.write(), m.sync()) // for the reason that rewriteAndSync gives
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("log high-water mark %s: %w", path, err), f.Close())
	}
	return m, nil
}

func (m *highWaterMark) write() error {
	m.writes++
	var b [highWaterRecordBytes]byte
	copy(b[:], highWaterMagic)
	binary.BigEndian.PutUint64(b[8:], m.writes)
	binary.BigEndian.PutUint64(b[16:], m.index)
	binary.BigEndian.PutUint64(b[24:], m.lastIndex)
	binary.BigEndian.PutUint32(b[32:], crc32.Checksum(b[:32], castagnoli))
	at := int64(m.writes%2) * highWaterSectorBytes
	_, err := m.file.WriteAt(b[:], at)
	return errors.Join(err, afterFileOp(opWrite, m.path, at, b[:]))
}

// get returns the last index of log and snapshots, the last index of the log, and whether the log has ever had an entry.
func (m *highWaterMark) get() (index, lastIndex uint64, begun bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.index, m.lastIndex, m.writes > 1
}

// advance records the last entry of a durable append. With sync it starts an fsync, and a later call returns its error.
//
// The append doesn't wait for that fsync. A power failure meanwhile leaves a lower mark, as after any other append. The entries are
// durable without the mark, and a start accepts a log that is longer.
func (m *highWaterMark) advance(index uint64, sync bool) error {
	_, _, begun := m.get()
	switch err := m.record(index, index); {
	case err != nil:
		return err
	case !begun && m.syncFirst:
		return m.sync()
	case sync:
		m.background.Go(func() { _ = m.sync() })
	}
	return nil
}

// truncate records durably that index will be the last entry of the log.
func (m *highWaterMark) truncate(index uint64) error { return cmp.Or(m.record(index, index), m.sync()) }

// clear records durably that the log will be empty, because a snapshot replaces it.
func (m *highWaterMark) clear(snapshotIndex uint64) error {
	return cmp.Or(m.record(snapshotIndex, 0), m.sync())
}

func (m *highWaterMark) record(index, lastIndex uint64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.index, m.lastIndex = index, lastIndex
	return cmp.Or(m.syncErr, m.write())
}

// sync makes the earlier records durable. It returns an error if this fsync or an earlier one has failed.
func (m *highWaterMark) sync() error {
	if m.file == nil {
		return errReadOnly
	}
	m.syncing <- struct{}{}
	defer func() { <-m.syncing }()
	err := errors.Join(m.file.Sync(), afterFileOp(opSync, m.path, 0, nil))
	m.mu.Lock()
	defer m.mu.Unlock()
	m.syncErr = cmp.Or(m.syncErr, err)
	return m.syncErr
}

func (m *highWaterMark) close() error {
	if m.file == nil {
		return nil
	}
	m.background.Wait()
	return errors.Join(m.sync(), m.file.Close())
}

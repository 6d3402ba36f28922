package incident

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/redfence/redfence/internal/sleep"
)

const (
	// A journal is rewritten as a whole. It then waits for saveInterval, and for as long as its size takes at saveRate bytes a second, so
	// that it doesn't slow down the log on the same disk.
	saveInterval = 2 * time.Second
	saveRate     = 100 << 10
	// diskReserve is the free space that journals leave to the log.
	diskReserve = 128 << 20
)

// encode returns the gob encoding of v, followed by its CRC-32 in big-endian order.
func encode(v any) []byte {
	var b bytes.Buffer
	_ = gob.NewEncoder(&b).Encode(v) // it fails only for unsupported types, and decode refuses the result
	return binary.BigEndian.AppendUint32(b.Bytes(), crc32.ChecksumIEEE(b.Bytes()))
}

func decode(data []byte, v any) error {
	n := len(data) - crc32.Size
	if n < 0 || crc32.ChecksumIEEE(data[:n]) != binary.BigEndian.Uint32(data[n:]) {
		return errors.New("checksum mismatch")
	}
	return gob.NewDecoder(bytes.NewReader(data[:n])).Decode(v)
}

func (r *Recorder) path(journal int) string {
	return filepath.Join(r.cfg.Dir, journalEvents[journal][0]+".gob")
}

func (r *Recorder) load() {
	for i := range r.journals {
		var j journal
		data, err := os.ReadFile(r.path(i))
		if err == nil {
			err = decode(data, &j.page)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			r.log.Warn("ignoring an unreadable lock history file; locks are not affected", "file", r.path(i), "error", err)
		}
		if err != nil || len(j.Spans) == 0 {
			continue
		}
		for _, x := range j.Records {
			j.bytes += sizeOf(x)
		}
		j.loadedUpTo = j.Spans[len(j.Spans)-1].To.Index
		r.journals[i] = j
	}
}

// Disk describes the data directory.
type Disk struct {
	Snapshots func() uint64 // how many the node has taken
	Space     func() (free, total uint64, err error)
}

// Save writes the journals until stop is closed, and once more then. It writes a journal after its records have changed. It also writes
// it after a snapshot, since the node won't replay the entries before that, and must know that it has seen them.
func (r *Recorder) Save(disk Disk, stop <-chan struct{}) {
	var files [len(journalEvents)]struct {
		snapshots uint64
		notBefore time.Time
	}
	for running := true; running; {
		running = sleep.For(time.Second, stop)
		r.completeLatest()
		for i := range slices.Backward(files[:]) { // overruns first
			f, snapshots := &files[i], disk.Snapshots()
			if running && time.Now().Before(f.notBefore) || snapshots == f.snapshots && r.unsaved(i) == 0 {
				continue
			}
			p, puts := r.pageOf(i)
			data := encode(&p)
			err := r.write(i, data, disk)
			f.notBefore = time.Now().Add(saveInterval + time.Duration(len(data))*time.Second/saveRate)
			r.mu.Lock()
			if err == nil {
				f.snapshots, r.journals[i].saved = snapshots, puts
			} else {
				r.counts.writeErrors++
				r.log.WarnLimited("failed to save the lock history; a restart may lose records, but locks are not affected", "error", err)
			}
			r.mu.Unlock()
		}
	}
}

// unsaved returns how many records of a journal are not on disk, at most.
func (r *Recorder) unsaved(journal int) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	j := &r.journals[journal]
	return min(j.puts-j.saved, uint64(len(j.Records)))
}

// write replaces a journal's file atomically.
func (r *Recorder) write(journal int, data []byte, disk Disk) error {
	if free, _, err := disk.Space(); err == nil && free < diskReserve {
		return fmt.Errorf("the disk has less than %d MiB free, which are left to the Raft log", diskReserve>>20)
	}
	if err := os.Mkdir(r.cfg.Dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	f, err := os.OpenFile(r.path(journal)+".tmp", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	err = errors.Join(err, f.Sync(), f.Close())
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return os.Rename(f.Name(), r.path(journal))
}

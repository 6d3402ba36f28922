package storage

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
)

// tailSegment describes the content of the newest segment of a log in raft-wal.
type tailSegment struct {
	base, id     uint64 // from the header
	entries      uint64 // in whole batches
	committedEnd int64  // end of the last whole batch
	indexStart   uint64 // start of the table of offsets, which ends a full segment; 0 if the segment isn't full
}

// A segment of raft-wal is a header and frames. A frame is its type in one byte, three zeros, a length or a checksum in four
// bytes, and the payload, padded to a multiple of eight bytes. Numbers are little-endian. A commit frame ends each batch.
const (
	segmentHeaderBytes = 32
	frameHeaderBytes   = 8
	frameEntry         = 1
	frameIndex         = 2
	frameCommit        = 3
)

// scanSegment reads the newest segment and verifies the checksum of each batch. Only the last batch may be incomplete: raft-wal
// writes the next one when the one before is durable. A whole batch behind a corrupt one is therefore an error.
func scanSegment(path string) (found tailSegment, err error) {
	f, err := os.Open(path)
	if err != nil {
		return found, err
	}
	defer f.Close()
	r := bufio.NewReaderSize(f, 1<<20)
	head := make([]byte, segmentHeaderBytes)
	if _, err := io.ReadFull(r, head); err != nil {
		return found, ignoreEOF(err)
	}
	found.base, found.id = binary.LittleEndian.Uint64(head[8:]), binary.LittleEndian.Uint64(head[16:])
	s := segmentScanner{r: r, found: &found, offset: segmentHeaderBytes, sum: crc32.Checksum(head, castagnoli)}
	for {
		more, err := s.next()
		if err != nil || !more {
			return found, err
		}
	}
}

// ignoreEOF returns nil for the end of a file, and any other error unchanged.
func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

type segmentScanner struct {
	r          io.Reader
	found      *tailSegment
	offset     int64
	sum        uint32 // of the current batch; the first one includes the header
	entries    uint64 // in all batches so far
	indexStart uint64
	corruptEnd int64 // end of the first batch with a wrong checksum
}

// next reads one frame. It returns false at the end of the frames.
func (s *segmentScanner) next() (more bool, err error) {
	var head [frameHeaderBytes]byte
	if _, err := io.ReadFull(s.r, head[:]); err != nil {
		return false, ignoreEOF(err)
	}
	start := s.offset
	s.offset += frameHeaderBytes
	number := binary.LittleEndian.Uint32(head[4:])
	switch head[0] {
	case frameCommit:
		return s.commit(number)
	case frameEntry:
		s.entries++
	case frameIndex:
		s.indexStart = uint64(start) + frameHeaderBytes
	default:
		return false, nil
	}
	s.sum = crc32.Update(s.sum, castagnoli, head[:])
	size := (int64(number) + frameHeaderBytes - 1) / frameHeaderBytes * frameHeaderBytes
	read, err := io.Copy(crcWriter{&s.sum}, io.LimitReader(s.r, size))
	s.offset += read
	return read == size, err
}

// commit ends a batch, whose checksum must be sum.
func (s *segmentScanner) commit(sum uint32) (more bool, err error) {
	valid := sum == s.sum
	s.sum = 0
	switch {
	case valid && s.corruptEnd > 0:
		return false, fmt.Errorf("a batch that ends at byte %d is corrupt, and intact batches follow", s.corruptEnd)
	case valid:
		s.found.entries, s.found.committedEnd, s.found.indexStart = s.entries, s.offset, s.indexStart
	case s.corruptEnd == 0:
		s.corruptEnd = s.offset
	}
	return true, nil
}

type crcWriter struct{ sum *uint32 }

func (w crcWriter) Write(p []byte) (int, error) {
	*w.sum = crc32.Update(*w.sum, castagnoli, p)
	return len(p), nil
}

// zeroTornTail overwrites a torn write behind the last whole batch, which ends at committedEnd, with zeros. A later and shorter
// batch would not overwrite all of it.
func zeroTornTail(path string, committedEnd int64) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	size := info.Size() - committedEnd
	torn, err := hasNonZero(io.NewSectionReader(f, committedEnd, size))
	if err != nil || !torn {
		return err
	}
	if err := errors.Join(f.Truncate(committedEnd), f.Truncate(info.Size())); err != nil {
		return err
	}
	return errors.Join(afterFileOp(opWrite, path, committedEnd, make([]byte, size)), f.Sync(), afterFileOp(opSync, path, 0, nil))
}

// hasNonZero reads r to its end and returns true if any byte isn't zero.
func hasNonZero(r io.Reader) (bool, error) {
	buf := make([]byte, 256<<10)
	for {
		n, err := r.Read(buf)
		for _, b := range buf[:n] {
			if b != 0 {
				return true, nil
			}
		}
		if err != nil {
			return false, ignoreEOF(err)
		}
	}
}

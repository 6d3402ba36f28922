package storage

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"os"

	"github.com/hashicorp/raft"
)

// A snapshot file wraps a snapshot of the state machine. A backup has the same layout. Numbers are big-endian:
//
//	magic            8 bytes  "RFSNAP1" and a line feed
//	metadata length  4 bytes
//	metadata                  raft's SnapshotMeta as JSON
//	snapshot                  see fsm/snapshot_format.go
//	snapshot length  8 bytes
//	checksum         4 bytes  CRC-32C (Castagnoli) of all bytes before it
//
// The file is written under a temporary name, fsynced and renamed. A node that starts renames a torn or damaged file to a name that ends
// in ".corrupt".
const (
	snapshotMagic        = "RFSNAP1\n"
	snapshotTrailerBytes = 12
	snapshotMetaBytesMax = 1 << 20
)

// SnapshotWriter writes a snapshot file in parts. It is not safe for concurrent use.
type SnapshotWriter struct {
	dst  io.Writer
	buf  *bufio.Writer // writes to dst and sum
	sum  hash.Hash32
	size uint64 // of the state machine's bytes
}

// NewSnapshotWriter writes the header of a snapshot file to dst. The returned writer takes the state machine's bytes.
func NewSnapshotWriter(dst io.Writer, meta *raft.SnapshotMeta) (*SnapshotWriter, error) {
	s := &SnapshotWriter{dst: dst, sum: crc32.New(castagnoli)}
	s.buf = bufio.NewWriterSize(io.MultiWriter(dst, s.sum), 256<<10)
	_, err := s.buf.Write(encodeSnapshotHeader(meta))
	return s, err
}

// Write writes bytes of the state machine.
func (s *SnapshotWriter) Write(p []byte) (int, error) {
	n, err := s.buf.Write(p)
	s.size += uint64(n)
	return n, err
}

// Finish writes the trailer and flushes all bytes to the destination.
func (s *SnapshotWriter) Finish() error {
	_, err := s.buf.Write(binary.BigEndian.AppendUint64(nil, s.size))
	if err == nil {
		err = s.buf.Flush()
	}
	if err == nil {
		_, err = s.dst.Write(s.sum.Sum(nil))
	}
	return err
}

func encodeSnapshotHeader(meta *raft.SnapshotMeta) []byte {
	text, _ := json.Marshal(meta) // it can't fail: the fields are strings and numbers
	b := binary.BigEndian.AppendUint32([]byte(snapshotMagic), uint32(len(text)))
	return append(b, text...)
}

// readSnapshotMeta returns the metadata of a snapshot file. It doesn't verify the checksum.
func readSnapshotMeta(path string) (*raft.SnapshotMeta, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("snapshots: %w", err)
	}
	defer f.Close()
	meta, _, err := readSnapshotHeader(f)
	if err != nil {
		return nil, fmt.Errorf("snapshot %s: %w", path, err)
	}
	return meta, nil
}

var errSnapshotDamaged = errors.New("the file is truncated or damaged")

// readSnapshotHeader returns the metadata and the offset at which the bytes of the state machine start.
func readSnapshotHeader(f *os.File) (meta *raft.SnapshotMeta, start int64, err error) {
	info, err := f.Stat()
	if err != nil {
		return nil, 0, err
	}
	meta, start, err = decodeSnapshotHeader(io.NewSectionReader(f, 0, info.Size()))
	if err != nil {
		return nil, 0, err
	}
	meta.Size = info.Size() - start - snapshotTrailerBytes
	if meta.Size < 0 {
		return nil, 0, errSnapshotDamaged
	}
	return meta, start, nil
}

// decodeSnapshotHeader reads the header of a snapshot file, and returns its metadata and its length.
func decodeSnapshotHeader(r io.Reader) (meta *raft.SnapshotMeta, size int64, err error) {
	head := make([]byte, len(snapshotMagic)+4)
	if _, err := io.ReadFull(r, head); err != nil {
		return nil, 0, cmp.Or(ignoreEOF(err), errSnapshotDamaged)
	}
	length := binary.BigEndian.Uint32(head[len(snapshotMagic):])
	if string(head[:len(snapshotMagic)]) != snapshotMagic || length > snapshotMetaBytesMax {
		return nil, 0, errSnapshotDamaged
	}
	text := make([]byte, length)
	if _, err := io.ReadFull(r, text); err != nil {
		return nil, 0, cmp.Or(ignoreEOF(err), errSnapshotDamaged)
	}
	meta = new(raft.SnapshotMeta)
	if err := json.Unmarshal(text, meta); err != nil {
		return nil, 0, errSnapshotDamaged
	}
	return meta, int64(len(head) + len(text)), nil
}

// OpenSnapshot verifies a whole snapshot file, and then returns its metadata and a reader of the state machine's bytes. The
// caller must close the reader.
func OpenSnapshot(path string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, fmt.Errorf("snapshots: %w", err)
	}
	meta, start, err := readSnapshotHeader(f)
	if err == nil {
		err = verifySnapshot(f, start+meta.Size, uint64(meta.Size))
	}
	if err != nil {
		f.Close()
		return nil, nil, fmt.Errorf("snapshot %s: %w", path, err)
	}
	body := bufio.NewReaderSize(io.NewSectionReader(f, start, meta.Size), 256<<10)
	return meta, struct {
		io.Reader
		io.Closer
	}{body, f}, nil
}

// SnapshotVerifier verifies the checksum of a snapshot file that is written to it. Its zero value is ready for use. It is not safe for
// concurrent use.
type SnapshotVerifier struct {
	sum  uint32 // of all bytes but last
	last []byte // the last four bytes, which may be the checksum
}

// Write adds the next bytes of the file. It returns no error.
func (s *SnapshotVerifier) Write(p []byte) (int, error) {
	s.last = append(s.last, p...)
	if n := len(s.last) - 4; n > 0 {
		s.sum = crc32.Update(s.sum, castagnoli, s.last[:n])
		s.last = append(s.last[:0], s.last[n:]...)
	}
	return len(p), nil
}

// IsValid returns true if the bytes written so far are a complete and undamaged file.
func (s *SnapshotVerifier) IsValid() bool {
	return len(s.last) == 4 && binary.BigEndian.Uint32(s.last) == s.sum
}

// verifySnapshot verifies the trailer, which starts at the offset end. size is the length of the state machine's bytes.
func verifySnapshot(f *os.File, end int64, size uint64) error {
	sum := crc32.New(castagnoli)
	if _, err := io.Copy(sum, io.NewSectionReader(f, 0, end+8)); err != nil {
		return err
	}
	var tail [snapshotTrailerBytes]byte
	if _, err := f.ReadAt(tail[:], end); err != nil {
		return errSnapshotDamaged
	}
	if binary.BigEndian.Uint64(tail[:]) != size || binary.BigEndian.Uint32(tail[8:]) != sum.Sum32() {
		return errSnapshotDamaged
	}
	return nil
}

package storage

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
)

// ErrNewerFormat is the error of ReadBackup for a file with a later layout.
var ErrNewerFormat = errors.New("it has a newer format than this binary reads: upgrade the binary")

// ReadBackup reads a snapshot file from a stream, and calls decode with a reader that begins at the state machine's bytes. These are
// verified only at the end: the caller must drop what it has decoded if ReadBackup returns an error. The error of decode is returned
// only for an intact file.
func ReadBackup(from io.Reader, decode func(io.Reader) error) error {
	src := &backupSource{from: from}
	r := bufio.NewReaderSize(src, 256<<10)
	head, _ := r.Peek(tarMagicAt + len(tarMagic)) // src has the error
	if err := checkFormat(string(head)); err != nil {
		return cmp.Or(src.err, err)
	}
	_, _, err := decodeSnapshotHeader(r)
	if err != nil {
		return cmp.Or(src.err, err)
	}
	err = decode(r)
	if _, err := io.Copy(io.Discard, r); err != nil || src.err != nil {
		return cmp.Or(src.err, err)
	}
	if !src.sum.IsValid() {
		return errSnapshotDamaged
	}
	return err
}

// backupSource verifies the bytes that are read, and keeps the error of a read apart from damage.
type backupSource struct {
	from io.Reader
	sum  SnapshotVerifier
	err  error
}

func (s *backupSource) Read(p []byte) (int, error) {
	n, err := s.from.Read(p)
	_, _ = s.sum.Write(p[:n]) // it returns no error
	if err != nil && err != io.EOF {
		s.err = err
	}
	return n, err
}

const (
	tarMagic   = "ustar"
	tarMagicAt = 257
)

// compressors are the programs that compress files, by the first bytes of their output.
var compressors = map[string]string{"\x1f\x8b": "gzip", "\x28\xb5\x2f\xfd": "zstd", "\xfd7zXZ\x00": "xz", "BZh": "bzip2", "\x04\x22\x4d\x18": "lz4"}

// checkFormat returns an error that says what a file is, unless its first bytes are those of a snapshot file.
func checkFormat(head string) error {
	for magic, program := range compressors {
		if strings.HasPrefix(head, magic) {
			return fmt.Errorf("it is compressed: pipe it through %s -dc, and restore from -", program)
		}
	}
	switch {
	case head == "":
		return errors.New("it is empty: check the command that wrote it")
	case strings.HasPrefix(head, snapshotMagic), strings.HasPrefix(snapshotMagic, head):
		return nil
	case newerMagic.MatchString(head):
		return ErrNewerFormat
	case strings.HasPrefix(head, "PK\x03\x04"), strings.HasPrefix(head[min(len(head), tarMagicAt):], tarMagic):
		return errors.New("it is an archive: unpack it first")
	case strings.HasPrefix(head, "REDIS"):
		return errors.New("it is an RDB file of Redis, which Redfence doesn't read")
	}
	return errors.New("it doesn't begin like a file that redfence backup writes")
}

// newerMagic matches the first line of later formats.
var newerMagic = regexp.MustCompile(`^RFSNAP([2-9]|[1-9][0-9]+)\n`)

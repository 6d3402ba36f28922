package storage

import (
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/hashicorp/raft"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksumBytes is the length of an entry's checksum. Neither raft-wal nor bolt verifies what it reads, so each entry has a checksum in
// the last four bytes of raft's extensions, which Redfence doesn't use otherwise. It is the CRC-32C (Castagnoli) of these fields, and all
// numbers are big-endian:
//
//	index               8 bytes
//	term                8 bytes
//	raft's entry type   1 byte
//	length of the data  8 bytes
//	data
//	extensions          without the checksum
//
// A node verifies the whole log when it starts, and each entry again when it reads it. It exits on a wrong checksum, and never skips the
// entry.
const checksumBytes = 4

// entryChecksum returns the checksum of the parts of an entry that raft and the state machine use.
func entryChecksum(l *raft.Log, extensions []byte) uint32 {
	var head [25]byte
	binary.BigEndian.PutUint64(head[:], l.Index)
	binary.BigEndian.PutUint64(head[8:], l.Term)
	head[16] = byte(l.Type)
	binary.BigEndian.PutUint64(head[17:], uint64(len(l.Data)))
	sum := crc32.Update(0, castagnoli, head[:])
	sum = crc32.Update(sum, castagnoli, l.Data)
	return crc32.Update(sum, castagnoli, extensions)
}

// addChecksums returns copies of the entries with checksums, and the number of bytes of data in them. It leaves the caller's
// entries unchanged, since raft applies them.
func addChecksums(logs []*raft.Log) (summed []*raft.Log, size uint64) {
	copies, summed := make([]raft.Log, len(logs)), make([]*raft.Log, len(logs))
	for i, log := range logs {
		copies[i], summed[i] = *log, &copies[i]
		ext := log.Extensions
		copies[i].Extensions = binary.BigEndian.AppendUint32(ext[:len(ext):len(ext)], entryChecksum(log, ext))
		size += uint64(len(log.Data))
	}
	return summed, size
}

var errChecksum = errors.New("wrong checksum")

// removeChecksum verifies the checksum of an entry that was read at index, and removes it.
func removeChecksum(index uint64, log *raft.Log) error {
	at := len(log.Extensions) - checksumBytes
	if at < 0 || log.Index != index ||
		binary.BigEndian.Uint32(log.Extensions[at:]) != entryChecksum(log, log.Extensions[:at]) {
		return errChecksum
	}
	log.Extensions = log.Extensions[:at]
	if at == 0 {
		log.Extensions = nil
	}
	return nil
}

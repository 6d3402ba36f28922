package storage

import "time"

// Limits of a node's data and of its disk.
const (
	// WriteTimeMax is the longest time that one write may take before the node exits. It outlasts the path failover of a SAN, which would
	// otherwise make all nodes exit at once.
	WriteTimeMax = time.Minute
	// segmentBytes is the size of a segment of the log.
	segmentBytes = 16 << 20
	// zeroAheadBytes is the number of zeros that are written ahead of the entries in a segment (see logFS).
	zeroAheadBytes = 256 << 10
	// CachedEntriesMax is the number of entries in the cache of the log.
	CachedEntriesMax = 16
	// cachedAppendBytesMax is the size of the largest append that the cache takes.
	cachedAppendBytesMax = 2 << 20
	// SnapshotsKept is the number of snapshots that stay on disk.
	SnapshotsKept = 2
	// writebackBytes is the number of bytes of a snapshot after which the kernel starts to write them to the disk. A snapshot
	// of two million locks took 0.6 s this way (without pauses), and 1.5 s when the final fsync wrote everything. At most
	// twice as many bytes are being written at a time. So a slow disk delays the snapshot and not the log, and the final
	// fsync is too short to end the node.
	writebackBytes = 512 << 10
)

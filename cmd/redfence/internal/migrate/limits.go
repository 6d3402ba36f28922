package migrate

import (
	"math"
	"time"

	"github.com/redfence/redfence/fsm"
)

const (
	// pageKeys is the COUNT of a SCAN.
	pageKeys = 1000
	// batchBytes bounds the MEMORY USAGE of the keys that are read together, and the size of one MULTI. A larger key is a batch of its own.
	batchBytes = 1 << 20
	// readBytesMax is the MEMORY USAGE above which a key isn't read. No key that fits into a MULTI takes as much.
	readBytesMax = 128 << 20
	// guessedBytes stands for the MEMORY USAGE of a key on a server that denies it.
	guessedBytes = batchBytes / 100
	// namesBytesMax bounds the memory for the names of the first scan, at nameOverhead more than each name. Beyond it the copy scans again.
	namesBytesMax = 8 << 20
	nameOverhead  = 16
	// keyBytesMin is the least that Redfence counts for a key, beside its name and value.
	keyBytesMin = 200
	// memberBytesMin is the same for a member of a collection, less the longest text of a score, which Redfence doesn't store.
	memberBytesMin = 100 - 24
	// problemsShown is how many problems a report names.
	problemsShown = 20

	// slackMillis is the difference between two TTLs that the verification puts down to the servers' clocks.
	slackMillis = 100
	// foreverMillis is a century. The verification treats longer TTLs as none, since servers cap them differently.
	foreverMillis = 100 * 365 * 24 * 3600 * 1000
	// keyTTLMax and fieldTTLMax cap the TTLs that are written, in milliseconds: a server refuses one whose deadline exceeds its maximum.
	// Both are far above foreverMillis.
	keyTTLMax   = math.MaxInt64 / 2
	fieldTTLMax = fsm.FieldLeaseMax / 2

	// startWait is how long a server may take to accept commands: the way back restarts the source just before the copy.
	startWait = 10 * time.Second
	// peerTimeout bounds the check of another node's clients. A dead node adds it to the outage twice.
	peerTimeout = time.Second
)

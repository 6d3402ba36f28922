// Package incident records what goes wrong with locks: overruns, expiries, deletes by strangers, breaks, and contention.
//
// A Recorder reads the result of every entry that its node applies. So each node sees the whole cluster, nodes exchange records
// only for a query, and replaying the log restores the records that a crash kept from the disk. A node misses only the entries that it
// skips by a snapshot. Each journal therefore knows which parts of the log it covers, and a history merges the journals of all nodes.
//
// Nothing here affects the replicated state or waits for the disk while an entry is applied. Every table is bounded, and owners are
// stored only as hashes in memory.
//
// The table of expiries is not saved. So a restart loses the next holders, and the unsaved overruns, of the leases that expired before
// the snapshot. A renewal script that re-creates an expired key is an overrun only if another client held the lock in between, and a later
// overrun of that key looks like a new acquire. A new acquire can look like an overrun if the client uses one owner with SET NX and with
// such a script, or if it is refused and the node has never seen its script succeed.
//
//	recorder.go    turns results into counts and records
//	expiries.go    the recently expired grants, in which overruns are found
//	handovers.go   the records of expiries that lack their next holder
//	contention.go  refused acquires
//	waits.go       the waiters of all libraries; libraries.go has the names that some use
//	journal.go     the records of one kind; files.go saves them; history.go merges those of all nodes
//	metrics.go     the counters
package incident

import "time"

// Limits. docs/incidents.md lists them for users.
const (
	// RecordsMax and recordBytesMax bound the records of each journal.
	RecordsMax     = 10_000
	recordBytesMax = 4 << 20
	// NameMax is the length of the longest name that is recorded. Longer names are only counted.
	NameMax = 4 << 10
	// PrefixesMax bounds each list of prefixes in Config.
	PrefixesMax = 100

	// An overrun is found among the last expiriesKept expiries, and among contestedKept older ones whose lock was acquired again.
	expiriesKept, contestedKept = 32 << 10, 16 << 10
	expiriesPerName             = 32 // and per session
	expiryAgeMax                = 24 * time.Hour

	// An expiry that is overdue by stallMin shows a stall. The commands that waited are expected within backlogMax after it.
	stallMin, backlogMax = 50 * time.Millisecond, time.Second

	contendedMax, pollersMax = 1024, 32 // names, and clients of each
	attemptsKept             = 128      // refusals of a name that can still be withdrawn

	// A client polls while its attempts are at most pollPauseMax apart. It has given up once the next is overdue by twice its last pause and
	// pollSlack. Both are microseconds.
	pollPauseMax, pollSlack = 10_000_000, 1_000_000
	// subscriptionsMax bounds the answer of a node about its subscribers, and subscriptionsTimeout the wait for it.
	subscriptionsMax, subscriptionsTimeout = 10_000, 500 * time.Millisecond

	// completedMax is how many of the latest records of a journal are saved again when a process is reported.
	completedMax  = 256
	logsPerMinute = 20
)

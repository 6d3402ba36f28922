package schedule

import (
	"time"

	"github.com/redfence/redfence/fsm"
)

// Of package queue.
const (
	// InFlightWeight is the weight of a class that may be in flight before further requests of that class wait. An entry takes all batches that
	// have arrived, so this bounds the work that is ahead of a new request.
	InFlightWeight = fsm.BatchBytes * 3 / 2
	// LargeBatchesMax is how many batches whose replies may be large can be in flight. Those within LargeTogether count as one, since they
	// usually share an entry and its limit for replies.
	LargeBatchesMax = 3
	LargeTogether   = 2 * time.Millisecond
	// InstructionWeight is the weight of one expected instruction of a script. A byte weighs 1.
	InstructionWeight = 2
	// LightMax is the weight of the heaviest light request.
	LightMax = 64 << 10
	// Guaranteed is how many requests each light flow may have in flight, whatever the other flows have.
	Guaranteed = 3
	// ExpensiveScript is from how many instructions on a script counts as likely to be deferred.
	ExpensiveScript = 50_000
	// FirstScript is how many instructions are expected of a user's first script: some dozens of those may be in flight.
	FirstScript = 20_000
	// GenerationMax is how many scripts and users a generation of the cost table has.
	GenerationMax = 10_000
	// ClaimsMax bounds the memory of all claims, at about 50 MB. Beyond it a request claims only ClaimsEach keys, and the order of
	// its other keys is not kept.
	ClaimsMax  = 1 << 18
	ClaimsEach = 8
	// BatchesMax is how many batches a node may have in flight. It is below fsm.CachedBatches.
	BatchesMax = 48
	// OverdueFactor is how many times as long as the last result the next one may take before it is overdue.
	OverdueFactor = 4
)

// Of package batching.
const (
	// WindowMax is the largest automatic window.
	WindowMax = 64
	// WriteMin is the least time that a write counts for. An entry takes about as much CPU time, however fast the disk is.
	WriteMin = 250 * time.Microsecond
	// WriteSamples is about how many writes the average covers.
	WriteSamples = 8
	// RoundDelayCommits is how many times as long as the last commit an entry waits for commands of seats, within RoundDelayMin and
	// DelayMax. It waits DelayMax for the favorite of a race.
	RoundDelayCommits = 3
	RoundDelayMin     = time.Millisecond
	// The wait for favorites delays the shared port for one part in SharedDelayPart of the time at most, after a first SharedDelayBurst.
	SharedDelayPart  = 20
	SharedDelayBurst = 20 * time.Millisecond
	// DelayMax limits a wait for expected commands, beyond any wait for the entries in flight.
	DelayMax = 8 * time.Millisecond
	// ThrottleMax bounds how long entries are throttled after a stopped script. It is below the time for which a deferred command is retried.
	ThrottleMax = 2 * time.Second
)

// Of package rounds.
const (
	// RoundKept is how long a round is kept at least that lacks a seat, so that a late command begins no new one.
	RoundKept = 100 * time.Millisecond
	// RivalsMax limits the rounds of a race. The oldest ones are kept.
	RivalsMax = 256
	// ConnectionsMax limits the connections whose habit is remembered. Beyond it, all are learned again.
	ConnectionsMax = 1 << 16
)

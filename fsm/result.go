package fsm

import "github.com/redfence/redfence/fsm/reply"

// Answer is the result of one command.
type Answer struct {
	Value reply.Value
	// Grant is the shortest lease in microseconds that the command has granted on the condition that the key was free (NX), or 0. The node
	// that writes the reply must not answer a grant whose lease has ended meanwhile (promise 2). Grant is negative for a deferred
	// command: see Deferred.
	Grant int64
	// Cost is the number of script instructions that the command has spent, for admission.
	Cost int64
	// Hits and Misses are the numbers of keys that its reads found and didn't find. They are not cached with the reply.
	Hits, Misses uint32
}

// BatchResult is the result of a batch.
type BatchResult struct {
	Producer uint64
	Sequence uint64
	Status   BatchStatus
	// Answers has one Answer for each command, in order. It is nil unless Status is Done.
	Answers []Answer
	// Nonce is that of the batch which has used the sequence number, or 0 if it is unknown. The result belongs to no batch with another nonce.
	Nonce uint64
}

// BatchStatus tells whether a batch was executed.
type BatchStatus uint8

const (
	// Done: executed exactly once, now or by an earlier entry.
	Done BatchStatus = iota
	// Refused: not executed by this entry and nothing changed, because the number is above the next one,
	// or the leader that proposed it had lost its term. A later entry may execute it.
	Refused
	// Closed: not executed by this entry, nor by a later one, because the producer is not open or no longer open. An earlier entry may
	// have executed it.
	Closed
	// Cancelled: not executed, and never will be.
	Cancelled
	// Forgotten: executed, but its replies are no longer cached.
	Forgotten
)

// Result is the result of one entry.
type Result struct {
	Index   uint64
	Term    uint64
	Batches []BatchResult // one for each of the entry's batches, in order
	Events  []Event       // in the order in which they happened
	Woken   []Woken       // replies to commands that waited, in the order in which they were served
	// Producer is the id that an Open entry gave, or 0 when it was ignored.
	Producer uint64
	// Steps is the cost of the entry's commands: steps of walks and instructions of scripts.
	Steps int64
	// Faults describes the commands that have panicked. Each was rolled back, in the same way on every replica.
	Faults []string
	// StoppedScripts lists the scripts that exceeded their budget.
	StoppedScripts []StoppedScript
	// HashCheck reports whether the entry is the one of that name.
	HashCheck bool
	// Observed is set if State.Observes is.
	Observed Observed
}

// Woken has the reply to a command that waited.
type Woken struct {
	Producer  uint64
	Node      string // of the producer
	RequestID uint64
	Answer    Answer
}

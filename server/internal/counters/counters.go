// Package counters holds the counters of a node. The parts of package replica count, and metrics and INFO show the values.
package counters

import "sync/atomic"

// Counters counts what a node has done since it started. Each counter may be read at any time.
type Counters struct {
	StartIndex       atomic.Uint64 // not a counter: index of the last entry that was in the log when the node started
	EntriesProposed  atomic.Uint64
	BytesProposed    atomic.Uint64
	CommandsProposed atomic.Uint64
	Checkpoints      atomic.Uint64
	Expiries         atomic.Uint64 // entries proposed because a lease had run out
	EntriesApplied   atomic.Uint64
	BytesApplied     atomic.Uint64
	BatchesSent      atomic.Uint64 // by this node, resent ones included
	BatchesResent    atomic.Uint64
	BatchesCancelled atomic.Uint64
	BatchesForwarded atomic.Uint64 // received from other nodes
	EarlyReplies     atomic.Uint64 // commands that this follower answered by an early commit, before the leader's result
	ReadsLocal       atomic.Uint64
	ReadsForwarded   atomic.Uint64 // sent to the leader
	ReadRounds       atomic.Uint64 // confirmations asked for
	NoLeader         atomic.Uint64 // commands answered so
	UnknownOutcomes  atomic.Uint64
	TooBusy          atomic.Uint64
	EventsPushed     atomic.Uint64 // delivered from the leader's push
	EventsApplied    atomic.Uint64 // delivered from the node's own apply
	TermsLed         atomic.Uint64
	EarlyElections   atomic.Uint64 // begun by this node because a majority found the leader down or stalled
	Snapshots        atomic.Uint64
	SnapshotsLoaded  atomic.Uint64
	LinksMade        atomic.Uint64
	LinksRefused     atomic.Uint64
	Faults           atomic.Uint64 // commands that ended in a fault of the state machine
	HashChecks       atomic.Uint64 // in which this node has compared state hashes
	HashMismatches   atomic.Uint64 // checks in which they differed
	LeaderlessMicros atomic.Int64  // time without a leader that serves this node
	QueueCommands    atomic.Int64  // gauge: commands that wait on this node
	QueueBytes       atomic.Int64  // gauge

	// Of all nodes, only the one that has proposed an entry counts these.
	CommitTimes    Histogram // from the proposal of an entry until it is committed
	HoldTimes      Histogram // of locks, from their grant until they are released or expire
	ScriptsStopped ByScript  // that exceeded their budget
}

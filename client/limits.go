package client

import "time"

const (
	// DefaultTTL is the lease that is asked for without WithTTL, MinTTL the shortest.
	DefaultTTL = 30 * time.Second
	MinTTL     = 100 * time.Millisecond

	// clockRate is by how much clocks may differ from true time, in thousandths: one
	// for the cluster's and one for ours.
	clockRate = 2

	// A Context ends this long before the lease may be given away, so that who looks
	// at it has time to stop: a part of the ttl, within bounds.
	marginPart = 20
	marginMin  = 5 * time.Millisecond
	marginMax  = time.Second

	// A lease is renewed when a third of it has passed, and is in jeopardy when half has.
	renewPart    = 3
	jeopardyPart = 2

	// A try to reach one node takes a part of the ttl, within bounds, before another
	// node is asked. The upper one leaves a cluster time to elect a leader.
	tryPart = 4
	tryMin  = 200 * time.Millisecond
	tryMax  = 3 * time.Second

	// The pause after every node has been asked in vain doubles from the first to the last.
	pauseFirst = 10 * time.Millisecond
	pauseLast  = 500 * time.Millisecond

	// waitMax is how long one command waits in the queue of a lock; who may wait
	// longer asks again.
	waitMax = time.Hour
	// waitSlack is what a node may take to answer after a wait has run out.
	waitSlack = 10 * time.Second
	// While somebody waits on a node, the node is asked for its health this often,
	// and given up after it has failed for so long. Who gives up before that is told that there was
	// nobody to ask if the last good answer is older than wellWithin.
	probeEvery = time.Second
	probeGrace = 5 * time.Second
	wellWithin = 2 * probeEvery

	// A grant that is given up is released in the background until the cluster has
	// answered, for at most cleanUpMax. A request whose reply was lost may still be on
	// its way: the release is repeated until strayMax has passed in which the node answered.
	// An answer that the caller didn't wait for is, at first, waited for during lateFirst.
	cleanUpMax = 5 * time.Minute
	lateFirst  = 100 * time.Millisecond
	strayEvery = time.Second
	strayMax   = 5 * time.Second
	// orphansMax is how many orphaned requests a session remembers, about 100 bytes each beside their names. It ends at the next one.
	orphansMax = 100_000
	// batchMax and batchBytes bound the commands, and their names and owners, that a session sends in one pipeline.
	batchMax   = 256
	batchBytes = 1 << 20
	// closeMax is how long Close waits for what is being released.
	closeMax = 3 * time.Second

	// poolSize is how many commands to one node are on their way at once, and how many of them
	// ask for locks; waits in line have connections of their own, of which as many are kept.
	poolSize = 32

	dialMax = time.Second
	// idleMax is after how long without use a connection is not trusted any more: what is between
	// here and the node may have forgotten it, and who waits on it would never know.
	idleMax = 30 * time.Second

	// NoteMax bounds a note and the value of a candidate, in bytes, as the server does.
	NoteMax = 256

	// LatchMax is the highest number that a Latch counts down from. latchKept is for how long the cluster knows one that
	// has come to 0.
	LatchMax  = 1_000_000
	latchKept = time.Minute
	// BarrierMax is the highest number of participants of a Barrier: as many holders LOCK.INFO shows.
	BarrierMax = 1000
)

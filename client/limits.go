package client

import "time"

// Defaults and limits.
const (
	// DefaultTTL is the length of a lease without [WithTTL].
	DefaultTTL = 30 * time.Second
	// MinTTL is the shortest lease that [WithTTL] accepts.
	MinTTL = 100 * time.Millisecond
	// NoteMax is the maximum length in bytes of a note and of a candidate's value. The
	// server has the same limit.
	NoteMax = 256
	// LatchMax is the maximum initial count of a [Latch].
	LatchMax = 1_000_000
	// BarrierMax is the maximum number of participants of a [Barrier]. It is the number
	// of holders that LOCK.INFO shows.
	BarrierMax = 1000
)

const (
	// clockRate is by how much clocks may differ from true time, in thousandths: one
	// for the cluster's and one for ours.
	clockRate = 2

	// The default margin, which gives a holder time to stop before its lease expires, is
	// a fraction of the TTL, within bounds.
	marginPart = 20
	marginMin  = 5 * time.Millisecond
	marginMax  = time.Second

	// A lease is renewed when a third of it has passed, and is in jeopardy when half has.
	renewPart    = 3
	jeopardyPart = 2

	// The timeout of an attempt on one node is a fraction of the TTL, within bounds. The
	// upper bound leaves a cluster time to elect a leader.
	tryPart = 4
	tryMin  = 200 * time.Millisecond
	tryMax  = 3 * time.Second

	// An attempt leaves a silent node for one that serves after four steps. A step is a fraction of the attempt's timeout, or of the
	// time to the caller's deadline if that is less, and at least stepMin.
	stepPart = 10
	stepMin  = 40 * time.Millisecond

	// The pause after every node has been asked in vain doubles from the first to the last.
	pauseFirst = 10 * time.Millisecond
	pauseLast  = 500 * time.Millisecond

	// joinMax is how long a command waits in the queue of a lock. A longer wait repeats the command.
	joinMax = 365 * 24 * time.Hour
	// waitMax stands in for the timeout of an attempt while the client waits for a notice or an event.
	waitMax = time.Hour
	// While a command waits on a node, the node's health is checked every probeEvery, and
	// the wait moves on after probeGrace of failures. A caller that gives up earlier gets
	// ErrUnreachable if the last successful check is older than wellWithin.
	probeEvery = time.Second
	probeGrace = 5 * time.Second
	wellWithin = 2 * probeEvery
	// silenceMax is how long the connection for waits stays open without a reply.
	silenceMax = probeEvery + probeGrace

	// A grant that is given up is released in the background until the cluster has
	// answered, for at most cleanUpMax. A request whose reply was lost may still be on
	// its way: the release is repeated until strayMax has passed in which the node answered.
	// Before the first release, the clean-up waits up to lateFirst for the reply to the abandoned request.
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
	// handedOverMax is how long it waits for the Unlock of a lock that has just been handed over.
	handedOverMax = time.Second

	// The connections to a node are a pool, one for waits, and one for events. The pool
	// has pipelinesMax for the client's own commands and blockingMax for those of Client.Do. The package's documentation gives these numbers.
	pipelinesMax = 8
	blockingMax  = 32
	poolSize     = pipelinesMax + blockingMax
	// Commands that share a pipeline are at most batchMax, with strings of pipelineBytes.
	pipelineBytes = 32 << 10
	// requestsMax is how many lock requests and reads are in flight. More would time out in a queue, and blame the node.
	requestsMax = 128
	noticedMax  = 512
	// replyLengthMax and replyDepthMax bound the strings and arrays on the connection for waits.
	replyLengthMax = 1 << 20
	replyDepthMax  = 2
	// fullPause is how long the client makes do with its connections after a new one was refused.
	fullPause = time.Second

	// The pause between the polls of a waiter doubles from pollFirst to pollLast. It is at least pollGap for each waiter that polls.
	pollFirst = 50 * time.Millisecond
	pollLast  = time.Second
	pollGap   = time.Millisecond

	// Host names are resolved every lookupEvery while requests are sent, and after a failure, but not within lookupGap of the last time.
	// A request waits for up to lookupWait if the known addresses are older than idleMax.
	lookupEvery = 10 * time.Second
	lookupGap   = 100 * time.Millisecond
	lookupWait  = 200 * time.Millisecond

	// idleMax is how long an idle connection is reused. A NAT or a load balancer may have
	// dropped an older one, and a wait on it would never return.
	idleMax = 30 * time.Second

	// latchKept is how long the cluster keeps a latch that has reached 0.
	latchKept = time.Minute
	// latchHistory is the number of completed runs that a Latch records.
	latchHistory = 100
)

// surveyMax is how long a survey waits for silent addresses, if the others allow no choice of a cluster. The next one dials them again.
const surveyMax = 2 * time.Second

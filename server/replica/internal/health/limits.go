package health

import "time"

// The thresholds derive from the configured heartbeat timeout and from these four.
const (
	Tick       = 100 * time.Millisecond // between two observations at most; every wake-up costs on an idle node
	SilenceMax = 2 * time.Second        // without a message, until a node counts as unreachable
	SlowWrite  = 500 * time.Millisecond // an append or a commit that takes as long is slow
	backoffMin = 5 * time.Second        // before a leader change that is not urgent
)

// A silent node.
const (
	lagMax       = SilenceMax / 2     // a node that is paused, leaderless or behind for longer has to catch up
	NoLeaderWait = SilenceMax * 3 / 2 // the default of a command's wait for a leader
	oneWayAfter  = SilenceMax * 3 / 2 // one direction of a link is broken; above SilenceMax, so that a crash doesn't count
	CutOffAfter  = SilenceMax * 2     // waits, subscriptions, and a connection without results end
	searchMemory = SilenceMax * 5 / 2 // a member that has searched for a leader counts as running

	ElectionHeartbeats = 5 // the longest ordinary election, in heartbeat timeouts
	steadyHeartbeats   = 2 // without an answer, until the priority of a member ceases to count
)

// A slow disk.
const (
	SlowFsync         = SlowWrite / 5         // the log and the status warn
	SuccessorWriteMax = SlowWrite * 4 / 5     // a member's priority doesn't count
	unreadyWrite      = SlowWrite * 8 / 5     // a follower is not ready
	HungAfter         = SlowWrite * 10        // the node withdraws: see State.Hung
	lateFor           = HungAfter * 2         // State.SlowDisk lasts; it covers the pauses of an election
	unfitFor          = 20*SlowWrite + 2*Tick // after a slow append or CPU starvation; it covers the lease clock's next window of 10 s
)

// A leader that is down. A probe counts silence in steps.
const (
	stepsPerHeartbeat = 30
	patienceSteps     = 2               // the shortest Detector.Patience
	timeoutSteps      = 12              // the shortest probe timeout; above the interval of heartbeats
	roundTripFactor   = 3               // both take as many round trips at least: of the fastest, and of the slowest recent one
	slowestHalfLife   = 10 * SilenceMax // of the weight of a slow round trip
	objectionWait     = Tick * 2 / 5    // of a candidate with a quorum, for a better one; a split vote costs an election timeout
)

// A leader that is stalled.
const (
	TrialWrites         = 4               // the length of a trial, in limits of one write
	trialRoundTrips     = 6               // in that limit: to the leader, to a quorum, and behind other writes
	TrialSample         = Tick / 2        // between two observations for OwnDelay
	trialInterval       = 2 * SlowWrite   // between two requests for trials
	stuckCommits        = 2 * TrialWrites // slow commits without progress make a fault; a trial and an election take less
	stallPollHeartbeats = 4               // the timeout of a poll, with its handshakes
)

// slowCommit returns how long a commit takes at least to count as slow.
func slowCommit(heartbeat time.Duration) time.Duration { return max(SlowWrite, heartbeat*5/3) }

// Elections. The cost of one is Timeouts.Cost.
const (
	syncsPerVote     = 2
	votesPerElection = 3                                           // the candidate's, a voter's, and as much for the new leader's first two entries
	firstCostMax     = votesPerElection * syncsPerVote * SlowWrite // doubles with each failure
	costMax          = 8 * firstCostMax                            // above two votes on the slowest disk that can commit
	voteMemory       = 12 * backoffMin                             // after the last vote; a node without a quorum fails in the pre-vote, and measures nothing
	yieldCosts       = 2                                           // a candidate that keeps failing gets no pre-vote; a voter's timeout ends within that
	// A replaced leader gets no pre-vote for the sum of these two. That is short, since no other node may be able to win.
	barHeartbeats, barCosts = 2 * ElectionHeartbeats, 3
)

// Leader changes that don't help. Each multiplies the wait for the next by backoffFactor.
const (
	backoffFactor = 4
	stallMemory   = 2 * backoffMin     // after barHeartbeats and barCosts: a stall within it begins the backoff
	stallWaitMax  = 24 * backoffMin    // 2 minutes
	backoffMemory = 5 * stallWaitMax   // without a stall, until that backoff starts over
	stalledWait   = 12 * backoffMin    // the priority of a replaced leader doesn't count
	steadyMax     = 60 * backoffMin    // 5 minutes: the longest that a member must be healthy before its priority counts
	setbackMemory = 12 * steadyMax     // an hour
	setbacksFree  = 2                  // within it, before that backoff begins
	betterWait    = backoffMin * 2 / 5 // for a member of an even higher priority, which saves a second transfer
)

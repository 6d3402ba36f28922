package health

import "time"

// The thresholds derive from the configured heartbeat timeout and from these four.
const (
	Tick       = 100 * time.Millisecond // the longest interval between two observations; each wake-up costs an idle node CPU time
	SilenceMax = 2 * time.Second        // a node that sends nothing for this long is unreachable
	SlowWrite  = 500 * time.Millisecond // an append or a commit that takes as long is slow
	backoffMin = 5 * time.Second        // the shortest wait before a leader change that is not urgent
)

// A silent node.
const (
	lagMax       = SilenceMax / 2     // a node that is paused, leaderless or behind for longer has to catch up
	NoLeaderWait = SilenceMax * 3 / 2 // the default of a command's wait for a leader
	oneWayAfter  = SilenceMax * 3 / 2 // one direction of a link is broken; above SilenceMax, so that a crash doesn't count
	CutOffAfter  = SilenceMax * 2     // waits, subscriptions, and a connection without results end
	searchMemory = SilenceMax * 5 / 2 // a member that has searched for a leader counts as running

	ElectionHeartbeats = 5 // the longest ordinary election, in heartbeat timeouts
	steadyHeartbeats   = 2 // a member's priority is ignored after this many heartbeat timeouts without an answer
)

// A slow disk.
const (
	SlowFsync         = SlowWrite / 5         // the log and the status warn of a slower fsync
	SuccessorWriteMax = SlowWrite * 4 / 5     // the priority of a member with slower writes is ignored
	unreadyWrite      = SlowWrite * 8 / 5     // a follower with slower writes is not ready
	HungAfter         = SlowWrite * 10        // a node withdraws if a write takes this long: see State.Hung
	lateFor           = HungAfter * 2         // how long State.SlowDisk lasts; it covers the pauses of an election
	unfitFor          = 20*SlowWrite + 2*Tick // how long a slow append or CPU starvation makes a node unfit; it covers the lease clock's 10 s window
)

// A leader that is down. A probe counts silence in steps.
const (
	stepsPerHeartbeat = 30
	patienceSteps     = 2               // the shortest Detector.Patience
	timeoutSteps      = 12              // the shortest probe timeout; above the interval of heartbeats
	roundTripFactor   = 3               // patience is at least this many of the fastest round trip, and the timeout of the slowest recent one
	slowestHalfLife   = 10 * SilenceMax // the weight of a slow round trip halves in this time
	objectionWait     = Tick * 2 / 5    // a candidate with a quorum waits this long for a better one; a split vote costs an election timeout
)

// A leader that is stalled.
const (
	TrialWrites         = 4               // a trial lasts this many write timeouts
	trialRoundTrips     = 6               // a write timeout allows for this many: to the leader, to a quorum, and behind other writes
	TrialSample         = Tick / 2        // the interval between two observations for OwnDelay
	trialInterval       = 2 * SlowWrite   // the interval between two requests for trials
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
	voteMemory       = 12 * backoffMin                             // how long a vote's duration counts; a node without a quorum measures none
	yieldCosts       = 2                                           // a failing candidate gets no pre-vote for this many costs, so that a voter can run
	// A replaced leader gets no pre-vote for the sum of these two. That is short, since no other node may be able to win.
	barHeartbeats, barCosts = 2 * ElectionHeartbeats, 3
)

// Leader changes that don't help. Each multiplies the wait for the next by backoffFactor.
const (
	backoffFactor = 4
	stallMemory   = 2 * backoffMin     // the backoff begins if the next stall comes this soon after the replaced leader's bar
	stallWaitMax  = 24 * backoffMin    // 2 minutes: the longest backoff
	backoffMemory = 5 * stallWaitMax   // the backoff resets after this long without a stall
	stalledWait   = 12 * backoffMin    // the priority of a replaced leader is ignored for this long
	steadyMax     = 60 * backoffMin    // 5 minutes: the longest that a member must be healthy before its priority counts
	setbackMemory = 12 * steadyMax     // an hour: how long a member's setbacks are counted
	setbacksFree  = 2                  // a member may have this many setbacks before its backoff begins
	betterWait    = backoffMin * 2 / 5 // the wait for a member of an even higher priority, which saves a second transfer
)

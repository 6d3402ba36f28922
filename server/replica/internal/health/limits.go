package health

import "time"

// The thresholds derive from the configured heartbeat timeout and from these four.
const (
	// Tick is the longest interval between two observations. Each wake-up costs an idle node CPU time.
	Tick = 100 * time.Millisecond
	// SilenceMax is how long a node may send nothing before it counts as unreachable.
	SilenceMax = 2 * time.Second
	// SlowWrite is the duration from which an append or a commit counts as slow.
	SlowWrite = 500 * time.Millisecond
	// backoffMin is the shortest wait before a leader change that is not urgent.
	backoffMin = 5 * time.Second
)

// These thresholds concern a silent node.
const (
	// lagMax is how long a node may be paused, leaderless or behind before it has to catch up.
	lagMax = SilenceMax / 2
	// NoLeaderWait is how long a command waits for a leader by default.
	NoLeaderWait = SilenceMax * 3 / 2
	// oneWayAfter is how long one direction of a link may be silent before it counts as broken. It is above SilenceMax, so that a crash
	// doesn't count.
	oneWayAfter = SilenceMax * 3 / 2
	// CutOffAfter is how long a node may be without a leader before it ends its waits and subscriptions. The node also closes a leader
	// connection that returns no results for this long.
	CutOffAfter = SilenceMax * 2
	// searchMemory is how long a member counts as running after it has searched for a leader.
	searchMemory = SilenceMax * 5 / 2

	// ElectionHeartbeats is the duration of the longest ordinary election, in heartbeat timeouts.
	ElectionHeartbeats = 5
	// steadyHeartbeats is the number of heartbeat timeouts without an answer after which a member's priority is ignored.
	steadyHeartbeats = 2
)

// These thresholds concern a slow disk.
const (
	// SlowFsync is the fsync latency from which the log and the status warn of a slow disk.
	SlowFsync = SlowWrite / 5
	// SuccessorWriteMax is the write latency above which a member's priority is ignored.
	SuccessorWriteMax = SlowWrite * 4 / 5
	// unreadyWrite is the write latency above which a follower is not ready.
	unreadyWrite = SlowWrite * 8 / 5
	// HungAfter is how long a write may take before the node withdraws: see State.Hung.
	HungAfter = SlowWrite * 10
	// lateFor is how long State.SlowDisk lasts after a slow write. It covers the pauses of an election.
	lateFor = HungAfter * 2
	// unfitFor is how long a node is unfit to lead after a slow append or CPU starvation. It covers the lease clock's 10 s window.
	unfitFor = 20*SlowWrite + 2*Tick
)

// These thresholds concern a leader that is down. A probe counts silence in steps.
const (
	stepsPerHeartbeat = 30
	// patienceSteps is the shortest Detector.Patience, in steps.
	patienceSteps = 2
	// timeoutSteps is the shortest probe timeout, in steps. It is longer than the interval between heartbeats.
	timeoutSteps = 12
	// roundTripFactor scales both limits to the link. Detector.Patience is at least this many times the fastest round trip, and the probe
	// timeout is at least this many times the slowest recent one.
	roundTripFactor = 3
	// slowestHalfLife is the time in which the weight of a slow round trip halves.
	slowestHalfLife = 10 * SilenceMax
	// objectionWait is how long a candidate with a quorum waits for a better candidate to object. A split vote would cost an election
	// timeout.
	objectionWait = Tick * 2 / 5
)

// These thresholds concern a leader that is stalled.
const (
	// TrialWrites is the duration of a trial, in write timeouts (see TrialLimit).
	TrialWrites = 3
	// trialRoundTrips is the number of round trips that a write timeout allows for: to the leader, to a quorum, and behind other writes.
	trialRoundTrips = 6
	// TrialSample is the interval between two observations for OwnDelay.
	TrialSample = Tick / 2
	// trialInterval is the shortest interval between two requests for trials.
	trialInterval = 2 * SlowWrite
	// stuckCommits is how long work may make no progress before that is a fault, in multiples of slowCommit. A trial and an election take
	// less time.
	stuckCommits = 8
	// stallPollHeartbeats is the timeout of a poll about a stalled leader, in heartbeat timeouts. It includes the poll's handshakes.
	stallPollHeartbeats = 4
)

// slowCommit returns how long a commit takes at least to count as slow.
func slowCommit(heartbeat time.Duration) time.Duration { return max(SlowWrite, heartbeat*5/3) }

// These thresholds concern elections. The cost of an election is Timeouts.Cost.
const (
	syncsPerVote = 2
	// votesPerElection is the cost of an election, in votes: the candidate's, a voter's, and as much again for the new leader's first two
	// entries.
	votesPerElection = 3
	// firstCostMax is the initial limit of an election's cost. The limit doubles with each failed election.
	firstCostMax = votesPerElection * syncsPerVote * SlowWrite
	// costMax is the highest limit of an election's cost. It is longer than two votes on the slowest disk that can commit.
	costMax = 8 * firstCostMax
	// voteMemory is how long the duration of a vote counts. A node without a quorum measures no new one.
	voteMemory = 12 * backoffMin
	// barHeartbeats and barCosts add up to the time for which a replaced leader gets no pre-vote, in heartbeat timeouts and election
	// costs. That time is short, since no other node may be able to win.
	barHeartbeats, barCosts = 2 * ElectionHeartbeats, 3
)

// These thresholds concern leader changes that don't help. Each such change multiplies the wait for the next by backoffFactor.
const (
	backoffFactor = 4
	// stallMemory is how soon after the end of a replaced leader's bar the next stall must come for the backoff to begin.
	stallMemory = 2 * backoffMin
	// stallWaitMax is the longest backoff: 2 minutes.
	stallWaitMax = 24 * backoffMin
	// backoffMemory is the time without a stall after which the backoff resets.
	backoffMemory = 5 * stallWaitMax
	// stalledWait is how long the priority of a replaced leader is ignored.
	stalledWait = 12 * backoffMin
	// steadyMax is the longest time for which a member must be healthy before its priority counts: 5 minutes.
	steadyMax = 60 * backoffMin
	// setbackMemory is how long a member's setbacks are counted: an hour.
	setbackMemory = 12 * steadyMax
	// setbacksFree is how many setbacks a member may have before its backoff begins.
	setbacksFree = 2
	// betterWait is how long a leader waits for a member of an even higher priority, which saves a second leadership transfer.
	betterWait = backoffMin * 2 / 5
)

package main

import "time"

// What a run measures, in one place.
const (
	// lease is how long each lock is taken for; it never runs out in a cycle.
	lease = 10 * time.Second
	// ioWait bounds one exchange with a server, hangWait what a run may take beyond its length.
	ioWait   = 5 * time.Second
	hangWait = 30 * time.Second
	// offeredRate is the cycles a second that are asked of every system alike where
	// a rate is offered: below what the slowest of them can do with offeredWorkers.
	offeredRate    = 300
	offeredWorkers = 64
	// contendedWorkers want one name. Those who can't wait in line ask again every
	// retryEvery, more or less; those who can wait for queueWait, less than ioWait.
	contendedWorkers = 64
	retryEvery       = 10 * time.Millisecond
	queueWait        = 4 * time.Second
	// What a held lock is like, how many are set at once, and who locks beside them.
	heldNameBytes  = 40
	heldValueBytes = 20
	heldBatch      = 1000
	heldWorkers    = 16
	// lineClients are as many connections as the longest line takes, and some.
	lineClients = 15_000
	// While snapshots are measured one is due after so much log.
	snapshotBytes = 2 << 20
	// What callers may notice of a follower that is stopped, or stops and runs for
	// lagTurn each, in times of p50 and p99.
	lagWorkers = 16
	lagTurn    = 100 * time.Millisecond
	lagP50Most = 1.2
	lagP99Most = 2.0
	// Restricted users and TLS are compared by runs that are short, so that what else the machine does meets all alike.
	accessWorkers = 16
	accessLength  = time.Second
	buildsLength  = 2 * time.Second
	seatsLength   = time.Second
	proxyLength   = 2 * time.Second
	// The shared port is also measured while besideWorkers do besideRate cycles a second on seats.
	besideWorkers = 4
	besideRate    = 100
	// handOverMost is what a hand-over may take, in commits; floorMost what an acquire
	// may take, in its floor; floorBlock how many are measured before it is the other's turn.
	handOverMost = 2.5
	floorMost    = 1.25
	floorBlock   = 50
	// After a kill of the leader the median time to the next grant may be failoverRatioMost of an old build's, and p95 failoverP95Most
	// milliseconds, which Redlock libraries give a master. The signal comes at a random moment of the heartbeatPause between two heartbeats.
	failoverRatioMost = 0.1
	failoverP95Most   = 100
	heartbeatPause    = 100 * time.Millisecond
	// A leader hangs after hungWorkers have done hungWarmUp cycles each. The median time to the next grant may be hungMedianMost milliseconds.
	hungWorkers    = 16
	hungWarmUp     = 50
	hungMedianMost = 200
	// acquireAim is the aim for the p50 of an acquire with one worker, as a multiple of durable Redlock's.
	acquireAim = 1.15
	// grantPause is how long the nodes have nothing to do before each command of which the
	// steps are traced.
	grantPause = time.Millisecond
	// redis-benchmark has toolClients clients that use toolNames names; toolFirst
	// commands tell how many take as long as is wanted.
	toolClients = 64
	toolNames   = 1_000_000
	toolFirst   = 10_000
	// toolHeld is how many names the release script is run over.
	toolHeld = 100_000
	// What three nodes are to do with redis-benchmark at least: commands a
	// second at -P 16, and reads as a part of bare redcon's.
	toolSetLeast     = 100_000
	toolReleaseLeast = 40_000
	toolReadLeast    = 0.6
	// An idle cluster is watched for idleLength after idleSettle, then so many
	// connections are opened.
	idleSettle      = 3 * time.Second
	idleLength      = 10 * time.Second
	idleConnections = 5_000
	// latencyMax is the longest latency that is told apart, with latencyDigits digits.
	latencyMax    = time.Minute
	latencyDigits = 3
)

// The parts open-loop and overload.
const (
	// goalRoundTrip is the distance at which openGoals and recoveryGoal apply.
	goalRoundTrip = 2 * time.Millisecond
	// A round trip is measured for pingLength, up to pingTries times, until it is within pingTolerance or 2 %.
	pingTries     = 12
	pingTolerance = 20 * time.Microsecond
	pingLength    = 300 * time.Millisecond
	// A proxy has up to proxySegments reads in flight in each direction of a connection, like a TCP window.
	proxySegments  = 256
	proxyReadBytes = 16 << 10
	// A request holds its lock for up to holdMax. A poller tries a held lock every pollEvery on average.
	holdMax   = 40 * time.Millisecond
	pollEvery = 100 * time.Millisecond
	// redsync has a pool of openConnections for each server. A run starts with at least openBurst requests at once and openWarmUp of its load.
	openConnections = 256
	openBurst       = 48
	openWarmUp      = 100 * time.Millisecond
	// The burst opens enough connections for commands that take openSlowest.
	openSlowest = 100 * time.Millisecond
	// A rate is sustained if the p99 is under sustainedP99 in one of probeTries. The bounds of the search are locks a second.
	sustainedP99 = 50 * time.Millisecond
	probeLength  = 1500 * time.Millisecond
	probeTries   = 2
	searchFrom   = 100
	searchTo     = 25_600
	// After an overload, latency is checked every recoveryStep for recoveryLength. It is normal if the p50 is at most normalP50Most times
	// that before the overload, and the rate is sustained for normalLength.
	overloadLength = 10 * time.Second
	recoveryStep   = 100 * time.Millisecond
	recoveryLength = 6 * time.Second
	recoveryGoal   = 2 * time.Second
	normalLength   = time.Second
	normalP50Most  = 1.5
)

var (
	roundTrips = []time.Duration{200 * time.Microsecond, goalRoundTrip, 20 * time.Millisecond}
	// The low rates run longer, to get samples. A run with pollers must end before the held lock expires.
	openLoads = []phase{{Rate: 30, Length: 2500 * time.Millisecond}, {Rate: 300, Length: time.Second}, {Rate: 30, Pollers: 30, Length: 2500 * time.Millisecond}}
	// openGoals are the highest p50 of an acquire, as a multiple of durable Redlock's.
	openGoals = map[string]float64{leaderName: 1.3, followerName: 1.5, seatsName: 2.3, proxySeatsName: 1.3}
)

// workerCounts are the numbers of workers that lock at once.
var workerCounts = []int{1, 16, 64, 256}

// scale is how long and how often.
type scale struct {
	Rounds        int           `json:"rounds"`
	Length        time.Duration `json:"length_ns"` // of one run
	OfferedRounds int           `json:"offered_rounds"`
	Contended     int           `json:"contended_rounds"`
	Held          int           `json:"held_rounds"`
	HeldLocks     []int         `json:"held_locks"` // that nodes hold, few first
	AccessRounds  int           `json:"access_rounds"`
	BuildRounds   int           `json:"build_rounds"`
	Kills         int           `json:"leader_kills"`
	Stops         int           `json:"leader_stops"`
	Snapshots     time.Duration `json:"snapshots_length_ns"`
	HandOvers     int           `json:"hand_overs"`
	Lines         []int         `json:"lines"` // how many wait for a lock that goes from hand to hand
	FloorBlocks   int           `json:"floor_blocks"`
	ToolRounds    int           `json:"tool_rounds"`
	ToolLength    time.Duration `json:"tool_length_ns"`
	OpenRounds    int           `json:"open_loop_rounds"`
	GoalRounds    int           `json:"open_loop_goal_rounds"` // at goalRoundTrip
	OpenDivisor   time.Duration `json:"open_loop_divisor"`     // of the lengths of open-loop runs
	SearchSteps   int           `json:"search_steps"`
}

var (
	fullScale  = scale{Rounds: 5, Length: 3 * time.Second, OfferedRounds: 3, Contended: 3, Held: 3, AccessRounds: 20, BuildRounds: 10, Kills: 50, Stops: 50, HeldLocks: []int{1_000, 100_000, 2_000_000}, Snapshots: 20 * time.Second, HandOvers: 1000, Lines: []int{1, 10, 1_000, 10_000}, FloorBlocks: 40, ToolRounds: 3, ToolLength: 2 * time.Second, OpenRounds: 3, GoalRounds: 5, OpenDivisor: 1, SearchSteps: 6}
	quickScale = scale{Rounds: 2, Length: 700 * time.Millisecond, OfferedRounds: 1, Contended: 1, Held: 2, AccessRounds: 2, BuildRounds: 2, Kills: 5, Stops: 5, HeldLocks: []int{1_000, 100_000}, Snapshots: 3 * time.Second, HandOvers: 200, Lines: []int{1, 10, 1_000}, FloorBlocks: 8, ToolRounds: 1, ToolLength: 500 * time.Millisecond, OpenRounds: 1, GoalRounds: 1, OpenDivisor: 6, SearchSteps: 2}
)

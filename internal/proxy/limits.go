package proxy

import "time"

// DefaultMaxClients bounds the clients of a proxy if Config.MaxClients is 0.
const DefaultMaxClients = 10_000

// The detection of failures.
const (
	// tick is how often the router looks at its nodes while the proxy is in use.
	tick = 50 * time.Millisecond
	// probeInterval is the time between the probes of a node for which a client waits, and refreshInterval that of other probes.
	probeInterval   = 100 * time.Millisecond
	refreshInterval = time.Second
	// probeTimeout bounds a probe, and a dial. A node answers a probe within a second.
	probeTimeout = 2 * time.Second
	// suspectAfter is how long a node may be silent or unready while another one is ready.
	suspectAfter = 300 * time.Millisecond
	// stoppedAfter is the time between two ticks that shows that the proxy itself did not run.
	stoppedAfter = 250 * time.Millisecond
	// electionTime replaces suspectAfter for an unready node while another one is silent or down.
	electionTime = 2 * time.Second
	// stuckAfter is how long a round may be silent or fail on a node whose probes succeed.
	stuckAfter = 3 * time.Second
	// lateAfter is how long a connection may take before the proxy checks that its client is still there.
	lateAfter = 100 * time.Millisecond
	// giveUpAfter is how long a round is tried again.
	giveUpAfter = 8 * time.Second
	// The pauses between tries grow from pauseMin to pauseMax.
	pauseMin = 20 * time.Millisecond
	pauseMax = time.Second
	// idleAfter is how long the probes go on after the last command. It exceeds giveUpAfter, so that one command is enough to log an
	// outage. A log index that is older is not used: with giveUpAfter it stays far below the minute for which lanes are kept.
	idleAfter = 10 * time.Second
	// A preferred node must be ready for returnAfter before the proxy moves back. Each failure within returnAfterMax of such a move doubles
	// that time, up to returnAfterMax.
	returnAfter    = 10 * time.Second
	returnAfterMax = 10 * time.Minute
	// discoverInterval is how often names are resolved and the members are asked for.
	discoverInterval = 5 * time.Second
	// nodesMax bounds the addresses of one name, and those of the members.
	nodesMax = 64
)

// Memory. Package resp bounds the requests of all clients, open transactions, and the messages of pinned connections.
const (
	// heldSmall is how many bytes of replies each link may hold until its round is done. largeRoundsMax links may hold heldLarge. More
	// passes in parts.
	heldSmall      = 16 << 10
	heldLarge      = 1 << 20
	largeRoundsMax = 32
	// readBuffer is the buffer of a link, and writeChunk how many bytes of requests are gathered for one write.
	readBuffer = 2 << 10
	writeChunk = 32 << 10
	// frameMax bounds the payload of a frame.
	frameMax = 64 << 10
)

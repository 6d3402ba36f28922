package proxy

import (
	"time"

	"github.com/redfence/redfence/internal/relay"
)

// DefaultMaxClients bounds the clients of a proxy if Config.MaxClients is 0.
const DefaultMaxClients = 10_000

// The probes.
const (
	// probeInterval is the time between the probes of a node for which a client waits, and refreshInterval that of other probes. While a
	// node is in doubt the time grows from probeIntervalMin to probeInterval.
	probeIntervalMin = 5 * time.Millisecond
	probeInterval    = 100 * time.Millisecond
	refreshInterval  = time.Second
	// probeTimeout bounds a probe. A node waits for a quorum for a second.
	probeTimeout = 3 * time.Second
	// lateMin is how late an answer may be beyond what the round trips explain, before the proxy asks whether the node has a quorum.
	lateMin = 10 * time.Millisecond
	// indexKept is for how long the log index of a probe is used. With giveUpAfter it stays far below the minute for which lanes are kept.
	indexKept = 10 * time.Second
	// catchUpTime is how long a node may be in use without the entries that the proxy has seen, before a quorum is asked for them.
	catchUpTime = 2 * time.Second
	// paddingBytes makes a probe longer than one packet.
	paddingBytes = 2 << 10
)

// The decisions.
const (
	// graceMin is for how long another node must have shown a quorum, beyond what the round trips explain, before the proxy moves.
	// Each client adds gracePerClient, which is about what its new link costs: a move should not take longer than the wait that it saves.
	graceMin       = 15 * time.Millisecond
	gracePerClient = 250 * time.Microsecond
	// jitterMax is the longest delay of a single probe that is taken for load, and not for a fault.
	jitterMax = 100 * time.Millisecond
	// peakHalfLife is how fast a slow probe is forgotten.
	peakHalfLife = 5 * time.Second
	// failedAfter is the grace for connections that can't follow a move, for a node that accepts none, and for an earlier address at
	// the start.
	failedAfter = 300 * time.Millisecond
	// giveUpAfter is how long a round is tried again on one node, and how long the proxy may be without a node.
	giveUpAfter = 8 * time.Second
	// A preferred node must be ready for returnAfter before the proxy moves back. Each failure within returnAfterMax of such a move doubles
	// that time, up to returnAfterMax.
	returnAfter    = 10 * time.Second
	returnAfterMax = 10 * time.Minute
	// discoverInterval is how often names are resolved and the members are asked for.
	discoverInterval = 5 * time.Second
	// nodesMax bounds the addresses of one name, and those of the members.
	nodesMax = 64
)

// The processes of clients.
const (
	// lookupDelay is how long a connection must last for its process to be looked up. So a connection for each request costs no lookup.
	lookupDelay = 50 * time.Millisecond
	// Lookups take one part in lookupShare of the time, and after a quiet time up to lookupBurst at once.
	lookupShare = 20
	lookupBurst = 2 * time.Second
	// leftKept is for how long the process of a client that has left is still reported.
	leftKept = 10 * time.Second
	// reportBytesMax bounds the processes in one probe, to half of what a node takes before a login.
	reportBytesMax = 8 << 10
	// reportAgainAfter is how often a node gets the processes of all clients.
	reportAgainAfter = 5 * time.Minute
)

// The links.
const (
	// dialsMax bounds the links that connect at once, so that the TLS handshakes of a move end within dialTimeout.
	dialsMax    = 64
	dialTimeout = giveUpAfter
	// spareTime is how long a socket waits for its next client. That is below any idle timeout of a node. One that is older than
	// socketAgeMax gets none, so that new certificates take effect.
	spareTime    = 500 * time.Millisecond
	socketAgeMax = time.Minute
	// blockedMax is how long a node may accept no connection, before the rounds without a link give way to later ones. By then the proxy
	// has tried all other nodes.
	blockedMax = 2 * refreshInterval
	// silenceMin is how long a link may be silent about a new round, and silenceMax how long after it has shown that it works. Each
	// uploadPerSecond bytes of the round add a second.
	silenceMin      = 3 * relay.BeatMin
	silenceMax      = 2*relay.BeatMax + time.Second
	uploadPerSecond = 256 << 10
	// The pauses between the attempts of a round grow from pauseMin to pauseMax.
	pauseMin = 20 * time.Millisecond
	pauseMax = time.Second
	// countedResumeMax is how long a subscription that may be a lock can be without a socket. Its holder must learn of the loss before a
	// rival's count stops waiting for it.
	countedResumeMax = relay.ResumeTime * 3 / 4
	// lingerTime is how long a pinned connection gets replies after its client has ended its input.
	lingerTime = 3 * time.Second
	// finishTime is how long the rounds in flight may take once Shutdown has stopped waiting for clients.
	finishTime = 500 * time.Millisecond
	// orderedKeysMax is how many keys of a round are kept in order.
	orderedKeysMax = 1024
)

// The pools.
const (
	// A client's round is short if it has at most shortCommandsMax commands of at most shortBytesMax each. Longer pipelines are efficient
	// by themselves.
	shortCommandsMax = 64
	shortBytesMax    = 4 << 10
	// A flight takes no further group once it has flightCommandsMax commands, flightRepliesMax replies or flightBytesMax. So a node reads
	// it at once, and its lane caches all replies.
	flightCommandsMax = 512 - 2*shortCommandsMax
	flightRepliesMax  = 768
	flightBytesMax    = 256 << 10
	// A pool's patience is patienceFactor times as long as its flights take, within these bounds.
	patienceFactor = 4
	patienceMin    = 8 * time.Millisecond
	patienceMax    = 32 * time.Millisecond
	// A flight waits for the one before, as long as the pool's patience. If the cluster is further away than nearMax, and flights take
	// less than farFactor round trips, it does so only while unpacedMax are on their way, and at most for farPace.
	nearMax    = time.Millisecond
	farFactor  = 3
	unpacedMax = 4
	farPace    = 250 * time.Microsecond
	// copyDelayMax is how long after a command its copy for another seat may overtake later writes. Libraries pause longer before a retry.
	copyDelayMax = patienceMax
	// If a command waits in vain for its copies for the other seats, or its client sends a pipeline, that client's commands don't wait
	// for impatientTime.
	impatientTime = time.Second
	// excludedTime is how long a client stays out of its pool after it has stopped a flight.
	excludedTime = 10 * time.Second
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

package server

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/admission"
)

// Limits of the front end. None of them decides what a log entry does: the limits of the state
// machine are in fsm/limits.go. Those of connections are in package resp.

// Commands.
const (
	// WalksMax is how many commands that visit the whole keyspace (KEYS, SCAN) a node executes at
	// once.
	WalksMax = 2
	// TurnWait is how long such a command waits for its turn, or one with a long reply.
	TurnWait = 5 * time.Second
	// BatchBytesMax bounds the commands of a pipeline that are sent to the state machine together.
	BatchBytesMax = fsm.BatchBytes
	// WaitMax is the longest that WAIT waits for nodes, whatever its timeout is: a dead node never
	// answers. WaitPoll is how often it checks.
	WaitMax  = time.Minute
	WaitPoll = 10 * time.Millisecond
	// waitPollFirst is the first pause of WAIT. Redisson waits for all replicas after each lock, and the last is rarely far behind.
	waitPollFirst = 250 * time.Microsecond
	// PatternsCheckedMax is how many comparisons of a command's keys with the patterns of its user a node makes before it sends the
	// command to the state machine.
	PatternsCheckedMax = 1 << 16
	// ownWritesWaitMax is how long INFO on a follower waits for the writes of its connection.
	ownWritesWaitMax = 500 * time.Millisecond
	// rolePoll is how often a node checks whether its role has changed. promotionDelay is the time that a new master leaves to the former
	// one to close its connections.
	rolePoll       = 50 * time.Millisecond
	promotionDelay = 300 * time.Millisecond
	// transferGrace is the time that StackExchange.Redis has to find a new master while the former one still serves it. demotionDelay holds
	// back the former master's role, so that the new master's arrives first and the driver is never without one.
	transferGrace = 2 * time.Second
	demotionDelay = 200 * time.Millisecond
	// A leader repeats its message to that driver every reconfigureEvery. For a silent member it does so for reconfigureFor, which
	// outlasts a choice in progress.
	reconfigureEvery = time.Second
	reconfigureFor   = 7 * time.Second
)

// Memory. The memory of replies, from when they are made until they are written, is bounded by the
// node's budget (replica.Config.ReplyMemory, replica.RepliesMax by default).
const (
	// HeldMax bounds what the node keeps for a connection: commands and watched keys of a MULTI,
	// subscriptions, its name. What all connections keep counts towards resp.InputHeldMax.
	HeldMax = fsm.CommandMax
	// NameMax bounds the name of a connection and of its library.
	NameMax = 4 << 10
	// SentinelHeldMax is that bound for a connection to a port for Sentinel clients, where nobody logs in.
	SentinelHeldMax = 64 << 10
	// SentinelNamesMax is how many names of the master a node remembers, and SentinelNameMax bounds the length of each.
	SentinelNamesMax = 100
	SentinelNameMax  = 256
	// entryBytes is what a watched key is taken to cost beside its name.
	entryBytes = 128

	// FrontEndRepliesMax is how many bytes of the front end's replies wait in a pipeline before it
	// is flushed, and FrontEndExecMax how many a MULTI may have.
	FrontEndRepliesMax = 32 << 10
	FrontEndExecMax    = 4 << 20
	// LongRepliesMax is how many long replies of the front end are made at once.
	LongRepliesMax = 1
)

// Connections.
const (
	// KeepAlive is how long a TCP connection may be silent before it is probed.
	KeepAlive = time.Minute
	// FilesKept is how many file descriptors are kept free of Redis clients: for raft, its stores,
	// listeners, and HTTP.
	FilesKept = 64 + HTTPConnectionsMax
	// AcceptBackoffMin and AcceptBackoffMax are the shortest and the longest pause after a
	// failed accept.
	AcceptBackoffMin = 5 * time.Millisecond
	AcceptBackoffMax = time.Second
	// FarewellTime is how long a Shutdown whose context has ended waits for clients to read that
	// their commands were given up.
	FarewellTime = 200 * time.Millisecond
)

// HTTP.
const (
	// probeOptionMax is how many bytes of a proxy's report a node reads.
	probeOptionMax = 16 << 10
	// proxySilenceMax is for how long a node lists a proxy after its last probe.
	proxySilenceMax = 5 * time.Second
	// ProbeTimeout is how long an answer of /readyz may take.
	ProbeTimeout = time.Second
	// HTTPConnectionsMax bounds the HTTP connections on all addresses together. A new one beyond
	// it replaces one that has no request.
	HTTPConnectionsMax = 32
)

// DefaultMaxClients is the default of Config.MaxClients.
const DefaultMaxClients = admission.DefaultMaxClients

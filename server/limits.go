package server

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/console"
	"github.com/redfence/redfence/server/internal/catalog"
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
	// PurgeEvery is the shortest time between two MEMORY PURGE that do anything.
	PurgeEvery = 10 * time.Second
	// BatchBytesMax bounds the commands of a pipeline that are sent to the state machine together.
	BatchBytesMax = fsm.BatchBytes
	// ReadingKept is how long a reading of the server's clock serves as the time at which
	// requests were read.
	ReadingKept = time.Millisecond
	// WaitMax is the longest that WAIT waits for nodes, whatever its timeout is: a dead node never
	// answers. WaitPoll is how often it checks.
	WaitMax  = time.Minute
	WaitPoll = 10 * time.Millisecond
	// waitPollFirst is the first pause of WAIT. Redisson waits for all replicas after each lock, and the last is rarely far behind.
	waitPollFirst = 250 * time.Microsecond
	// PatternsCheckedMax is how many comparisons of a command's keys with the patterns of its user a node makes before it sends the
	// command to the state machine.
	PatternsCheckedMax = 1 << 16
	// LoginCatchUpMax is how long a wrong login waits for users that were defined on another node.
	LoginCatchUpMax = time.Second
	// ownWritesWaitMax is how long INFO on a follower waits for the writes of its connection.
	ownWritesWaitMax = 500 * time.Millisecond
	// rolePoll is how often a node checks whether its role has changed. promotionDelay is the time that a new master leaves to the former
	// one to close its connections.
	rolePoll       = 50 * time.Millisecond
	promotionDelay = 300 * time.Millisecond
	// passwordPause is the time between two attempts to compare the passwords without a leader.
	passwordPause = 100 * time.Millisecond
	// seedWaitMax is how long a command waits for the users of a new cluster's ACL file.
	seedWaitMax = time.Second
	// CatchUpFresh is for how long one query to the leader serves the subscriptions of all clients
	// of a node.
	CatchUpFresh = 100 * time.Millisecond
	// leaseRenewal is how often a node with subscribers renews its subscriberLease, and leaseRetry the pause after a failure.
	leaseRenewal = 500 * time.Millisecond
	leaseRetry   = 50 * time.Millisecond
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
	// CommandNamesMax is how many commands COMMAND and LATENCY HISTOGRAM describe at once.
	CommandNamesMax = catalog.NamesMax
)

// Connections.
const (
	// KeepAlive is how long a TCP connection may be silent before it is probed.
	KeepAlive = time.Minute
	// DefaultMaxClients is Redis's.
	DefaultMaxClients = 10_000
	// SentinelClientsPart is which part of --maxclients ports for Sentinel clients can use, where nobody logs in: a half.
	SentinelClientsPart = 2
	// FilesKept is how many file descriptors are kept free of Redis clients: for raft, its stores,
	// listeners, and HTTP.
	FilesKept = 64 + HTTPConnectionsMax
	// waitingMax is how many connections beyond maxclients may wait for their login or first command, and operatorsMax how many
	// more the reserve for operators has. A process that may open few files has fewer of both.
	waitingMax   = 128
	operatorsMax = 16
	// loginGrace is how long a waiting connection stays at least, and silenceMax how long a full node waits for its first command.
	loginGrace = 100 * time.Millisecond
	silenceMax = time.Second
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
	// ProbeTimeout is how long an answer of /readyz may take.
	ProbeTimeout = time.Second
	// HTTPConnectionsMax bounds the HTTP connections on all addresses together. A new one beyond
	// it replaces one that has no request. HTTPReadTimeout is how long a request may take to
	// arrive, HTTPWriteTimeout how long the client may take to read the reply, and
	// HTTPIdleTimeout how long a connection may be silent between two requests.
	HTTPConnectionsMax = 32
	HTTPReadTimeout    = 5 * time.Second
	HTTPWriteTimeout   = 30 * time.Second
	HTTPIdleTimeout    = 20 * time.Second
)

// Members of the cluster.
const (
	// PasswordRounds is how many hashes it takes to compute what nodes tell each other of the
	// password for clients, some 0.3 s of a processor at each start.
	PasswordRounds = 600_000
	// MemberSilence is after how long without a word from it a member is called silent.
	MemberSilence = console.MemberSilence
	// HintEvery is the shortest time between two warnings that a client lists several nodes as
	// masters. HintClientsMax is how many such clients are counted by name, and HintLocksMax for
	// how many locks a failed attempt is remembered.
	HintEvery      = time.Minute
	HintClientsMax = 32
	HintLocksMax   = 1000
)

// Ephemeral locks.
const (
	// DisconnectsMax bounds the closed connections whose ephemeral locks are yet to be ended. Those of older ones end with their leases.
	DisconnectsMax = 100_000
	// DisconnectsTogether is the number of connections whose locks are ended by one batch.
	DisconnectsTogether = 100
	// DisconnectPause is the time before the next attempt after one that failed.
	DisconnectPause = 100 * time.Millisecond
)

// Statistics.
const (
	// SlowLogDefault is how many entries the slow log keeps by default, and SlowLogMax how many at
	// most. SlowLogArgsMax and SlowLogArgMax bound what an entry shows of a command.
	SlowLogDefault = 128
	SlowLogMax     = 1024
	SlowLogArgsMax = 32
	SlowLogArgMax  = 128
	// LatencySamplesMax bounds the samples of one kind of latency event.
	LatencySamplesMax = 160
	// ErrorWordsMax and ErrorWordMax bound the first words by which errors are counted.
	ErrorWordsMax = 128
	ErrorWordMax  = 64
)

const (
	// UsersInMetrics is how many users have series of their own in /metrics, and userLabelMax how many bytes of a name their label has.
	UsersInMetrics = 20
	userLabelMax   = 256
	// UsageTimeout is how long REDFENCE USAGE and the console wait for the connections of the other nodes.
	UsageTimeout = 500 * time.Millisecond
)

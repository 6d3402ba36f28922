// Package errtext names the parts of the server's error replies that released clients (Go, Python, Node) and the CLI match. They are part
// of the protocol and must not change. The rest of a reply may.
package errtext

// Prefixes of replies.
const (
	ClusterDown     = "CLUSTERDOWN "
	NoLeader        = "CLUSTERDOWN no leader"
	TryAgain        = "TRYAGAIN "
	Loading         = "LOADING "
	LoginUnchecked  = "LOADING this node can't check the login before it has caught up: "
	MasterDown      = "MASTERDOWN " // only Redis sends it
	Moved           = "MOVED "
	WaitLost        = "WAITLOST "
	WaitFull        = "WAITFULL "
	Unblocked       = "UNBLOCKED force"
	NoAuth          = "NOAUTH"
	WrongPass       = "WRONGPASS"
	NoPerm          = "NOPERM"
	MaxClients      = "ERR max number of clients reached" // the node's limit, or the user's quota
	OutcomeUnknown  = "ERR outcome unknown"
	LeaseEnded      = "ERR lease ended before the grant could be answered"
	Syntax          = "ERR syntax error"
	UnknownCommand  = "ERR unknown command " // the name follows in quotes
	UnknownInScript = "ERR Unknown Redis command called from script"
)

// Substrings of replies.
const (
	NoPassword   = "without any password configured"
	InvalidPlace = "invalid place"
	CantResume   = "can't resume"
	ReplyTooLong = "reply exceeds"
	KeyDenied    = "no permissions to access one of the keys"
	NotMember    = "is no member of this cluster" // must end the reply
)

// Substrings of the refusals of REDFENCE INIT, which the Raft port gives too. Each means that the cluster exists.
const (
	InitNoQuorum  = "the cluster exists, but can't serve"
	InitHalted    = "this node has data, and has halted"
	InitMember    = "has data: the nodes without data join its cluster"
	InitRecovered = "has data, and the nodes without data join it"
)

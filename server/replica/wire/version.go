package wire

import "github.com/redfence/redfence/fsm"

// Version is a version of the protocol between nodes. Nodes with several versions can be members of one cluster: each
// connection uses the older version of its two ends, and the leader writes entries that all members can read.
type Version byte

const (
	// Oldest is the version of the first release. Some of its messages have fewer fields.
	Oldest Version = 5
	// SubscriberLeases is the first version whose nodes close their subscribers before a count leaves them out.
	SubscriberLeases Version = 11
	// Clocks is the first version whose nodes answer a ClockQuery.
	Clocks Version = 15
	// ReadAhead is the first version whose followers write all messages that have arrived with one fsync.
	ReadAhead Version = 16
	// AnonymousTLS is the first version whose nodes speak TLS without certificates.
	AnonymousTLS Version = 21
	// Latest is the newest version.
	Latest Version = 21
)

// entryVersions has the newest entry version that each protocol reads. A new entry version needs a new protocol, by which the leader
// learns that all members read it. A protocol that only changes messages repeats the entry version of the one before.
var entryVersions = [Latest + 1]byte{
	5: 3, 6: 4, 7: 5, 8: 6, 9: 7, 10: 8, 11: 9, 12: 10, 13: 11, 14: 12, 15: 13, 16: 14, 17: 15, 18: 16, 19: 17, 20: 18, 21: 19,
}

// EntryVersion returns the newest version of entries that a node with this protocol reads, as far as this binary knows them.
// It returns 0 for a protocol before Oldest.
//
// Several protocols may share an entry version. The log's version shows that all members have a protocol only if that protocol was the
// first to read it; otherwise use the version of the connection.
func (v Version) EntryVersion() byte { return entryVersions[min(v, Latest)] }

// HasSecrets returns true if nodes with this version can prove that they have the cluster secret.
func (v Version) HasSecrets() bool { return v >= 9 }

// hasNonce returns true if the result of a batch is sent with its nonce.
func (v Version) hasNonce() bool { return v >= 16 }

// hasOwner returns true if an event of a kind is sent with the owner of its lock.
func (v Version) hasOwner(kind fsm.EventKind) bool { return v > Oldest || kind == fsm.LockChanged }

package wire

// Version is a version of the protocol between nodes. Nodes with several versions can be members of one cluster: each
// connection uses the older version of its two ends, and the leader writes entries that all members can read.
type Version byte

const (
	// Oldest is the version of the previous release, 0.8.0. A rolling upgrade works only from there.
	Oldest Version = 21
	// Latest is the newest version.
	Latest Version = 22
)

// entryVersions has the newest entry version that each protocol reads. A new entry version needs a new protocol, by which the leader
// learns that all members read it. A protocol that only changes messages repeats the entry version of the one before.
var entryVersions = [Latest + 1]byte{21: 19, 22: 20}

// EntryVersion returns the newest version of entries that a node with this protocol reads, as far as this binary knows them.
// It returns 0 for a protocol before Oldest.
//
// Several protocols may share an entry version. The log's version shows that all members have a protocol only if that protocol was the
// first to read it; otherwise use the version of the connection.
func (v Version) EntryVersion() byte { return entryVersions[min(v, Latest)] }

package fsm

import "github.com/redfence/redfence/fsm/internal/entry"

// Entry is one entry of the log, with all nondeterministic inputs. [entry.Entry] has its fields, and package entry its layout.
type Entry = entry.Entry

// EntryKind is the purpose of an entry. See [entry.Kind].
type EntryKind = entry.Kind

// The kinds of entries.
const (
	Batches      = entry.Batches      // runs commands; without batches it only moves the lease clock
	TermStart    = entry.TermStart    // the first entry of a new leader
	OpenProducer = entry.OpenProducer // makes one start of a node a producer of batches
	RecordMember = entry.RecordMember // stores the disk and the addresses of a member
	Bootstrap    = entry.Bootstrap    // the first entry of a cluster
	LoseWaits    = entry.LoseWaits    // ends the waits of a producer that has lost contact with the leader
)

// Stamp is the time of a leader. See [entry.Stamp].
type Stamp = entry.Stamp

// Open makes one start of a node a producer. See [entry.Open].
type Open = entry.Open

// Member has the disk and the addresses of a node. See [entry.Member].
type Member = entry.Member

// BootstrapRecord has the settings that are fixed when a cluster is bootstrapped. See [entry.BootstrapRecord].
type BootstrapRecord = entry.BootstrapRecord

// Batch has the commands that one producer proposes together, and is executed at most once. See [entry.Batch].
type Batch = entry.Batch

// Client describes the sender of a command. See [entry.Client].
type Client = entry.Client

// Command is one command, or the EXEC of a MULTI. Args[0] is its name in lower case. [entry.Command] has its fields and methods.
type Command = entry.Command

// Tag is the place of a command in the stream of a proxy. See [entry.Tag].
type Tag = entry.Tag

// Sender is a client for which a proxy has sent a pooled command. See [entry.Sender].
type Sender = entry.Sender

// Exec has the queued commands and the watched keys of a MULTI. See [entry.Exec].
type Exec = entry.Exec

// Queued is one command of a MULTI. See [entry.Queued].
type Queued = entry.Queued

// Watched is a key with the version that it had at its WATCH. See [entry.Watched].
type Watched = entry.Watched

// Promotion runs a command right before an earlier one of its entry. See [entry.Promotion].
type Promotion = entry.Promotion

// Position identifies a command in an entry. See [entry.Position].
type Position = entry.Position

// VersionError is returned for an entry or snapshot whose version this binary can't read. The node must stop: skipping it would make
// replicas differ. See [entry.VersionError].
type VersionError = entry.VersionError

// This binary reads and writes the versions of entries from EntryVersionMin to EntryVersion. A cluster writes a version when all of its
// members read it.
const (
	EntryVersion    = entry.Version
	EntryVersionMin = entry.VersionMin
)

// SharedSpace is the keyspace of the shared port; seat i has keyspace i.
const SharedSpace = 0

// System is the user of commands that a node sends by itself. Such a name can't be given to a user.
const System = " "

// AppendEntry appends e's encoding in the newest version to b.
func AppendEntry(b []byte, e *Entry) []byte { return entry.Append(b, EntryVersion, e) }

// AppendEntryAs appends e's encoding in a version to b. It leaves out the fields that the version lacks.
func AppendEntryAs(b []byte, version byte, e *Entry) []byte { return entry.Append(b, version, e) }

// AppendBatch appends a batch's encoding in a version of entries to b. Nodes send batches to the leader in it.
func AppendBatch(b []byte, version byte, x *Batch) []byte { return entry.AppendBatch(b, version, x) }

// DecodeBatch decodes the output of AppendBatch. It returns [entry.ErrCorrupt] for any other bytes.
func DecodeBatch(data []byte, version byte) (*Batch, error) { return entry.DecodeBatch(data, version) }

// DecodeMember returns the record in an entry of the kind RecordMember. It returns false for a corrupt entry, and at once for another kind.
func DecodeMember(data []byte) (Member, bool) {
	if len(data) < 2 || EntryKind(data[1]) != RecordMember {
		return Member{}, false
	}
	e, err := entry.Decode(data, new(entry.Arena))
	if err != nil {
		return Member{}, false
	}
	return e.Member, true
}

// HashCheck returns the entry at which the members compare their state hashes. It ends the waits of producer 0, which never exists, so
// nodes of every version can apply it.
func HashCheck() Entry { return Entry{Kind: LoseWaits} }

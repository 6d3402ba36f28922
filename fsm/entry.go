package fsm

import "github.com/redfence/redfence/fsm/internal/entry"

// The contents of the log. Package entry documents their fields, and docs/format.md their bytes.
type (
	Entry           = entry.Entry           // one entry of the log
	EntryKind       = entry.Kind            // the purpose of an entry
	Stamp           = entry.Stamp           // the leader's time
	Open            = entry.Open            // makes one start of a node a producer
	Member          = entry.Member          // the disk and the addresses of a node
	BootstrapRecord = entry.BootstrapRecord // the settings that are fixed when a cluster is bootstrapped
	Batch           = entry.Batch           // the commands that one producer proposes together
	Client          = entry.Client          // the sender of a command
	Command         = entry.Command         // one command, or the EXEC of a MULTI
	Exec            = entry.Exec            // the queued commands and watched keys of a MULTI
	Queued          = entry.Queued          // one command of a MULTI
	Watched         = entry.Watched         // a key with its version at WATCH
	Promotion       = entry.Promotion       // runs a command before an earlier one of its entry
	Position        = entry.Position        // the index of a command in an entry
	VersionError    = entry.VersionError    // an entry or snapshot has a version that this binary can't read
)

// The kinds of entries.
const (
	Batches      = entry.Batches
	TermStart    = entry.TermStart
	OpenProducer = entry.OpenProducer
	RecordMember = entry.RecordMember
	Bootstrap    = entry.Bootstrap
	LoseWaits    = entry.LoseWaits
)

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

// ErrCorrupt is returned for bytes that no encoder of ours made.
var ErrCorrupt = entry.ErrCorrupt

// AppendEntry appends e's encoding in the newest version to b.
func AppendEntry(b []byte, e *Entry) []byte { return entry.Append(b, EntryVersion, e) }

// AppendEntryAs appends e's encoding in a version to b. It leaves out the fields that the version lacks.
func AppendEntryAs(b []byte, version byte, e *Entry) []byte { return entry.Append(b, version, e) }

// AppendBatch appends a batch's encoding in a version of entries to b. Nodes send batches to the leader in it.
func AppendBatch(b []byte, version byte, x *Batch) []byte { return entry.AppendBatch(b, version, x) }

// DecodeBatch decodes the output of AppendBatch. It returns ErrCorrupt for any other bytes.
func DecodeBatch(data []byte, version byte) (*Batch, error) { return entry.DecodeBatch(data, version) }

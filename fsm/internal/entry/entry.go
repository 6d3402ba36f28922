package entry

// Kind is the purpose of an entry. The numbers are part of the log's format.
type Kind uint8

const (
	// Batches runs commands. Without batches the entry is a checkpoint: it moves the lease clock and ends leases.
	Batches Kind = 1
	// TermStart is the first entry of a new leader. It has no stamp: once the leader has applied it, its lease clock starts at that of the
	// state machine.
	TermStart Kind = 2
	// OpenProducer makes one start of a node a producer of batches.
	OpenProducer Kind = 3
	// RecordMember stores the disk and the addresses of a member.
	RecordMember Kind = 4
	// Bootstrap is a cluster's first entry: its id, its number of seats, and where fencing tokens begin. A later one
	// only lets tokens go on above a higher number.
	Bootstrap Kind = 5
	// LoseWaits ends the waits of a producer whose node has lost contact with the leader. Its clients may be gone, so they must not get a
	// lock or an element.
	LoseWaits Kind = 6
)

// Stamp is the time of a leader. It moves the clocks only if its term is that of the entry in the log: a proposal that was stamped in one term
// can be appended in a later one.
type Stamp struct {
	Term uint64
	Now  int64 // microseconds on the lease clock
	Wall int64 // microseconds since 1970, for TIME and absolute deadlines
	// Agreed says that Wall derives from the clocks of a quorum, not from the leader's alone. It is false in entries before version 13.
	Agreed bool
}

// Entry is one entry of the log. The leader puts all nondeterministic inputs into it: time, randomness, and its settings.
type Entry struct {
	Kind  Kind
	Stamp Stamp
	// Seed is the seed for the random numbers of scripts and of commands such as RANDOMKEY.
	Seed uint64
	// MemoryMax is the leader's memory limit in bytes as fsm.State.Memory counts
	// them; 0 is none.
	MemoryMax uint64
	// ScriptBudget is the leader's limit for the instructions of one script. 0 means the default of the entry's version.
	ScriptBudget uint64
	// Throttled defers expensive commands, as if the entry began with a script that exceeded its budget. It is false before version 13.
	Throttled bool
	// SharesBudget defers expensive commands as if the entry were a part of the previous one. It is false before version 14.
	SharesBudget bool
	Batches      []Batch
	// Promotions change the order of the batches' commands. They are in the order of Before. Entries before version 10 have none.
	Promotions []Promotion
	Open       Open
	Member     Member
	Bootstrap  BootstrapRecord
	Lost       uint64 // of LoseWaits: the producer
}

// Open makes one start of a node a producer.
type Open struct {
	Node  string
	Disk  string // the disk id that the node made with its data directory
	Epoch uint64 // the producer epoch: rises with every start, and is fsynced on that disk before its use
}

// Member has the disk and the addresses of a node.
type Member struct {
	Node    string
	Disk    string
	Raft    string   // address
	Client  string   // address of the shared port
	Seats   []string // addresses of the seat ports
	HTTP    string
	Version string // of its binary
	Removed bool   // forget the node, its disk and its producer
}

// BootstrapRecord has the settings that are fixed when a cluster is bootstrapped.
type BootstrapRecord struct {
	Cluster string // id
	Seats   uint8
	Tokens  uint64 // the first fencing token is above it
}

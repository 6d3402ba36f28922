package fsm

import (
	"github.com/redfence/redfence/fsm/internal/datatype"
	"github.com/redfence/redfence/fsm/internal/entry"
	"github.com/redfence/redfence/fsm/internal/glob"
	"github.com/redfence/redfence/fsm/script"
)

// Limits of the state machine. Everything here decides what an entry does, so it is
// alike on every replica: a change of a number is a change of the format
// version. So is one of what things cost (package cost, recordBytes and so on),
// which stands beside the code that counts it. What only one node needs to know (connections, buffers, time-outs)
// is in server/limits.go and server/replica/limits.go.
const (
	// Databases is how many database numbers each keyspace has, as Redis by default.
	Databases = entry.Databases
	// SeatsMax bounds the seats of a cluster: Redlock asks for an odd few.
	SeatsMax = entry.SeatsMax

	KeyMax   = datatype.KeyMax   // bytes of a key
	ValueMax = datatype.ValueMax // bytes of a string value
	// ElementsMax and ObjectBytesMax bound one hash, list, set or sorted set, its
	// bytes as the memory limit counts them: what visits all of it stays short.
	ElementsMax    = datatype.ElementsMax
	ObjectBytesMax = 256 << 20
	CommandMax     = 16 << 20 // bytes of one command's arguments together, also of a whole MULTI
	ArgsMax        = 1 << 20  // arguments of one command
	ArgOverhead    = 24       // bytes that a node counts for an argument that it keeps, beside its text

	// TokenFloorMax is the most that a restored backup's fencing tokens may go on above: as many again
	// stay below 2^53, up to where JSON and JavaScript keep them exact.
	TokenFloorMax = 1 << 52
	// RefoundGap is by how much a restored backup's entries are ahead of the old cluster's last, of
	// which there must be fewer than refoundIndexMax.
	RefoundGap      = 1 << 32
	refoundIndexMax = 1 << 52

	// ExpirePerEntry bounds what one entry ends: a million leases that run out in
	// one instant must not hold up the next grant. The rest counts as gone meanwhile.
	ExpirePerEntry = 10_000

	// CachedBatches and CachedBytes bound the replies kept for an origin that asks
	// again; CachedReplyMax is the size over which a reply is kept as outcome unknown.
	CachedBatches  = 64
	CachedBytes    = 16 << 20
	CachedReplyMax = 1 << 20

	// WaitersMax bounds the commands that wait, and WaitersKeyMax those that wait for one
	// key. WaitersBytesMax bounds the memory that all of them are taken to need together,
	// and WaiterBytesMax that of one.
	WaitersMax      = 200_000
	WaitersKeyMax   = 100_000
	WaitersBytesMax = 256 << 20
	WaiterBytesMax  = 1 << 20
	// ServedMax bounds how many waiting commands one entry serves. ServedStepsMax and
	// ServedRepliesMax bound what that costs: half of what an entry may cost, the other half
	// is for its own commands. Without them one push could serve all who wait for a key, each
	// with the same large element. Who isn't served stays in line for the next entries.
	ServedMax        = 4_000
	ServedStepsMax   = EntryStepsMax / 2
	ServedRepliesMax = EntryRepliesMax / 2
	// CachedWoken bounds the replies to waits that are kept for an origin, beside
	// CachedBytes.
	CachedWoken = 10_000

	// ReplyMax bounds one command's reply as reply.Value.Size counts it: the same
	// large value may be asked for a million times in one command.
	ReplyMax = 64 << 20

	// BatchBytes is how much a batch gathers; a larger single command is a batch of its own.
	BatchBytes = 1 << 20

	// watchedRemovals is how many removals of keys are remembered, so that EXEC notices a watched key that came and went. Before
	// rule.RemovalsListed, each of WatchBuckets buckets remembers the last removal of one of its keys.
	watchedRemovals = 1 << 16
	WatchBuckets    = 4096

	// laneKept is for how many microseconds a lane of a stream outlives its last use, and lanesExpiredMax how many expire in one entry.
	laneKept        = 60_000_000
	lanesExpiredMax = 10_000
	// streamsBytesMax bounds the memory of all lanes that don't wait. A lane counts as laneBytes, and each cached reply as
	// laneReplyBytes and its encoding. CachedReplyMax bounds the replies of one lane.
	streamsBytesMax = 64 << 20
	laneBytes       = 400
	laneReplyBytes  = 48

	// MatchStepsMax bounds what one text and a glob pattern may cost, KeysStepsMax
	// what the walks of one command, script or MULTI may, over keys or elements: a
	// pattern of many parts takes time that grows with the product of the lengths,
	// and a command may name a large value many times.
	MatchStepsMax = glob.StepsMax
	KeysStepsMax  = 1 << 27

	// EntryStepsMax bounds what the commands of one entry cost together, as steps of
	// walks and instructions of scripts, some 10 ns each: an entry is applied whole,
	// whatever else waits. Once so much is spent, a command that takes more than
	// SmallSteps is put off to another entry (see ErrDeferred), so that one entry costs
	// at most EntryStepsMax, one costly command, and SmallSteps for each other one.
	// Entries that share a budget (Entry.SharesBudget) count as one.
	EntryStepsMax = 1 << 25
	SmallSteps    = 1 << 11

	// EntryRepliesMax bounds the replies of one entry likewise, as reply.Value.Size
	// counts them: once they are so much, a command whose reply is larger than
	// SmallReply is put off. They are all in memory before the first is written.
	EntryRepliesMax = 16 << 20
	SmallReply      = 1 << 10

	// PooledStepsMax bounds the steps and instructions of a pooled command for each sender. Its replies are bounded by SmallReply.
	PooledStepsMax = 1 << 14

	// ExecInstructionsMax is how many script instructions the commands of one MULTI
	// may spend together, unless the budget of one script is larger.
	ExecInstructionsMax = 4_000_000

	// ScriptBudgetDefault is how many instructions a script may spend if Entry.ScriptBudget is 0. Leases of 2 s survive endless scripts
	// of that length: see TestNoisyNeighbors in tests/process. ScriptBudgetMin and ScriptBudgetMax bound the setting.
	ScriptBudgetDefault = 2_000_000
	ScriptBudgetMin     = 1_000_000
	ScriptBudgetMax     = 50_000_000
	// scriptBytesPerInstruction is how many bytes a script may allocate for each instruction of its budget, if scriptLimits allows less.
	scriptBytesPerInstruction = 8

	// membersShown is how many members of a collection LOCK.INFO shows.
	membersShown = 10
	// ClientTextMax bounds each of a client's name, address, library and origin.
	ClientTextMax = 256

	// LeaseMillisMax bounds the lease that a native lock or a session asks for: ten
	// years. LockDelayMax bounds the delay after it, in milliseconds: an hour.
	LeaseMillisMax = 315_360_000_000
	LockDelayMax   = 3_600_000
	// NoteMax bounds a lock's note and a session's name, OwnerMax the owner of a
	// native lock, in bytes.
	NoteMax  = 256
	OwnerMax = 64 << 10
	// OwnerShown is how many bytes of an owner an event shows.
	OwnerShown = 256
	// FieldLeaseMax is the latest end of a field's lease, in milliseconds since 1970: that of Redis.
	FieldLeaseMax = datatype.FieldLeaseMax
	// ReservationKept is for how many microseconds a lock is offered to one who has waited.
	ReservationKept = 2_000_000
	// WaitersShown and HoldersShown are how many of those who wait for a lock, and of
	// those who hold it, LOCK.INFO lists.
	WaitersShown = 100
	HoldersShown = 1000
	// TextsShown is after how many bytes of names and owners such a list ends, and a page
	// of LOCK.LIST.
	TextsShown = 4 << 20
	// HoldsMax bounds the holds that one owner has of a lock, HoldIDMax the id of one in bytes.
	HoldsMax  = 1000
	HoldIDMax = 256
	// PermitsMax bounds the permits of one semaphore, HoldersMax the holders of one name.
	PermitsMax = 1 << 20
	HoldersMax = 1 << 20
	// LockNamesMax bounds the names of one LOCK.ACQUIREALL, PageMax what one LOCK.LIST
	// or SESSION.LIST looks at, and about how many holders and waiters it shows.
	LockNamesMax = 1024
	PageMax      = 10_000
	// SessionLocksMax bounds the locks of one session, and the ephemeral ones of a connection; SessionsMax the sessions.
	SessionLocksMax = 10_000
	SessionsMax     = 1 << 20
	// ReleaseKept is for how many microseconds a release is remembered in case its
	// owner asks again; ReleasesMax and ReleasesBytesMax bound how many are.
	ReleaseKept      = 60_000_000
	ReleasesMax      = 100_000
	ReleasesBytesMax = 64 << 20
	// staleVoteKept is for how many microseconds a vote outlives the release of its grant, so that its own release still finds it. The
	// votes that releases have left are bounded as releases are.
	staleVoteKept = 1_000_000
	// A final release has these limits instead, and ReleasesMax of its own.
	finalReleaseKept      = 3_600_000_000
	finalReleasesBytesMax = 16 << 20

	// leasePeriod is how long the longest lease is remembered at least, in microseconds: 32 days, for a monthly job.
	leasePeriod = 32 * 24 * 3_600_000_000

	// UsersMax bounds the users of a cluster, UserRulesMax the bytes that one's rules take as ACL LIST shows them, and UsersBytesMax those of
	// all users.
	UsersMax      = 10_000
	UserRulesMax  = 64 << 10
	UsersBytesMax = 16 << 20
	// usersHistoryMax bounds the digests in the history of the users. The oldest are dropped.
	usersHistoryMax = 1 << 16

	// ReleaseRoom is by how many bytes, beside the name of its lock, a release may raise the memory above a limit. ShortValueMax is the
	// length up to which a string may grow there.
	ReleaseRoom   = 1 << 10
	ShortValueMax = 32
	// sideLeaseMillisMax is the longest lease of a key that a release which frees nothing may create there.
	sideLeaseMillisMax = 300_000

	// idleClients is how many clients that hold nothing any more are remembered.
	idleClients = 1024

	// joinedValueMax and joinedNameMax are up to how many bytes a value lies in memory with its name.
	joinedValueMax = 64
	joinedNameMax  = 256

	// ScriptCacheEntries and ScriptCacheBytes bound the replicated script cache, compiled as it is. ScriptTextsMax
	// bounds the texts alone, for entries without rule.ProgramsCounted.
	ScriptCacheEntries = 10_000
	ScriptCacheBytes   = 64 << 20
	ScriptTextsMax     = 32 << 20
)

// scriptLimits bound every script, except as call.scriptLimits changes them. They belong to the version of the script engine, which is
// in each snapshot.
var scriptLimits = script.DefaultLimits()

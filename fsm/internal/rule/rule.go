// Package rule names the changes in the effect of entries, each with the first entry version that has it.
//
// Entries of older versions keep their effects: while a cluster is upgraded, nodes of an older release apply the same entries, and all
// replicas must reach the same state. A new command needs a rule, too: older nodes reply that they don't know it.
//
// Versions 6 and 10 have no rule, since they only add fields: see entry.FloorVersion and entry.PromotionVersion. Versions 7, 13, 14,
// 18 and 19 also add fields (entry.UserVersion, entry.AgreedVersion, entry.NonceVersion, entry.SharedBudgetVersion, entry.TagVersion,
// entry.PoolVersion). The other versions change the effect of entries, but not their layout. fsm/snapshot_format.go lists the fields that
// each version adds to snapshots.
package rule

// Rule is a change in the effect of entries. Its value is the first version of an entry that has it.
type Rule byte

// In reports whether entries of a version have the rule.
func (r Rule) In(version byte) bool { return version >= byte(r) }

const (
	// FullCosts: scripts pay for the length of strings, and commands for all that they look at. See cost.Meter and
	// script.Call.Version3.
	FullCosts Rule = 4
	// WholeTransactions: a MULTI that needs memory changes nothing while the memory limit is exceeded.
	WholeTransactions Rule = 4
	// SessionsLeft: a lock leaves its session when it gets a lease of its own, or none by PERSIST.
	SessionsLeft Rule = 4
	// ClearRefusals: SET with NX or GET never answers as if the lock had been granted if it wasn't.
	ClearRefusals Rule = 4
	// NamesReserved: RENAMENX, COPY and MOVE take no name that is reserved for a waiting command.
	NamesReserved Rule = 4
	// SetnxGrants: a lease that a script or MULTI gives a key after its SETNX is noted as Answer.Grant.
	SetnxGrants Rule = 4
	// DeferralsMarked: a snapshot says of a cached reply whether its command was deferred. See fsm.Deferred.
	DeferralsMarked Rule = 4
	// SessionEndsReservations: a reservation whose session has ended no longer hides the other holders of a lock, and
	// overdue holders end with the delay before them.
	SessionEndsReservations Rule = 4
	// OwnersBounded: a value longer than OwnerMax is no owner of a lock.
	OwnersBounded Rule = 4
	// WallStepsBack: the wall clock may step back while no key exists.
	WallStepsBack Rule = 4
	// TimePasses: a script that has called TIME moves the wall clock by a microsecond.
	TimePasses Rule = 4
	// OptionsInASCII: the letter ſ is no S in the option WITHSCORE.
	OptionsInASCII Rule = 4
	// ProgramsCounted: the script cache is bounded by the size of compiled scripts, not of their texts.
	ProgramsCounted Rule = 4

	// LateRefused: batches are refused if the entry's term is later than its stamp's.
	LateRefused Rule = 5
	// TypesMatched: no key has the type "", which SCAN took for any.
	TypesMatched Rule = 5

	// UsersDefined: a cluster has users, and refuses the commands that they may not run. LOCK.INFO names them.
	UsersDefined Rule = 7

	// NodesListed: CLUSTER has subcommands, and SENTINEL exists. Scripts see it by the errors that they get.
	NodesListed Rule = 8
	// ValuesCompared: SET and DELEX have the conditions IFNE, IFDEQ and IFDNE, too, and there are DELIFEQ, DIGEST and MSETEX.
	ValuesCompared Rule = 8
	// FieldsLeased: the fields of a hash can have leases of their own.
	FieldsLeased Rule = 8
	// HoldsNamed: LOCK.ACQUIRE, LOCK.EXTEND and LOCK.RELEASE have the option HOLD. LOCK.ACQUIRE, LOCK.ACQUIREALL and SESSION.OPEN have
	// the option EPHEMERAL, which the id of the connection follows in the log.
	HoldsNamed Rule = 8

	// MembersFenced: the fields of a hash and the members of a sorted set have fencing tokens. Those from older entries and snapshots
	// have the token of their key. See fsm/member_token.go.
	MembersFenced Rule = 9
	// SessionLocksListed: SESSION.KEEPALIVE has the option TOKENS.
	SessionLocksListed Rule = 9

	// ForeignNamed: the rules of a user may name commands and categories that Redfence lacks, and they keep sanitize-payload.
	// Snapshots have such rules since feature level 7. See command.ForeignCommands.
	ForeignNamed Rule = 11
	// LockChannelsGuarded: the channel of a lock's events needs the right to its key, also for PUBLISH.
	LockChannelsGuarded Rule = 11
	// CursorsHidden: a cursor of LOCK.LIST has no name that the user may not read.
	CursorsHidden Rule = 11

	// QuotasDefined: the rules of a user may set quotas for memory and connections.
	QuotasDefined Rule = 12
	// GrowthRefused: memory limits refuse a command by what it has stored, not by its name. See fsm/memory_limit.go.
	GrowthRefused Rule = 12
	// MemoryCharged: a key is charged to the user that last made it larger, which need not be that of its grant. See fsm/memory.go.
	MemoryCharged Rule = 12
	// ScriptsGrouped: the script cache knows the users of scripts, and evicts from its largest group. See package scriptcache.
	ScriptsGrouped Rule = 12
	// SessionEndsSearched: the end of a shared lock costs less of a command's budget, as not all its holders in sessions are visited.
	SessionEndsSearched Rule = 12

	// BudgetReplicated: the entry has the script budget, and errors name its setting. A script that exceeds it is charged all of it, and
	// leaves less to the entry's later commands. Scripts pay for the trees that their writes copy. See fsm/script_budget.go.
	BudgetReplicated Rule = 13
	// HashesCompared: REDFENCE VERIFY exists, for scripts and for the rules of users.
	HashesCompared Rule = 13
	// PermitsReported: the error for a wrong PERMITS has the semaphore's number. Scripts can store it, and snapshots cache it.
	PermitsReported Rule = 13
	// IncidentsListed: LOCK.HISTORY and LOCK.CONTENTION exist, for scripts and for the rules of users.
	IncidentsListed Rule = 13

	// StarsKept: every member keeps the key pattern "%RW~*" apart from allkeys, and so does the state hash. The first such entry removes
	// the differences that older members have left: see acl.Users.WithTrailingStarsAsAllKeys.
	StarsKept Rule = 14
	// WaitsPolled: LOCK.POLL and LOCK.LEAVE exist, for scripts and for the rules of users. The waits themselves need no rule.
	WaitsPolled Rule = 14
	// ReleasesFinal: LOCK.RELEASE has the option FINAL.
	ReleasesFinal Rule = 14
	// ServerAliased: scripts have the global server, as another name for redis.
	ServerAliased Rule = 14
	// NativeLocksMarked: a string records that LOCK.ACQUIRE created it, and LOCK.INFO has the field native for all native locks.
	NativeLocksMarked Rule = 14

	// BlockedWaitersSkipped: no reservation is attempted for LOCK.ACQUIREALL while one of its names is out of reach. That changes the
	// entry's charges and the versions of keys.
	BlockedWaitersSkipped Rule = 15
	// NoticesPushed: LOCK.POLL has the option PUSH. Scripts see it by the error that they get.
	NoticesPushed Rule = 15

	// DeferralsOrdered: behind a deferred command, those of its node for the same keys are deferred too. See fsm/deferral.go.
	DeferralsOrdered Rule = 16

	// CopiesAdopted: a key of `redfence migrate` passes to its next writer, and the votes of LOCK.INFO have the field "copy".
	CopiesAdopted Rule = 17

	// CommandsTagged: a command may have an entry.Tag, and runs once however often a proxy sends it. See fsm/stream.go.
	CommandsTagged Rule = 18
	// RemovalsListed: the removal of other keys makes no EXEC fail. See fsm/watch.go.
	RemovalsListed Rule = 18

	// UsersRemembered: the users have a history, against which "_acl APPLY" checks a node's changes. See fsm/users_history.go.
	UsersRemembered Rule = 19
	// InitDefined: REDFENCE INIT is a command.
	InitDefined Rule = 19
	// VotesReleased: the votes that the release of a grant has missed end early. See fsm/stale_votes.go.
	VotesReleased Rule = 19

	// SettingsRemembered: the cluster records the ACL files and passwords of its nodes. "_acl START" replaces APPLY and REMEMBER.
	// See fsm/users_settings.go.
	SettingsRemembered Rule = 20
	// LeasesRemembered: the state has the longest recent lease, for the wait of a restore. See fsm/recent_leases.go.
	LeasesRemembered Rule = 20
	// RemovedVotesForgotten: a vote that a break, a flush or a command for all seats has removed is not restored. See fsm/stale_votes.go.
	RemovedVotesForgotten Rule = 20
)

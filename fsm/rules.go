package fsm

// rule is a change in what entries do. Its value is the first version of an entry that has it. Entries of older versions keep
// their effects: while a cluster is upgraded, nodes of an older release apply the same entries, and all replicas must come
// to the same state. A new command needs a rule, too: older nodes answer that they don't know it.
type rule byte

const (
	// fullCosts: scripts pay for the length of texts, and commands for all that they look at. See cost and
	// script.Call.Version3.
	fullCosts rule = 4
	// wholeTransactions: a MULTI that needs memory changes nothing while the memory limit is exceeded.
	wholeTransactions rule = 4
	// sessionsLeft: a lock leaves its session when it gets a lease of its own, or none by PERSIST.
	sessionsLeft rule = 4
	// clearRefusals: SET with NX or GET never answers as if the lock had been granted if it wasn't.
	clearRefusals rule = 4
	// namesReserved: RENAMENX, COPY and MOVE take no name that is reserved for a waiting command.
	namesReserved rule = 4
	// setnxGrants: a lease that a script or MULTI gives a key after its SETNX is noted as Answer.Grant.
	setnxGrants rule = 4
	// deferralsMarked: a snapshot says of a cached reply whether its command was deferred. See Deferred.
	deferralsMarked rule = 4
	// sessionEndsReservations: an offer whose session has ended no longer hides the other holders of a lock, and
	// overdue holders end with the delay before them.
	sessionEndsReservations rule = 4
	// ownersBounded: a value longer than OwnerMax is no owner of a lock.
	ownersBounded rule = 4
	// wallStepsBack: the wall clock may step back while no key exists.
	wallStepsBack rule = 4
	// timePasses: a script that has called TIME moves the wall clock by a microsecond.
	timePasses rule = 4
	// optionsInASCII: the letter ſ is no S in the option WITHSCORE.
	optionsInASCII rule = 4
	// programsCounted: the script cache is bounded by the size of compiled scripts, not of their texts.
	programsCounted rule = 4

	// lateRefused: batches are refused if the entry's term is later than its stamp's.
	lateRefused rule = 5
	// typesMatched: no key has the type "", which SCAN took for any.
	typesMatched rule = 5

	// usersDefined: a cluster has users, and checks what they may do. LOCK.INFO names them.
	usersDefined rule = 7

	// nodesListed: CLUSTER has subcommands, and SENTINEL exists. Scripts see it by the errors that they get.
	nodesListed rule = 8
	// valuesCompared: SET and DELEX have the conditions IFNE, IFDEQ and IFDNE, too, and there are DELIFEQ, DIGEST and MSETEX.
	valuesCompared rule = 8
	// fieldsLeased: the fields of a hash can have leases of their own.
	fieldsLeased rule = 8
	// holdsNamed: LOCK commands have the options HOLD (see holdIDs) and EPHEMERAL (see ephemeral).
	holdsNamed rule = 8

	// membersFenced: the fields of a hash and the members of a sorted set have fencing tokens. See member_token.go.
	membersFenced rule = 9
	// sessionLocksListed: SESSION.KEEPALIVE has the option TOKENS.
	sessionLocksListed rule = 9

	// foreignNamed: the rules of a user may name commands and categories that Redfence lacks. See foreignCommands.
	foreignNamed rule = 11
	// lockChannelsGuarded: the channel of a lock's events needs the right to its key. See Spec.guardLocks.
	lockChannelsGuarded rule = 11
	// cursorsHidden: a cursor of LOCK.LIST has no name that the user may not read.
	cursorsHidden rule = 11
)

// has reports whether the entry at hand has a rule. Between entries the last one counts.
func (s *State) has(r rule) bool { return s.entry >= byte(r) }

// arityFits reports whether n arguments, with the name, are as many as a command takes by the rules of the entry at hand.
func (s *State) arityFits(x *Spec, n int) bool {
	if x.widened != 0 && !s.has(x.widened) {
		return n == -x.Arity
	}
	return x.ArityFits(n)
}

// cost returns what something costs by the rules of the entry at hand: now with fullCosts, else before.
func (s *State) cost(before, now int) int {
	if s.has(fullCosts) {
		return now
	}
	return before
}

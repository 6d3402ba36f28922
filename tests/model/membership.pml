/*
 * Membership and disks as Redfence runs them, for the model checker Spin: hashicorp/raft's single changes of the voters, and the
 * replacement of a disk in server/replica/internal/membership. A vote or an acknowledgement counts only if it comes from the disk that the
 * counting node's own log records for that name, including its own vote. The log changes a name's disk only while the name has no vote.
 * `make model` visits every state, and checks two properties:
 *
 *   unique    A term has at most one leader.
 *   durable   A node that could win an election has every acknowledged entry, and no leader commits another in its place (promise 4).
 *
 * Bounds: NAMES names, up to four, of which the first VOTERS are the initial members. The name REPLACED has an old and a new disk. There
 * are TERMS terms, and ENTRIES entries in a log; durable also covers the election after the last term. A leader's first entry is a write,
 * and any other write follows a change or a record. The script `check` lists the bounds of each search.
 *
 * The model has two modes:
 *   - With STRICT=1, counterexamples are runs that the code could take. Terms overlap, so a deposed leader goes on. members.json admits
 *     one disk of the name: gossip can switch it to the new one once that record is committed, and a crash can leave it behind.
 *     The code's other rules apply, too: a record waits for the commit of the demotion, a promotion waits until the member has its
 *     record, and a node refuses its vote until its log records its disk.
 *   - STRICT=0 shows that safety needs none of these rules, and reaches larger bounds. Any node may talk to either disk at any time.
 *     No step then depends on a step of a later term, so every run can be sorted by term, and the search visits only sorted runs.
 *     That covers deposed leaders and late messages. A term's votes precede its messages with entries. A follower receives entries only
 *     up to one that counts as its acknowledgement or lets it stand: other entries could only make it refuse a vote.
 *
 * Abstractions:
 *   - Both disks exist from the start, the new one with term 0, no vote and no log. A wipe is the old disk taking no more steps, and its
 *     return is its next step. Likewise a crash or a lost message is a step that is not taken.
 *   - A leader may send entries to any name, so a non-voter and a name outside the cluster are the same. An addition then acts like a
 *     write, and a removal like a demotion. Only the new disk needs a record: every node knows the first disk of each name.
 *   - A request and its answer are one step. A late answer acts like an idle candidate or leader, and a leader commits as soon as it can.
 *     A candidate stands when it gets its first vote. A refused request only raises a term, like a later election.
 *   - A snapshot acts like the committed prefix of the log that it replaces, and a follower may receive any prefix. So a snapshot must
 *     yield the same voters, and the same disk for each of them, as that prefix.
 *   - A follower finds the entries that it shares with the leader in one step. replication.pml checks how, and the parallel leader write.
 *
 * Not modelled: early commits, reads, a second replacement, nodes of earlier releases, copied or rolled-back disks, bootstrap, restore and
 * recovery, leadership transfer, races between a node's goroutines, and liveness. Nothing compares the model with the Go code.
 */

/* -DWITHOUT=name removes a guard, which must violate the property beside it. `check` reads this list. */
#define VOTE_DISK           1 /* durable: a candidate counts only votes from the recorded disk */
#define ACK_DISK            2 /* durable: a leader counts only acknowledgements from the recorded disk */
#define OWN_DISK            3 /* durable: a node becomes a candidate only if its log records its disk */
#define RECORD_NON_VOTER    4 /* durable: a leader records another disk only for a name without a vote */
#define ONE_CHANGE          5 /* durable: a leader changes the voters only after the previous change is committed */
#define ONE_VOTE            6 /* unique: a node votes once in a term */

/* -DFIND=name reports an event as an error, to show that the search reaches it. `check` reads this list, too. */
#define REPLACEMENT         1 /* unreached: the promotion of the new disk is committed */
#define GROWTH              2 /* unreached: a promotion is committed after which every name has a vote */
#define NEW_DISK_LEADS      3 /* unreached: a leader on the new disk commits an entry */
#define OLD_DISK_RETURNS    4 /* unreached: the old disk accepts an entry after the new one's promotion is committed */
#define DEPOSED_LEADER      5 /* unreached: the new disk accepts an entry from a deposed leader whose log gives the old one a vote */

#ifndef WITHOUT
#define WITHOUT 0
#endif
#ifndef FIND
#define FIND 0
#endif
#define guard(name, condition) (WITHOUT == name || (condition))
#define strict(condition) (!STRICT || (condition))
#define check(property, condition) property = (condition); assert(property)
#define event(name, condition) check(unreached, FIND != name || !(condition))
#define max(a, b) ((a) > (b) -> (a) : (b))

/* A node is a disk. Node n has the name n, and node NEW is the second disk of the name REPLACED. A set of names has a bit for each. */
#define NEW NAMES
#define nameOf(n) (n == NEW -> REPLACED : n)
#define only(name) (1 << (name))
#define size(set) (((set) & 1) + ((set) >> 1 & 1) + ((set) >> 2 & 1) + ((set) >> 3 & 1))

/* An entry holds its term, and the result of the log up to it: the set of voters, and RECORD if that log records the new disk. */
#define RECORD 16
#define TERM 32
#define INITIAL (only(VOTERS) - 1)
#define termOf(entry) ((entry) / TERM)
#define voters(entry) ((entry) % RECORD)
#define hasVote(entry, name) (((entry) & only(name)) != 0)
#define records(entry, n) (nameOf(n) != REPLACED || ((entry) & RECORD) == (n == NEW -> RECORD : 0))
#define promoted(entry) (records(entry, NEW) && hasVote(entry, REPLACED))
#define isQuorum(set, entry) (2 * size((set) & (entry)) > size(entry))

typedef Node {
	byte log[ENTRIES + 1] = INITIAL; /* the entries from index 1, and INITIAL elsewhere */
	byte last, term;
	bool voted;       /* it has voted in its term */
	bool admitsNew;   /* its members.json names the new disk; only if STRICT */
	bool leads;       /* this and the following fields are 0 at a follower */
	byte votes;       /* the names that have voted for this candidate */
	byte commit;      /* 0 until this leader has committed an entry of its term */
	byte match[NAMES] /* a voter's highest acknowledgement, or 0 if that can commit nothing more */
}

Node node[NAMES + 1];
byte newest, won;                       /* the newest term, and the set of terms that have had a leader */
byte acked, ackedLog[ENTRIES + 1];      /* the acknowledged entries */
bool unique = true, durable = true, unreached = true;
byte other, t, common, upto, set, i, j; /* temporaries, 0 between steps */

#define me node[_pid]
#define peer node[other]
#define myName nameOf(_pid)
#define peerName nameOf(other)
#define mine me.log[me.last] /* a configuration and a record count from when they are appended */
#define previous me.log[me.last - 1]
#define theirs peer.log[peer.last]
#define committed ackedLog[acked]

/* An empty log has no configuration, so the new disk can't stand before it has an entry. */
#define mayStand(n, entry) ((n != NEW || termOf(entry) > 0) && hasVote(entry, nameOf(n)) && guard(OWN_DISK, records(entry, n)))

#define admits(a, b) (b == NEW -> records(committed, NEW) : b != REPLACED || !node[a].admitsNew)
#define connects (peerName != myName && strict(admits(_pid, other) && admits(other, _pid)))
#define upToDate (termOf(mine) > termOf(theirs) || termOf(mine) == termOf(theirs) && me.last >= peer.last)
#define grants (upToDate && (peer.term < t || peer.term == t && guard(ONE_VOTE, !peer.voted)) && strict(records(theirs, other)))
#define getsVote (connects && hasVote(mine, peerName) && grants && guard(VOTE_DISK, records(mine, other)))
#define counts(index) (hasVote(mine | previous, peerName) && guard(ACK_DISK, records(mine, other)) && termOf(me.log[index]) == me.term)
#define isStable (me.commit > 0 && guard(ONE_CHANGE, voters(me.log[me.commit]) == voters(mine)))
#define mayRecord (!records(mine, NEW) && myName != REPLACED && guard(RECORD_NON_VOTER, !hasVote(mine, REPLACED) && strict(isStable)))
#define mayChange (peerName != myName && records(mine, other) && (hasVote(mine, peerName) || strict(connects && records(theirs, other))))

/* pick sets x to any value from low to high. */
#define pick(x, low, high) x = low; do :: x < high -> x++ :: break od

inline follow(n, newTerm) {
	node[n].voted = node[n].voted && node[n].term == newTerm; node[n].term = newTerm;
	node[n].leads = false; node[n].votes = 0; node[n].commit = 0;
	for (i : 0 .. NAMES - 1) { node[n].match[i] = 0 }
}

/* connect updates members.json as late as possible: when the node talks to the new disk. */
inline connect() {
	me.admitsNew = me.admitsNew || STRICT && other == NEW;
	peer.admitsNew = peer.admitsNew || STRICT && _pid == NEW
}

/* append appends an entry that inverts some bits of the last one. */
inline append(change) { me.log[me.last + 1] = me.term * TERM + (mine % TERM ^ change); me.last++ }

/* stand makes the node a candidate in term t. Unless STRICT, a new term ends all earlier ones, so their state is cleared. */
inline stand() {
	if :: !STRICT && t > newest -> won = 0; for (j : 0 .. NEW) { follow(j, 0) } :: else fi;
	newest = max(newest, t);
	follow(_pid, t); me.voted = true; me.votes = only(myName)
}

inline vote() { connect(); follow(other, t); peer.voted = true; me.votes = me.votes | only(peerName) }

/* win ignores a term's second leader if a guard of durable is removed, so that the search goes on to a lost entry. */
inline win() {
	me.votes = 0; me.leads = (won & only(t)) == 0; won = won | only(t);
	check(unique, me.leads || WITHOUT != 0 && WITHOUT != ONE_VOTE);
	if :: me.leads && me.last < ENTRIES -> append(0) :: else fi
}

/* poll checks that the node could not win an election now, in a term after all others. */
inline poll() {
	t = newest + 1; set = only(myName);
	for (other : 0 .. NEW) { set = set | (getsVote -> only(peerName) : 0) }
	check(durable, !isQuorum(set, mine))
}

/* closeVote ends the election of the leader's term, unless STRICT. */
inline closeVote() {
	if :: !STRICT -> for (j : 0 .. NEW) { node[j].term = newest; node[j].voted = true; node[j].votes = 0 } :: else fi; skip
}

/* receive replaces the peer's entries after index common with those of the leader, up to index. */
inline receive(index) {
	connect(); follow(other, me.term);
	for (i : common + 1 .. ENTRIES) { peer.log[i] = (i <= index -> me.log[i] : INITIAL) }
	peer.last = index;
	event(OLD_DISK_RETURNS, other == REPLACED && promoted(committed));
	event(DEPOSED_LEADER, other == NEW && me.term < termOf(committed) && hasVote(mine, REPLACED) && records(mine, REPLACED))
}

inline acknowledge(index) { me.match[peerName] = (counts(index) -> max(me.match[peerName], index) : me.match[peerName]) }

/* replicate sends the peer the next entries, or one that it has. A crash can follow the removal of conflicting entries. */
inline replicate() {
	d_step {
		do :: common < me.last && me.log[common + 1] == peer.log[common + 1] -> common++ :: else -> break od;
		upto = common + 1;
		do :: upto <= me.last && !STRICT && !counts(upto) && !mayStand(other, me.log[upto]) -> upto++ :: else -> break od;
		skip
	};
	if
	:: d_step { upto <= me.last -> receive(upto); acknowledge(upto) }
	:: d_step { common < me.last && common < peer.last -> receive(common) }
	:: d_step { common > max(me.commit, me.match[peerName]) && counts(common) -> connect(); acknowledge(common) }
	:: else
	fi
}

/* advance commits what a quorum has. hashicorp/raft writes a change before it adopts it, so the previous voters can commit it, too. */
inline advance() {
	for (i : me.commit + 1 .. me.last) {
		set = only(myName);
		for (j : 0 .. NAMES - 1) { set = set | (me.match[j] >= i -> only(j) : 0) }
		if :: termOf(me.log[i]) == me.term && (isQuorum(set, mine) || isQuorum(set, previous)) -> me.commit = i :: else fi
	}
	for (i : 0 .. NAMES - 1) { me.match[i] = (me.match[i] > me.commit && hasVote(mine, i) -> me.match[i] : 0) }
	for (i : 1 .. me.commit) {
		check(durable, i > acked || ackedLog[i] == me.log[i]);
		ackedLog[i] = me.log[i]
	}
	acked = max(acked, me.commit);
	event(REPLACEMENT, promoted(committed));
	event(GROWTH, me.commit > 0 && size(me.log[me.commit]) == NAMES && size(me.log[me.commit - 1]) < NAMES);
	event(NEW_DISK_LEADS, _pid == NEW && me.commit > 0)
}

active [NAMES + 1] proctype disk() {
end:	do
	:: atomic {
		if
		/* A node stands and gets its first vote, or needs none. Names 1 and 2 are symmetric, so 2 is not the first candidate. */
		:: mayStand(_pid, mine) && me.term < TERMS && (newest > 0 || _pid != 2) ->
			pick(t, (STRICT -> me.term + 1 : max(me.term + 1, newest)), (newest < TERMS -> newest + 1 : TERMS));
			if
			:: d_step { size(mine) == 1 -> stand() }
			:: else -> pick(other, 0, NEW); if :: d_step { getsVote -> stand(); vote() } :: else fi
			fi

		/* A candidate gets another vote. */
		:: me.votes != 0 -> t = me.term; pick(other, 0, NEW); if :: d_step { getsVote -> vote() } :: else fi

		/* A node lacks an acknowledged entry. */
		:: d_step { mayStand(_pid, mine) && acked > 0 && me.log[acked] != committed -> poll() }

		/* The leader appends a write, the record, or the promotion or demotion of another name. */
		:: me.leads && me.last < ENTRIES ->
			d_step { closeVote() };
			if
			:: d_step { mine % TERM != previous % TERM -> append(0) }
			:: d_step { mayRecord -> append(RECORD) }
			:: isStable -> pick(other, 0, NEW); if :: d_step { mayChange -> append(only(peerName)) } :: else fi
			:: else
			fi

		/* The leader sends a message, and gets the answer. */
		:: me.leads ->
			d_step { closeVote() };
			pick(other, 0, NEW);
			if :: connects && peer.term <= me.term -> replicate() :: else fi
		fi;
		skip; /* Spin allows no jump into a d_step */
		d_step {
			if :: isQuorum(me.votes, mine) -> win() :: else fi;
			if :: me.leads -> advance() :: else fi;
			other = 0; t = 0; common = 0; upto = 0; set = 0; i = 0; j = 0
		}
	}
	od
}

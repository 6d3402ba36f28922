/*
 * Replication as Redfence runs it, for the model checker Spin: Raft with the parallel leader write and the early commit of
 * server/replica/internal/transport, and the reads of server/replica/reads.go. `make model` visits every state, and checks two properties:
 *
 *   durable   Each new leader has every acknowledged write, and no node applies another entry in its place (promise 4).
 *   fresh     A read sees every write that was acknowledged before the read arrived (promise 5).
 *
 * Bounds: three fixed voters, TERMS elected leaders, ENTRIES entries in a log, one unfinished write at a leader, and one read at a
 * time. The script `check` searches 4 terms with 2 entries, and 3 terms with 3. Crashes, messages and successive reads have no limit.
 *
 * Abstractions:
 *   - The network has no queues. Any message that a leader could have sent so far may arrive at any time, even after its term. That
 *     covers loss, delay, duplication and reordering. A message is a heartbeat or has one entry. A longer one acts like a series
 *     of these, and one with only a commit index like a repetition of its previous entry.
 *   - An election is one step of the winner and one voter, so one leader per term is assumed. A late vote acts like an idle leader.
 *     A failed election only makes nodes refuse messages or step down, like a loss or a crash.
 *   - Every entry counts as a write, even a term's first. A node applies and acknowledges it as soon as it knows of the commit.
 *   - Commit indexes take the worst case. A message has the highest one that it could have, and a follower applies from index 1 again,
 *     as after a crash. A new leader knows of every earlier commit in its messages, and of none in its reads.
 *
 * Not modelled: membership changes, other numbers of voters, snapshots, leadership transfer, corrupt disks, leases and clocks, retried
 * batches, forwarding by followers, races between a node's goroutines, and liveness. Nothing compares the model with the Go code.
 */

/* -DWITHOUT=name removes a guard, which must violate the property beside it. `check` reads this list. */
#define EARLY_AFTER_WRITE   1 /* durable: an early commit follows the leader's own write */
#define EARLY_OWN_TERM      2 /* durable: an early commit names an entry of the leader's term */
#define COMMIT_AFTER_WRITE  3 /* durable: the leader counts its own copy only once it is on disk */
#define COMMIT_OWN_TERM     4 /* durable: the leader counts only copies of an entry of its term */
#define REFUSE_OLD_TERM     5 /* durable: a follower refuses a message of an older term */
#define PREVIOUS_ENTRY      6 /* durable: a follower refuses a message if it lacks the previous entry */
#define LIMIT_COMMIT        7 /* durable: a message's commit index is limited to its last entry */
#define VOTE_UP_TO_DATE     8 /* durable: a node votes only for a log that is as up to date as its own */
#define READ_EARLY_INDEX    9 /* fresh: a read waits for the highest early commit */
#define READ_QUORUM        10 /* fresh: a read waits for a follower's confirmation */
#define READ_NEW_MESSAGE   11 /* fresh: only a message that was sent after the read arrived confirms it */
#define READ_FIRST_ENTRY   12 /* fresh: a leader serves reads only after it has applied an entry of its term */

/* -DFIND=name reports an event as an error, to show that the search reaches it. `check` reads this list, too. */
#define EARLY_REPLY         1 /* unreached: a follower acknowledges a write before the leader knows of the commit */
#define LOST_LEADER_WRITE   2 /* unreached: a crash loses a leader's write that a follower has accepted */
#define ANSWERED_READ       3 /* unreached: the last term's leader answers a read of a full log */

#ifndef WITHOUT
#define WITHOUT 0
#endif
#ifndef FIND
#define FIND 0
#endif
#define guard(name, condition) (WITHOUT == name || (condition))
#define check(property, condition) property = (condition); assert(property)
#define event(name, condition) check(unreached, FIND != name || !(condition))
#define min(a, b) ((a) < (b) -> (a) : (b))
#define max(a, b) ((a) > (b) -> (a) : (b))

/* A log holds the term of each entry, from index 1, and 0 elsewhere. An index and a term identify an entry. */
typedef Node {
	byte term, last, log[ENTRIES + 1]; /* on disk */
	bool leads;    /* the other fields are 0 at a follower */
	byte commit;
	bool answered; /* a follower has accepted a message of this leader */
	byte match     /* the highest index of such a message; the answer may still be in flight */
}

/* What the leader of a term has sent. Its log includes the unfinished write. */
typedef Sent {
	byte from, last, log[ENTRIES + 1], commit;
	byte early /* the highest early commit, or the leader's own commit index if that is higher */
}

Node node[3];
Sent sent[TERMS + 1];
byte newest;                        /* the newest term */
byte acked, ackedLog[ENTRIES + 1];  /* the acknowledged writes */
byte readTerm, readIndex, readNeeds; /* the open read: its leader's term or 0, the index that it waits for, and acked at its arrival */
bool confirmed;
bool durable = true, fresh = true, unreached = true;
byte t, upto, c, i;                 /* temporaries, 0 between steps */

#define NOBODY 3
#define me node[_pid]
#define mine sent[me.term]
#define sender node[sent[t].from]
#define stillLeads (sender.leads && sender.term == t)
#define conflicts (upto <= me.last && me.log[upto] != sent[t].log[upto])
#define refuses(n) (n == sent[t].from || WITHOUT != REFUSE_OLD_TERM && t < node[n].term)
#define lastTerm(n) node[n].log[node[n].last]
#define upToDate(a, b) (lastTerm(a) > lastTerm(b) || lastTerm(a) == lastTerm(b) && node[a].last >= node[b].last)
#define mayWin(voter) (newest < TERMS && guard(VOTE_UP_TO_DATE, upToDate(_pid, voter)))

/* pick sets x to any value from low to high. */
#define pick(x, low, high) x = low; do :: x < high -> x++ :: break od

inline endRead() { readTerm = 0; readIndex = 0; readNeeds = 0; confirmed = false }

inline follow(n, newTerm) {
	if :: node[n].leads && readTerm == node[n].term -> endRead() :: else fi;
	node[n].leads = false; node[n].commit = 0; node[n].answered = false; node[n].match = 0;
	node[n].term = max(node[n].term, newTerm)
}

/* crash includes the restart. An unfinished write is lost, since only a leader can finish it. */
inline crash() { follow(_pid, 0) }

/* apply applies and acknowledges the entries of a log up to index. */
inline apply(source, index) {
	for (i : 1 .. index) {
		check(durable, i > acked || ackedLog[i] == source.log[i]);
		ackedLog[i] = source.log[i]
	}
	acked = max(acked, index)
}

inline elect(other) {
	newest++; follow(other, newest); follow(_pid, newest);
	for (i : 1 .. ENTRIES) {
		check(durable, i > acked || ackedLog[i] == me.log[i]);
		mine.log[i] = me.log[i]
	}
	me.leads = true; mine.from = _pid; mine.last = me.last; mine.commit = acked
}

inline truncate() { if :: conflicts -> for (i : upto .. ENTRIES) { me.log[i] = 0 }; me.last = upto - 1 :: else fi }

/* accept writes a message's entry, answers, and applies. Like hashicorp/raft, it limits the commit index only to its whole log. */
inline accept() {
	if :: upto > me.last -> me.last = upto; me.log[upto] = sent[t].log[upto] :: else fi;
	if
	:: stillLeads ->
		sender.answered = (WITHOUT == READ_NEW_MESSAGE); /* otherwise unused, so this saves states */
		sender.match = max(sender.match, upto);
		confirmed = confirmed || readTerm == t /* the leader may have sent the message just now */
	:: else
	fi;
	c = (WITHOUT == LIMIT_COMMIT && upto > 0 -> sent[t].commit : min(sent[t].commit, upto));
	if :: upto <= sent[t].early && guard(EARLY_OWN_TERM, sent[t].log[upto] == t) -> c = max(c, upto) :: else fi;
	c = min(c, me.last);
	event(EARLY_REPLY, c > acked);
	apply(me, c)
}

/* receive handles an AppendEntries of term t with the entry at index upto, or a heartbeat if that is 0. A log never has a gap. */
inline receive() {
	pick(upto, 0, min(sent[t].last, me.last + 1));
	if
	:: upto == 0 || guard(PREVIOUS_ENTRY, me.log[upto - 1] == sent[t].log[upto - 1]) ->
		if
		:: d_step { follow(_pid, t); truncate(); accept() }
		:: d_step { conflicts -> follow(_pid, t); truncate(); crash() }
		fi
	:: else
	fi
}

/* forget clears what no later step reads, so that equal states are stored once. */
inline forget() {
	for (t : 1 .. newest) {
		if
		:: sent[t].from != NOBODY && !stillLeads && refuses(0) && refuses(1) && refuses(2) ->
			for (i : 1 .. sent[t].last) { sent[t].log[i] = 0 }
			sent[t].from = NOBODY; sent[t].last = 0; sent[t].commit = 0; sent[t].early = 0
		:: else
		fi
	}
	t = 0; upto = 0; c = 0; i = 0
}

active [3] proctype voter() {
end:	do
	:: atomic {
		if
		/* Elections. The nodes are symmetric, so node 0 wins the first one, with the vote of node 1. */
		:: d_step { (newest > 0 || _pid == 0) && mayWin((_pid + 1) % 3) -> elect((_pid + 1) % 3) }
		:: d_step { newest > 0 && mayWin((_pid + 2) % 3) -> elect((_pid + 2) % 3) }
		:: d_step { me.leads -> event(LOST_LEADER_WRITE, me.match > me.last); crash() }

		/* The leader sends an entry as its write begins, and finishes the write in a later step. */
		:: me.leads && mine.last == me.last && me.last < ENTRIES -> mine.last++; mine.log[mine.last] = me.term
		:: me.leads && mine.last > me.last -> me.last++; me.log[me.last] = me.term

		/* The leader sends an early commit. */
		:: me.leads && mine.early < mine.last ->
			pick(c, mine.early + 1, mine.last);
			if :: guard(EARLY_AFTER_WRITE, c <= me.last) && guard(EARLY_OWN_TERM, mine.log[c] == me.term) -> mine.early = c :: else fi

		/* The leader gets a follower's answer, and commits. */
		:: me.leads && me.commit < me.match ->
			pick(c, me.commit + 1, me.match);
			if
			:: guard(COMMIT_AFTER_WRITE, c <= me.last) && guard(COMMIT_OWN_TERM, mine.log[c] == me.term) ->
				d_step { apply(mine, c); me.commit = c; mine.commit = max(mine.commit, c); mine.early = max(mine.early, c) }
			:: else
			fi

		/* A message arrives. */
		:: newest > 0 ->
			pick(t, (WITHOUT == REFUSE_OLD_TERM -> 1 : max(me.term, 1)), newest);
			if :: sent[t].from != NOBODY && !refuses(_pid) -> receive() :: else fi

		/* A read arrives at a leader, and is answered in a later step. */
		:: me.leads && readTerm == 0 && guard(READ_FIRST_ENTRY, me.log[me.commit] == me.term) ->
			readTerm = me.term; readNeeds = acked;
			readIndex = (WITHOUT == READ_EARLY_INDEX -> me.commit : mine.early);
			confirmed = WITHOUT == READ_NEW_MESSAGE && me.answered
		:: me.leads && readTerm == me.term && guard(READ_QUORUM, confirmed) && me.commit >= readIndex ->
			check(fresh, me.commit >= readNeeds);
			event(ANSWERED_READ, me.term == TERMS && readNeeds == ENTRIES);
			endRead()
		fi;
		skip; /* Spin allows no jump into a d_step */
		d_step { forget() }
	}
	od
}

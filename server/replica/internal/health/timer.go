package health

import "time"

// An election that times out before its votes are on disk is followed by another one that does the same, for as long as the disks stay
// slow. So the timeout follows two measurements. This node's fsync time is known before an election. The time of the slowest vote also
// covers the other nodes' disks, the links, and a disk that became slow while the cluster was idle. It is forgotten when a leader serves.
//
// A timeout that only doubles with each failure would waste several elections, and would then grow too long, because split votes and
// candidates with short logs are failures too. Failures only raise the limit of the timeout, so that a vote that met a stall of the disks
// doesn't delay the next election by as much again.

// Timeouts are for raft, which chooses a random time of up to twice Follower and Candidate.
type Timeouts struct {
	// Follower is how long a node without a leader waits before it asks for votes.
	Follower time.Duration
	// Candidate is how long a candidate without a quorum of votes waits before it retries.
	Candidate time.Duration
	// Cost is how long a failover waits for the disks.
	Cost time.Duration
	// Failures counts the consecutive elections that have brought no leader that serves.
	Failures int
}

// timer is what a node has seen of the elections since a leader last served it.
type timer struct {
	term                  uint64
	elections             int
	lastVote, slowestVote time.Duration
}

func (t *timer) observe(o *Observation, heartbeat time.Duration) Timeouts {
	if t.term != 0 && o.Term > t.term {
		t.elections, t.lastVote = t.elections+1, o.Now
	}
	t.term = o.Term
	if o.Vote > 0 {
		t.slowestVote, t.lastVote = max(t.slowestVote, o.Vote), o.Now
	}
	if o.Leader != "" && o.Leader == o.ServedBy || o.Now-t.lastVote > voteMemory {
		t.elections, t.slowestVote = 0, 0
	}
	failures, limit := max(t.elections-1, 0), firstCostMax
	for range failures {
		limit = min(2*limit, costMax)
	}
	cost := min(votesPerElection*max(syncsPerVote*o.Fsync, t.slowestVote), limit)
	wait := max(cost, min(votesPerElection*syncsPerVote*o.Fsync, costMax)) // a single stall doesn't count for Fsync
	out := Timeouts{Follower: heartbeat, Candidate: heartbeat + wait, Cost: cost, Failures: failures}
	if t.elections > 0 && o.Leader == "" {
		// A voter waits for the other votes. If the candidate has lost, as for a short log, a voter becomes the next candidate.
		out.Follower += wait / votesPerElection
	}
	return out
}

package election

import "time"

// Observation is what a node knows at one moment.
type Observation struct {
	Now       time.Duration // of a monotonic clock
	Term      uint64
	HasLeader bool          // the term has one
	Served    bool          // by that leader, which has therefore committed an entry
	Fsync     time.Duration // of this node's disk
	Vote      time.Duration // of a write of this node's term and vote, or of a request for a vote, that has just ended; else 0
}

// Timeouts are the decisions of a Timer. Raft chooses a random time of up to twice Follower and Candidate.
type Timeouts struct {
	Follower  time.Duration // without a leader, until it asks for votes
	Candidate time.Duration // without a quorum of votes, until it retries
	Cost      time.Duration // how long a failover waits for the disks
	Failures  int           // elections in a row that have brought no leader that serves
}

// Timer computes the timeouts of one node. It is not safe for concurrent use.
type Timer struct {
	Heartbeat time.Duration // the configured timeout

	term     uint64
	lastVote time.Duration
	// Since a leader last served.
	elections   int
	slowestVote time.Duration
}

// Observe returns the timeouts that apply from now on.
func (t *Timer) Observe(o Observation) Timeouts {
	if t.term != 0 && o.Term > t.term {
		t.elections, t.lastVote = t.elections+1, o.Now
	}
	t.term = o.Term
	if o.Vote > 0 {
		t.slowestVote, t.lastVote = max(t.slowestVote, o.Vote), o.Now
	}
	if o.Served || o.Now-t.lastVote > memory {
		t.elections, t.slowestVote = 0, 0
	}
	failures, limit := max(t.elections-1, 0), firstCostMax
	for range failures {
		limit = min(2*limit, costMax)
	}
	cost := min(votesPerElection*max(syncsPerVote*o.Fsync, t.slowestVote), limit)
	out := Timeouts{Follower: t.Heartbeat, Candidate: t.Heartbeat + cost, Cost: cost, Failures: failures}
	if t.elections > 0 && !o.HasLeader {
		// A voter waits for the other votes. If the candidate has lost, as for a short log, a voter becomes the next candidate.
		out.Follower += cost / votesPerElection
	}
	return out
}

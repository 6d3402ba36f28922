package election

import "time"

const (
	// syncsPerVote is how many fsyncs the write of a vote takes.
	syncsPerVote = 2
	// votesPerElection is the time of a failover in votes: the candidate's, a voter's, and as much for the new leader's first two entries.
	votesPerElection = 3
	// firstCostMax limits Timeouts.Cost, and doubles with each failure up to costMax. That is longer than two votes on the slowest disk that
	// can commit.
	firstCostMax = 3 * time.Second
	costMax      = 24 * time.Second
	// memory is how long failures and votes count after the last vote. A node without a quorum fails in the pre-vote, and measures nothing.
	memory = time.Minute
)

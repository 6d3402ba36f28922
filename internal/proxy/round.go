package proxy

import (
	"time"

	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/server/resp"
)

// round is the commands that go to a node together, and the progress of their attempts.
type round struct {
	reqs      []resp.Request
	traits    traits
	continues bool // a transaction that has queued commands
	header    relay.Round
	sentAt    time.Time // of the first attempt; zero before
	// answered is how many replies the client has got, and cut says that it has a part of the next. Only replies that are too large to
	// hold pass before the round is done.
	answered int
	cut      bool
	failedAt time.Time // of the first failure; zero before
	stuck    bool      // the router was told that the round fails
	unblock  func()    // if not nil, the round is abandoned
}

// nextRound returns the first round of requests. It is empty if the first one pins the connection.
func nextRound(reqs []resp.Request) (r round) {
	for i := range reqs {
		t := classify(&reqs[i])
		if t&pins != 0 || t&waits != 0 && i > 0 {
			break
		}
		if r.reqs, r.traits = reqs[:i+1], r.traits|t; t&writes != 0 {
			r.header.Tagged = uint64(i + 1)
		}
		if t&waits != 0 {
			break
		}
	}
	r.header.Commands = uint64(len(r.reqs))
	return r
}

// patience returns for how long a node may be silent about the round, or 0 for ever.
func (r *round) patience() time.Duration {
	switch {
	case r.traits&slow != 0:
		return 0
	case r.stuck: // the cluster may just be slow
		return giveUpAfter
	}
	return stuckAfter
}

package proxy

import (
	"time"

	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/server/internal/resp"
)

// round is the commands that go to a node together, and the progress of their attempts.
type round struct {
	reqs   []resp.Request
	traits traits
	header relay.Round
	sentAt time.Time // of the first attempt; zero before
	// answered is how many replies the client has received, and cut says that it has a part of the next. Only replies that are too large to
	// hold pass before the round is done.
	answered int
	cut      bool
	failed   bool    // an attempt has failed
	silences int     // attempts whose link was silent
	turn     *turn   // its place among the writes; nil if it has none
	short    bool    // it has few commands, and all are small and poolable
	lone     bool    // its command is the only one that the session has read
	pooled   []byte  // replies from the pool that the client lacks; their commands are no longer in reqs
	flight   *flight // not nil if it has the commands of a pool
}

// nextRound returns the first round of requests. It is empty if the first one pins the connection.
func nextRound(reqs []resp.Request) (r round) {
	for i := range reqs {
		t := classify(&reqs[i])
		if t&pins != 0 || i > 0 && (t&waits != 0 || (t^r.traits)&subscribes != 0) {
			break
		}
		r.reqs, r.traits = reqs[:i+1], r.traits|t
		r.short = (i == 0 || r.short) && t&poolable != 0 && i < shortCommandsMax && sizeOf(reqs[i:i+1]) <= shortBytesMax
		if t&writes != 0 {
			r.header.Tagged = uint64(i + 1)
		}
		if t&waits != 0 {
			break
		}
	}
	r.header.Commands = uint64(len(r.reqs))
	return r
}

// sizeOf returns about how many bytes requests have.
func sizeOf(reqs []resp.Request) (bytes int) {
	for i := range reqs {
		for _, arg := range reqs[i].Args {
			bytes += len(arg)
		}
	}
	return bytes
}

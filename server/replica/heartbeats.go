package replica

import (
	"time"

	"github.com/redfence/redfence/server/replica/internal/consensus"
	"github.com/redfence/redfence/server/replica/internal/readindex"
	"github.com/redfence/redfence/server/replica/internal/wake"
)

const (
	// heartbeatsPerTimeout is how many heartbeats a leader sends in the followers' timeout, so that a pause of two thirds of it
	// goes unnoticed. They go to all followers at once, with the clock's ticks. Raft's own timers send ten to twenty to each
	// follower, which would wake an idle node 150 times a second.
	heartbeatsPerTimeout = 3
	// requestsPerWrite is how often raft is asked for heartbeats during one write of its log: a quarter of what its queue holds.
	requestsPerWrite = 16
)

// heartbeats makes raft send heartbeats, when the clock ticks and when reads wait for a confirmation.
//
// Raft looks at no request for heartbeats while its main loop writes the log. Once its queue of them is full, the heartbeats that
// it sends by itself wait for a place there, too, and the followers elect another leader. So the requests of each write are
// limited.
type heartbeats struct {
	raft     *consensus.Raft
	reads    *readindex.Barrier
	writes   func() uint64 // counts the begins and the ends of writes: it is odd during one
	counters *Stats
	due      wake.Signal

	lastWrite uint64
	requests  int // since lastWrite
}

func newHeartbeats(r *consensus.Raft, b *readindex.Barrier, writes func() uint64, c *Stats) *heartbeats {
	return &heartbeats{raft: r, reads: b, writes: writes, counters: c, due: wake.New()}
}

// run sends heartbeats until stop is closed.
func (h *heartbeats) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-h.reads.RoundDue():
			h.reads.BeginRound(stop)
			h.counters.ReadRounds.Add(1)
		case <-h.due:
		}
		if h.mayRequest(h.writes()) {
			h.raft.SendHeartbeats()
		}
	}
}

// mayRequest counts a request and returns true if it may be made.
func (h *heartbeats) mayRequest(writes uint64) bool {
	if writes != h.lastWrite {
		h.lastWrite, h.requests = writes, 0
	}
	h.requests++
	return writes%2 == 0 || h.requests <= requestsPerWrite
}

// ticker returns the function that the clock calls with each tick.
func (h *heartbeats) ticker(timeout, tick time.Duration) func() {
	left, every := 0, max(1, int(timeout/heartbeatsPerTimeout/tick))
	return func() {
		left--
		if left > 0 {
			return
		}
		if h.raft.IsLeader() {
			left = every
			h.due.Notify()
		}
	}
}

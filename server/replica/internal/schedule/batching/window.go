package batching

import (
	"time"

	"github.com/redfence/redfence/internal/regroup"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

// An entry goes out when the leader's disk has written the previous one. The window
// limits the entries in flight to those that keep the disks busy: one, and one more for each write that fits into a round trip to the quorum.
//
// More entries would only queue at the followers. And raft notices no commit during a write, so a write that outlasts the round trip
// would delay the replies to the previous entry. On a fast network the window is therefore 1.

// window decides whether another entry may be proposed.
type window struct {
	size        int
	inflight    int           // entries that are proposed and not yet applied
	calls       Calls         // in them
	writing     bool          // the last of them is not on this node's disk yet
	write       time.Duration // the moving average
	quorumWrite time.Duration // the fastest recent commit without its round trip; it shows slower disks of followers
	roundTrip   time.Duration // to the quorum
}

// Write is an append to the leader's log, and the state of the cluster after it.
type Write struct {
	Took        time.Duration
	RoundTrip   time.Duration // to the quorum
	Voters      int
	FixedWindow int       // 0 is automatic
	Exhausted   time.Time // when an entry last used up its budget: see IsExhausted
}

// InFlight returns how many entries are proposed and not yet applied.
func (w *window) InFlight() int { return w.inflight }

// IsFull returns true if no entry may be proposed now.
func (w *window) IsFull() bool { return w.inflight >= w.size || w.writing && w.inflight > 0 }

// DistantFrom returns the round trip from which on a follower counts as distant.
func (w *window) DistantFrom() time.Duration { return min(w.slowerWrite(), regroup.ReturnMax) }

func (w *window) slowerWrite() time.Duration { return max(w.write, w.quorumWrite, schedule.WriteMin) }

// Written adapts the window after a write.
func (p *Planner) Written(o Write, now time.Time) {
	p.writing, p.roundTrip, p.Rounds.RoundTrip = false, o.RoundTrip, o.RoundTrip
	p.write += (min(o.Took, 4*max(p.write, schedule.WriteMin)) - p.write) / schedule.WriteSamples // a single stall counts little
	p.Rounds.EarlyReply = 0
	if o.Voters <= 3 && p.roundTrip >= p.DistantFrom() {
		p.Rounds.EarlyReply = p.write + p.roundTrip/2
	}
	switch {
	case o.FixedWindow > 0:
		p.size = o.FixedWindow
	case now.Sub(o.Exhausted) < schedule.ThrottleMax:
		p.size = 1 // see throttle.go
	default:
		p.size = min(1+int(p.roundTrip/p.slowerWrite()), schedule.WindowMax)
	}
}

// noteCommit lowers quorumWrite at once and raises it slowly, since a commit may include time in queues.
func (w *window) noteCommit(took time.Duration) {
	write := took - w.roundTrip
	w.quorumWrite = min(write, w.quorumWrite+(write-w.quorumWrite)/(4*schedule.WriteSamples))
}

package leader

import (
	"time"

	"github.com/redfence/redfence/fsm"
)

// Batching. An entry takes all commands that have arrived, and goes out when the leader's disk has written the previous one. The window
// limits the entries in flight to those that keep the disks busy: one, and one more for each write that fits into a round trip to the quorum.
//
// More entries would only queue at the followers. And raft notices no commit during a write, so a write that outlasts the round trip
// would delay the replies to the previous entry. On a fast network the window is therefore 1.

const (
	// windowMax is the largest automatic window.
	windowMax = 64
	// writeMin is the least time that a write counts for. An entry takes about as much CPU time, however fast the disk is.
	writeMin = 250 * time.Microsecond
	// writeSamples is about how many writes the average covers.
	writeSamples = 8
)

// window decides whether another entry may be proposed.
type window struct {
	size        int
	inflight    int           // entries that are proposed and not yet applied
	calls       calls         // in them
	writing     bool          // the last of them is not on this node's disk yet
	write       time.Duration // the moving average
	quorumWrite time.Duration // the fastest recent commit without its round trip; it shows slower disks of followers
	roundTrip   time.Duration // to the quorum
}

// Written reports that this node has appended entries to its log, and how long that took.
func (t *Term) Written(took time.Duration) {
	select {
	case t.written <- took:
	default: // Run has yet to take an earlier report
	}
}

// isFull returns true if no entry may be proposed now.
func (t *Term) isFull() bool {
	w := &t.window
	return w.inflight >= w.size || w.writing && w.inflight > 0 || t.refused.Load()
}

// noteWrite adapts the window after a write.
func (t *Term) noteWrite(took time.Duration) {
	w := &t.window
	_, others := t.l.Raft.Voters()
	w.writing, w.roundTrip = false, t.l.Progress.RoundTrip(others)
	w.write += (min(took, 4*max(w.write, writeMin)) - w.write) / writeSamples // a single stall counts little
	write := max(w.write, w.quorumWrite, writeMin)
	t.distantFrom.Store(int64(min(write, returnMax)))
	switch {
	case t.l.EntriesInFlight > 0:
		w.size = t.l.EntriesInFlight
	case t.version.Load() < fsm.SharedBudgetVersion, t.isExhausted():
		w.size = 1 // see throttle.go; older members also take an fsync for each entry
	default:
		w.size = min(1+int(w.roundTrip/write), windowMax)
	}
}

// noteCommit lowers quorumWrite at once and raises it slowly, since a commit may include time in queues.
func (w *window) noteCommit(took time.Duration) {
	write := took - w.roundTrip
	w.quorumWrite = min(write, w.quorumWrite+(write-w.quorumWrite)/(4*writeSamples))
}

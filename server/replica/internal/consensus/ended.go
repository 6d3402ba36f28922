package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// endedTerm is the newest term that is known to be over. Raft doesn't notice that while its main loop waits for the disk.
type endedTerm struct {
	term      uint64
	successor string    // the leader of the next term, "" if none is known
	at        time.Time // the last contact of the term's leader with the cluster
}

// EndTerm records that a term and all earlier ones are over. Until raft is in a later one, this node doesn't lead and has no Leader.
// successor is the leader of the next term, "" if none is known. blocked is how long raft has waited for the disk, which counts as time
// without contact.
func (r *Raft) EndTerm(term uint64, successor string, blocked time.Duration) {
	for {
		old, e := r.ended.Load(), &endedTerm{term, successor, time.Now().Add(-blocked)}
		if old != nil && (old.term > term || old.term == term && old.successor != "") {
			return
		}
		if old != nil && old.term >= r.Term() {
			e.at = old.at
		}
		if r.ended.CompareAndSwap(old, e) {
			return
		}
	}
}

// NewestLeader is Leader, but also returns the leader of a term that raft has yet to write to disk.
func (r *Raft) NewestLeader() string {
	if in := r.running.Load(); in != nil {
		if e := r.hasEnded(in); e != nil {
			return e.successor
		}
	}
	return r.Leader()
}

// hasEnded returns nil unless raft's term is over.
func (r *Raft) hasEnded(in *raft.Raft) *endedTerm {
	if e := r.ended.Load(); e != nil && e.term >= in.CurrentTerm() {
		return e
	}
	return nil
}

// state returns raft's state, in which the leader of an ended term is a follower.
func (r *Raft) state(in *raft.Raft) raft.RaftState {
	state := in.State()
	if state == raft.Leader && r.hasEnded(in) != nil {
		return raft.Follower
	}
	return state
}

package consensus

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Raft is a node's raft. Its methods, except Changes, may be called before Start. They return the zero value then, and Snapshot an
// error.
type Raft struct {
	// Voter says when raft must not begin an election. It may be nil. Start and SetTimeouts ask it.
	Voter interface{ Abstains() bool }

	id      string
	stop    chan struct{}
	running atomic.Pointer[raft.Raft]
	tuning  sync.Mutex // of its configuration
	ended   atomic.Pointer[endedTerm]

	extension atomic.Int64 // see ExtendTransfers
	heldUntil time.Time    // see Start
}

// New returns a raft that has not started, for the node id. Changes that it proposes end with an error when stop is closed.
func New(id string, stop chan struct{}) *Raft { return &Raft{id: id, stop: stop} }

// HasStarted returns true once Start has succeeded.
func (r *Raft) HasStarted() bool { return r.running.Load() != nil }

// Shutdown ends raft, if it has started, and waits for it.
func (r *Raft) Shutdown() error {
	if in := r.running.Load(); in != nil {
		return in.Shutdown().Error()
	}
	return nil
}

// LastIndex returns the index of the last entry in the log.
func (r *Raft) LastIndex() uint64 {
	if in := r.running.Load(); in != nil {
		return in.LastIndex()
	}
	return 0
}

// CommitIndex returns the highest index that raft knows to be committed.
func (r *Raft) CommitIndex() uint64 {
	if in := r.running.Load(); in != nil {
		return in.CommitIndex()
	}
	return 0
}

// AppliedIndex returns the highest index that raft has given to the state machine.
func (r *Raft) AppliedIndex() uint64 {
	if in := r.running.Load(); in != nil {
		return in.AppliedIndex()
	}
	return 0
}

// Term returns the newest term that raft knows.
func (r *Raft) Term() uint64 {
	if in := r.running.Load(); in != nil {
		return in.CurrentTerm()
	}
	return 0
}

// Role returns "follower", "candidate", "leader" or "shutdown", and "" before Start.
func (r *Raft) Role() string {
	if in := r.running.Load(); in != nil {
		return strings.ToLower(r.state(in).String())
	}
	return ""
}

// IsLeader returns true if this node leads.
func (r *Raft) IsLeader() bool {
	in := r.running.Load()
	return in != nil && r.state(in) == raft.Leader
}

// CountsAnswers returns false while raft is a follower. Unlike Role, it ignores EndTerm: raft may still commit after that.
func (r *Raft) CountsAnswers() bool {
	in := r.running.Load()
	return in == nil || in.State() != raft.Follower // raft runs before Start has returned
}

// IsLeaderIn returns true if this node leads in a term.
func (r *Raft) IsLeaderIn(term uint64) bool { return r.IsLeader() && r.Term() == term }

// Leader returns the id of the leader, "" if this node knows none.
func (r *Raft) Leader() string {
	in := r.running.Load()
	if in == nil || r.hasEnded(in) != nil {
		return ""
	}
	_, id := in.LeaderWithID()
	return string(id)
}

// SinceContact returns how long a follower has heard nothing from a leader. It returns 0 for a leader, and before the
// first contact.
func (r *Raft) SinceContact() time.Duration {
	in := r.running.Load()
	if in != nil && in.State() == raft.Leader {
		if e := r.hasEnded(in); e != nil {
			return time.Since(e.at)
		}
		return 0
	}
	if in == nil || in.LastContact().IsZero() {
		return 0
	}
	return time.Since(in.LastContact())
}

// Member is a node in raft's latest configuration.
type Member struct {
	ID    string
	Voter bool
}

// servers returns the members in raft's latest configuration, committed or not.
func (r *Raft) servers() []raft.Server {
	if in := r.running.Load(); in != nil {
		return in.GetConfiguration().Configuration().Servers
	}
	return nil
}

// Members returns the members in raft's latest configuration, committed or not.
func (r *Raft) Members() []Member {
	servers := r.servers()
	out := make([]Member, len(servers))
	for i, s := range servers {
		out[i] = Member{string(s.ID), s.Suffrage == raft.Voter}
	}
	return out
}

// Member returns a member, and whether the node is one.
func (r *Raft) Member(id string) (Member, bool) {
	for _, m := range r.Members() {
		if m.ID == id {
			return m, true
		}
	}
	return Member{}, false
}

// Voters returns whether this node has a vote, and the other voters.
func (r *Raft) Voters() (self bool, others []string) {
	for _, s := range r.servers() { // not Members, which allocates a slice: every read calls this
		switch {
		case s.Suffrage != raft.Voter:
		case string(s.ID) == r.id:
			self = true
		default:
			others = append(others, string(s.ID))
		}
	}
	return self, others
}

// Changes returns a channel that receives when this node may have begun or ceased to lead, and calls notify when the
// leader or the role may have changed, until cancel is called. Raft must have started.
func (r *Raft) Changes(notify func()) (leading <-chan bool, cancel func()) {
	in := r.running.Load()
	observer := raft.NewObserver(make(chan raft.Observation, 1), false, func(o *raft.Observation) bool {
		switch o.Data.(type) {
		case raft.LeaderObservation, raft.RaftState:
			notify()
		}
		return false
	})
	in.RegisterObserver(observer)
	return in.LeaderCh(), func() { in.DeregisterObserver(observer) }
}

// SendHeartbeats makes a leader send a heartbeat to every member at once.
func (r *Raft) SendHeartbeats() {
	if in := r.running.Load(); in != nil {
		in.VerifyLeader() // its result is no proof that this node still leads: see readindex.Barrier
	}
}

// Snapshot takes a snapshot of the state machine and removes the log before it, except for the last trailing entries.
func (r *Raft) Snapshot(trailing uint64) error {
	in := r.running.Load()
	if in == nil {
		return raft.ErrRaftShutdown
	}
	if err := r.tune(func(c *raft.ReloadableConfig) { c.TrailingLogs = trailing }); err != nil {
		return err
	}
	return in.Snapshot().Error()
}

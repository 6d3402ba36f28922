package transport

import (
	"slices"

	"github.com/hashicorp/raft"
)

// Early commit. Among up to three voters, the leader and one follower are a quorum. An entry that is on the leader's disk is therefore
// committed as soon as a voter accepts it. So after its own write the leader sends that entry's index as the commit index. The follower's
// raft uses it only after it has accepted the message, and the follower then answers its clients from its own state machine, a round trip
// before the leader's result. tests/model checks the argument for fixed voters (promises 4 and 5):
//
//   - Raft asks to send an entry only once it is on this node's disk. So only raft's requests commit early, never sendEarly.
//   - The entry is of the leader's term: see section 3.6.2 of the Raft dissertation. Each message is judged by its own last entry, since
//     an early commit says nothing about the entries before it until the follower has accepted that one.
//   - The entry is a command. Raft adopts a new membership before it writes the next command, so the voters that are read here are at
//     least as new as the entry. A later leader could replace them, so the term is compared afterwards.
//   - A client may have a reply before the leader knows of the commit. So reads wait for Progress.EarlyCommit, which is raised before the
//     message is sent.
//
// The leader still sends its results: larger clusters, non-voters and followers that lag need them.

// commitEarly raises the commit index of raft's request to its last entry and returns true, if the member completes a quorum for it and
// has clients that wait.
func (t *Transport) commitEarly(member string, args *raft.AppendEntriesRequest) bool {
	n := len(args.Entries)
	if n == 0 || t.Awaits == nil || !t.Awaits(member) {
		return false
	}
	last := args.Entries[n-1]
	self, others := t.Raft.Voters()
	isQuorum := self && len(others) <= 2 && slices.Contains(others, member)
	isOwnCommand := last.Term == args.Term && last.Type == raft.LogCommand
	if !isQuorum || !isOwnCommand || t.Raft.Term() != args.Term || !t.Progress.raiseEarlyCommit(args.Term, last.Index) {
		return false
	}
	args.LeaderCommitIndex = last.Index
	return true
}

// raiseEarlyCommit returns false in any other term than the newest one.
func (p *Progress) raiseEarlyCommit(term, index uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.term == term {
		p.early = max(p.early, index)
	}
	return p.term == term
}

// EarlyCommit returns the highest index of a term that a follower may know to be committed before this node does, or 0.
func (p *Progress) EarlyCommit(term uint64) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.term != term {
		return 0
	}
	return p.early
}

// noteCommit records the commit index of a leader's message that commits its own last entry, as an early commit does. An ordinary commit
// arrives with later entries.
func (t *Transport) noteCommit(args *raft.AppendEntriesRequest) {
	if !isHeartbeat(args) && args.LeaderCommitIndex == lastOf(args) {
		t.early.Store(args.LeaderCommitIndex)
	}
}

// WasCommittedEarly returns true if an early commit has covered an entry that this node applies. It is only for metrics: the protocol
// has no flag for an early commit, and a follower that lags or has an idle leader gets messages of the same form.
func (t *Transport) WasCommittedEarly(index uint64) bool {
	if index > t.early.Load() {
		return false
	}
	self, others := t.Raft.Voters()
	return len(others) < 3 && self
}

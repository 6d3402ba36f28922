package transport

import "github.com/hashicorp/raft"

// Raft would answer heartbeats beside its main loop, which may hang in a slow disk. It would also take a newer term from
// them there, and end a candidacy, while the main loop goes on with its last step: a candidate that then receives its last
// vote leads the newer term beside that term's leader, and a leader writes its next entry as one of the newer term
// (hashicorp/raft#695). Two entries then have the same index and term, and the members execute different ones.
//
// So every call that changes raft's state goes through its main loop. A heartbeat of the term that this node is in changes
// nothing and is answered here, so that a slow disk costs no leader its majority: every node that voted for the leader knows
// its term. That ends when the disk counts as hung: see health.State.Hung.

// SetHeartbeatHandler is called by raft. Its handler is not used.
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// heartbeat answers a heartbeat, or passes it to raft.
func (t *Transport) heartbeat(rpc raft.RPC) {
	args := rpc.Command.(*raft.AppendEntriesRequest)
	t.contacts.Add(1)
	last, term := t.Raft.LastIndex(), t.Raft.Term()
	if args.Term > term && t.TermEnded != nil {
		t.TermEnded(args.Term-1, string(args.ID))
	}
	if term == 0 || term != args.Term || t.Health().Hung {
		select {
		case t.heartbeats <- rpc: // in its turn: it must not overtake the last step of an installation (snapshot.go)
		case <-t.Stop:
		}
		return
	}
	rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: args.RPCHeader, Term: term, LastLog: last, Success: true}, nil)
	select {
	case t.answered <- raft.RPC{Command: args, RespChan: make(chan raft.RPCResponse, 1)}: // raft notes the contact
	default: // it has yet to take the one before
	}
}

// leaderlessHeartbeat returns a message that makes raft a follower without a leader, unless raft is in a newer term.
func leaderlessHeartbeat(term uint64) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: term}
}

// forgetSilentLeader makes a node that abstains forget its leader if no call has come since an earlier count of contacts. Raft does that at
// the election timeout, which such a node lacks. It returns the new count.
func (t *Transport) forgetSilentLeader(before uint64) uint64 {
	contacts := t.contacts.Load()
	if contacts == before && t.Abstains() && t.Raft.Leader() != "" {
		t.call(leaderlessHeartbeat(t.Raft.Term()), nil)
	}
	return contacts
}

// StepDown ends raft's leadership of a term as soon as its main loop is free. It may wait until then.
func (t *Transport) StepDown(term uint64) {
	select {
	case t.heartbeats <- raft.RPC{Command: leaderlessHeartbeat(term), RespChan: make(chan raft.RPCResponse, 1)}:
	case <-t.Stop:
	}
}

package transport

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/server/replica/internal/health"
)

// voteTries is how often a vote is requested if the answer times out. The two fsyncs of a vote may take longer than rpcTimeout on a disk
// that still commits.
const voteTries = 3

// RequestVote asks for a vote. A member that has given its vote to this node gives it again.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress,
	args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) (err error) {
	if args.LeadershipTransfer { // no pre-vote came before
		go t.connectForHeartbeats(id, target)
	}
	asked := time.Now()
	for range voteTries {
		began := time.Now()
		err = retryIdle(func() error { return t.NetworkTransport.RequestVote(id, target, args, resp) })
		if err == nil || time.Since(began) < rpcTimeout || t.Raft.Term() != args.Term || t.Raft.Leader() != "" {
			break
		}
	}
	if err == nil && resp.Granted && t.Voted != nil {
		t.Voted(time.Since(asked))
	}
	return err
}

// RequestPreVote asks whether a member would give its vote.
func (t *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress,
	args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	if isProbe := string(args.ID) == pollPrefix+string(id); !isProbe {
		defer time.AfterFunc(t.Heartbeat/slowCallDivisor, func() { t.connectForHeartbeats(id, target) }).Stop()
	}
	return retryIdle(func() error { return t.NetworkTransport.RequestPreVote(id, target, args, resp) })
}

// vote has raft answer a candidate, with one write for the term and the vote. Raft gets no other call, and the candidate no answer, until
// both are on disk. Only heartbeats are answered meanwhile, which promises no more than that this node knows no newer term.
func (t *Transport) vote(call *raft.RequestVoteRequest) (answer raft.RPCResponse) {
	call.ID = t.anyVoter()
	if t.BatchVote == nil {
		return t.call(call, nil)
	}
	t.call(leaderlessHeartbeat(0), nil) // raft refuses it once it has finished the previous call, whose term must not be batched
	if err := t.BatchVote(func() { answer = t.call(call, nil) }); err != nil {
		<-t.Stop // the error is fatal, and raft is in a term that is not on disk
		return raft.RPCResponse{Error: err}
	}
	return answer
}

// preVote has raft answer a pre-vote.
//
// Raft grants one for a term that has already begun. On a slow disk that is usual, since the pre-vote has waited for the write of this
// node's vote, and it makes a second candidate that splits the votes. So it is refused, but only once: a node that has missed the term
// may have the longest log, and learns the term only as a candidate.
func (t *Transport) preVote(call *raft.RequestPreVoteRequest) raft.RPCResponse {
	candidate, barred := string(call.Addr), false
	t.detect(func(d *health.Detector) { barred = d.Bars(candidate) })
	if barred {
		return raft.RPCResponse{Response: &raft.RequestPreVoteResponse{RPCHeader: t.header(), Term: t.Raft.Term()}}
	}
	call.ID = t.anyVoter()
	answer := t.call(call, nil)
	if r, ok := answer.Response.(*raft.RequestPreVoteResponse); ok && call.Term == t.Raft.Term() && t.lateFor[candidate] != call.Term {
		r.Granted, t.lateFor[candidate] = false, call.Term
	}
	return answer
}

// anyVoter returns the id of a voter that this node knows, nil if there is none.
//
// Raft refuses its vote to a candidate that it doesn't know as a voter. The candidate may know better: the leader and a
// member that has just got its vote had the entry that says so, and the leader is gone. Then the member needs the votes of
// nodes that were away. They can't win without its vote, since its log is longer, and there would never be a leader again.
// So every candidate seems to have the id of a voter; raft records the vote for the candidate's address. Members that have
// left can't disturb the others, because those have a leader, and the longer log.
func (t *Transport) anyVoter() []byte {
	self, others := t.Raft.Voters()
	switch {
	case self:
		return []byte(t.Node)
	case len(others) > 0:
		return []byte(others[0])
	}
	return nil
}

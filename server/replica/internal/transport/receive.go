package transport

import (
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/internal/readindex"
)

// Consumer returns the channel of the calls that raft answers.
func (t *Transport) Consumer() <-chan raft.RPC { return t.calls }

// Run passes the calls of other nodes to raft, one at a time, until the node stops or has diverged.
func (t *Transport) Run() {
	silence := max(t.Heartbeat, health.Tick)
	check, contacts := time.NewTimer(silence), uint64(0)
	defer check.Stop()
	for {
		incoming := t.incoming
		if len(t.deferred) > 0 {
			incoming = t.deferred
		}
		select {
		case rpc := <-incoming:
			if err := t.checkApplied(rpc.Command); err != nil && t.Diverged != nil {
				t.Diverged(err)
				return
			}
			t.receive(rpc)
		case rpc := <-t.heartbeats:
			t.pass(rpc)
		case rpc := <-t.answered:
			t.pass(rpc)
		case campaign := <-t.candidacies:
			campaign()
		case <-check.C:
			contacts = t.forgetSilentLeader(contacts)
			check.Reset(silence)
		case <-t.Stop:
			return
		}
	}
}

// Deliveries returns how many calls of leaders have arrived, heartbeats aside, plus how many raft has taken. It is odd while one waits for
// raft, and while a snapshot is installed.
func (t *Transport) Deliveries() uint64 { return t.deliveries.Load() }

// receive passes a call to raft, after a change where raft would react wrongly.
func (t *Transport) receive(rpc raft.RPC) {
	switch call := rpc.Command.(type) {
	case *raft.InstallSnapshotRequest:
		t.deliveries.Add(1)
		defer t.deliveries.Add(1)
		t.install(rpc, call)
		return
	case *raft.TimeoutNowRequest:
		// Raft would take over from any leader, even from itself. A call that was sent to a node that hung, and then sent
		// again, comes late.
		answer := raft.RPCResponse{Error: readindex.ErrNotLeader}
		if t.Raft.Leader() == string(call.ID) {
			answer = t.call(call, nil)
		}
		rpc.Respond(answer.Response, answer.Error)
		return
	case *raft.AppendEntriesRequest:
		t.contacts.Add(1)
		t.deliveries.Add(1)
		defer t.deliveries.Add(1)
		t.skipCompacted(call)
	case *raft.RequestVoteRequest:
		rpc.RespChan <- t.vote(call)
		return
	case *raft.RequestPreVoteRequest:
		if !t.answerPoll(rpc, call) {
			rpc.RespChan <- t.preVote(call)
		}
		return
	}
	t.pass(rpc)
}

// pass waits until raft takes a call. A leader answers probes meanwhile, since raft may be writing to a slow disk.
func (t *Transport) pass(rpc raft.RPC) {
	for {
		var incoming <-chan raft.RPC
		if t.Raft.IsLeader() && len(t.deferred) < cap(t.deferred) {
			incoming = t.incoming
		}
		select {
		case t.calls <- rpc:
			return
		case <-t.Stop:
			return
		case next := <-incoming:
			if call, ok := next.Command.(*raft.RequestPreVoteRequest); !ok || !t.answerPoll(next, call) {
				t.deferred <- next
			}
		}
	}
}

// call calls raft and returns its answer. Every call that makes raft a candidate or asks for its vote comes this way.
func (t *Transport) call(command any, body io.Reader) raft.RPCResponse {
	switch command.(type) {
	case *raft.TimeoutNowRequest, *raft.RequestVoteRequest, *raft.RequestPreVoteRequest:
		if t.Abstains() {
			return raft.RPCResponse{Error: errAbstains}
		}
	}
	answer := make(chan raft.RPCResponse, 1)
	t.pass(raft.RPC{Command: command, Reader: body, RespChan: answer})
	select {
	case r := <-answer:
		return r
	case <-t.Stop:
		return raft.RPCResponse{Error: raft.ErrTransportShutdown}
	}
}

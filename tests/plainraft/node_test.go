package plainraft_test

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/tests/bubble"
)

var (
	voters  = raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a"}, {ID: "b", Address: "b"}, {ID: "c", Address: "c"}}}
	errDown = errors.New("down")
)

// node is voter a, which runs the library. The test plays b and c.
type node struct {
	*raft.Raft
	t         *testing.T
	store     *store
	snapshots raft.SnapshotStore
	net       *network
}

// reproduce runs a scenario in virtual time, on a follower with entry 1 of term 1. The scenario returns true if it has seen the bug.
func reproduce(t *testing.T, scenario func(*node) bool) {
	bubble.Test(t, func(t *testing.T) {
		n := &node{t: t, store: &store{InmemStore: raft.NewInmemStore()}, snapshots: raft.NewInmemSnapshotStore()}
		n.start()
		defer n.stop()
		n.require(n.BootstrapCluster(voters).Error() == nil, "bootstrap")
		if !scenario(n) {
			t.Error("hashicorp/raft no longer shows the bug, so this workaround can go: see server/replica/WORKAROUNDS.md")
		}
	})
}

// require ends the test if a step before the bug has failed.
func (n *node) require(ok bool, step string) {
	n.t.Helper()
	if !ok {
		n.t.Fatalf("setup failed, so the scenario needs an update: %s", step)
	}
}

func (n *node) start() {
	c := raft.DefaultConfig()
	c.LocalID, c.LogOutput, c.PreVoteDisabled, c.MaxAppendEntries = "a", io.Discard, true, 2
	n.net = &network{
		in: make(chan raft.RPC), closed: make(chan struct{}),
		votes: make(chan raft.RPC), heartbeats: make(chan raft.RPC), appends: make(chan raft.RPC),
	}
	_, n.net.Transport = raft.NewInmemTransport("a")
	var err error
	n.Raft, err = raft.NewRaft(c, stateless{}, n.store, n.store, n.snapshots, n.net)
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) stop() {
	stopped := n.Shutdown()
	close(n.net.closed)
	n.require(stopped.Error() == nil, "shutdown")
}

// call passes a request to the main loop and returns the response.
func (n *node) call(request any) any {
	response := make(chan raft.RPCResponse, 1)
	n.net.in <- raft.RPC{Command: request, Reader: strings.NewReader(""), RespChan: response}
	return (<-response).Response
}

func from(id string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id)}
}

// entry identifies a log entry.
type entry struct{ index, term uint64 }

// message is an AppendEntries request. entries has the term of each entry after prev.
type message struct {
	leader       string
	term, commit uint64
	prev         entry
	entries      []uint64
}

func (n *node) accepts(m message) bool {
	r := &raft.AppendEntriesRequest{
		RPCHeader: from(m.leader), Term: m.term, PrevLogEntry: m.prev.index, PrevLogTerm: m.prev.term, LeaderCommitIndex: m.commit,
	}
	for i, term := range m.entries {
		r.Entries = append(r.Entries, &raft.Log{Index: m.prev.index + 1 + uint64(i), Term: term})
	}
	return n.call(r).(*raft.AppendEntriesResponse).Success
}

// follow gives the node entries 2 to 4 from b, the leader of term 2.
func (n *node) follow(commit uint64) {
	n.require(n.accepts(message{leader: "b", term: 2, prev: entry{1, 1}, entries: []uint64{2, 2, 2}, commit: commit}), "append")
}

func (n *node) installs(leader string, last entry) bool {
	return n.call(&raft.InstallSnapshotRequest{
		RPCHeader: from(leader), SnapshotVersion: raft.SnapshotVersionMax, Term: last.term, LastLogIndex: last.index, LastLogTerm: last.term,
		Configuration: raft.EncodeConfiguration(voters), ConfigurationIndex: 1,
	}).(*raft.InstallSnapshotResponse).Success
}

func (n *node) votesFor(candidate string, term uint64, last entry) bool {
	r := &raft.RequestVoteRequest{RPCHeader: from(candidate), Term: term, LastLogIndex: last.index, LastLogTerm: last.term}
	return n.call(r).(*raft.RequestVoteResponse).Granted
}

// termAt returns the term of a stored entry, or 0 if there is none.
func (n *node) termAt(index uint64) uint64 {
	var e raft.Log
	_ = n.store.GetLog(index, &e)
	return e.Term
}

// await returns the next request of a queue once the node is idle, or false if the node sends none.
func await(queue <-chan raft.RPC) (raft.RPC, bool) {
	select {
	case rpc := <-queue:
		synctest.Wait()
		return rpc, true
	case <-time.After(time.Minute):
		return raft.RPC{}, false
	}
}

// next is await for a request that must come.
func (n *node) next(queue <-chan raft.RPC) raft.RPC {
	n.t.Helper()
	rpc, ok := await(queue)
	n.require(ok, "request to b")
	return rpc
}

// grant answers a request with success, and waits until the node is idle.
func grant(rpc raft.RPC) {
	switch r := rpc.Command.(type) {
	case *raft.RequestVoteRequest:
		rpc.Respond(raft.RequestVoteResponse{Term: r.Term, Granted: true}, nil)
	case *raft.AppendEntriesRequest:
		rpc.Respond(raft.AppendEntriesResponse{Term: r.Term, Success: true}, nil)
	}
	synctest.Wait()
}

// elect makes the node the leader of the next term.
func (n *node) elect() {
	grant(n.next(n.net.votes))
	n.require(n.State() == raft.Leader, "election")
}

// nextEntries returns the entries of the next message to b, or nil if the node sends none.
func (n *node) nextEntries() (entries []entry) {
	if rpc, ok := await(n.net.appends); ok {
		for _, e := range rpc.Command.(*raft.AppendEntriesRequest).Entries {
			entries = append(entries, entry{e.Index, e.Term})
		}
	}
	return entries
}

// network queues the requests to b by kind, for the test to answer. Snapshots, pipelines and requests to c fail.
type network struct {
	raft.Transport
	in, votes, heartbeats, appends chan raft.RPC
	closed                         chan struct{}
	heartbeatHandler               func(raft.RPC)
}

func (w *network) Consumer() <-chan raft.RPC            { return w.in }
func (w *network) SetHeartbeatHandler(f func(raft.RPC)) { w.heartbeatHandler = f }

func (w *network) RequestVote(id raft.ServerID, _ raft.ServerAddress, r *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return send(w, w.votes, id, r, resp)
}

func (w *network) AppendEntries(id raft.ServerID, _ raft.ServerAddress, r *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if r.PrevLogEntry == 0 && len(r.Entries) == 0 {
		return send(w, w.heartbeats, id, r, resp)
	}
	return send(w, w.appends, id, r, resp)
}

func send[R any](w *network, queue chan<- raft.RPC, id raft.ServerID, request any, resp *R) error {
	if id != "b" {
		return errDown
	}
	for response := make(chan raft.RPCResponse, 1); ; {
		select {
		case queue <- raft.RPC{Command: request, RespChan: response}:
			queue = nil
		case r := <-response:
			*resp = r.Response.(R)
			return nil
		case <-w.closed:
			return errDown
		}
	}
}

// store is the log and the stable store, with faults.
type store struct {
	*raft.InmemStore
	monotonic     bool   // the log allows no gaps, like raft-wal
	loseCandidate bool   // the write of a vote's candidate fails
	slowIndex     uint64 // a read of this entry waits for resume
	resume        chan struct{}
}

func (s *store) IsMonotonic() bool { return s.monotonic }

func (s *store) Set(key, value []byte) error {
	if s.loseCandidate && string(key) == "LastVoteCand" {
		return errDown
	}
	return s.InmemStore.Set(key, value)
}

func (s *store) GetLog(index uint64, e *raft.Log) error {
	if index == s.slowIndex {
		<-s.resume
	}
	return s.InmemStore.GetLog(index, e)
}

// stateless is a state machine that ignores its input.
type stateless struct{}

func (stateless) Apply(*raft.Log) any                 { return nil }
func (stateless) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.ErrUnsupported }
func (stateless) Restore(io.ReadCloser) error         { return nil }

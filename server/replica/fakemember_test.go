package replica

import (
	"bytes"
	"context"
	"io"
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/connect"
	"github.com/redfence/redfence/server/replica/internal/consensus"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// fakeMember stands in for a node that was closed. The Consumer of its transport returns what raft sends to the node.
type fakeMember struct {
	*Node
	listener net.Listener
}

func newFakeMember(t *testing.T, n *Node) *raft.NetworkTransport {
	t.Helper()
	l, err := n.cfg.Listen(n.cfg.RaftListen)
	if err != nil {
		t.Fatal(err)
	}
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: &fakeMember{n, l}, MaxPool: 1, Timeout: time.Second, MsgpackUseNewTimeFormat: true,
	})
}

// handshake returns the handshake of the closed node.
func (p *fakeMember) handshake(code byte, target string) wire.Handshake {
	id := p.self.Get()
	return wire.Handshake{Version: wire.Latest, Code: code, Cluster: id.Cluster, Node: id.Node, Disk: id.Disk, Arch: runtime.GOARCH, Target: target}
}

func (p *fakeMember) Accept() (net.Conn, error) {
	for {
		conn, err := p.listener.Accept()
		if err != nil {
			return nil, err
		}
		theirs, err := wire.ReadHandshake(conn)
		if err == nil && theirs.Code == wire.ForRaft {
			mine := p.handshake(wire.Accepted, "")
			if _, err := conn.Write(mine.Append(nil)); err == nil {
				return conn, nil
			}
		}
		conn.Close()
	}
}

func (p *fakeMember) Dial(node raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	conn, err := p.cfg.Dial(context.Background(), string(node))
	if err != nil {
		return nil, err
	}
	mine := p.handshake(wire.ForRaft, string(node))
	_, err = conn.Write(mine.Append(nil))
	if err == nil {
		_, err = wire.ReadHandshake(conn)
	}
	return conn, err
}

func (p *fakeMember) Close() error { return p.listener.Close() }

func (p *fakeMember) Addr() net.Addr { return connect.NodeID(p.cfg.NodeID) }

// newHungMember answers heartbeats in the place of a closed node and takes no entries, until end is called.
func newHungMember(t *testing.T, n *Node) (end func()) {
	hung, over := newFakeMember(t, n), make(chan struct{})
	go func() {
		for {
			select {
			case rpc := <-hung.Consumer():
				if ask, ok := rpc.Command.(*raft.AppendEntriesRequest); ok && ask.PrevLogEntry == 0 && len(ask.Entries) == 0 {
					rpc.Respond(&raft.AppendEntriesResponse{Term: ask.Term, Success: true}, nil)
				}
			case <-over:
				return
			}
		}
	}()
	return func() {
		close(over)
		hung.Close()
	}
}

// newLosingSuccessor takes the place of a closed node. It acknowledges all entries and grants all votes. Asked to take over, it ends the
// leader's term, but asks for no votes.
func newLosingSuccessor(t *testing.T, n *Node) (end func()) {
	member, over := newFakeMember(t, n), make(chan struct{})
	var term uint64
	answer := func(command any) any {
		switch ask := command.(type) {
		case *raft.AppendEntriesRequest:
			term = max(term, ask.Term)
			return &raft.AppendEntriesResponse{Term: term, Success: term == ask.Term}
		case *raft.RequestPreVoteRequest:
			return &raft.RequestPreVoteResponse{Term: ask.Term, Granted: true}
		case *raft.RequestVoteRequest:
			return &raft.RequestVoteResponse{Term: ask.Term, Granted: true}
		default:
			term++
			return new(raft.TimeoutNowResponse)
		}
	}
	go func() {
		for {
			select {
			case rpc := <-member.Consumer():
				rpc.Respond(answer(rpc.Command), nil)
			case <-over:
				return
			}
		}
	}()
	return func() {
		close(over)
		member.Close()
	}
}

// fakeLeader leads a node in a term, in the place of another member.
type fakeLeader struct {
	*raft.NetworkTransport
	t        *testing.T
	follower *Node
	header   raft.RPCHeader
	term     uint64
}

// sendEntries sends empty entries of the leader's term behind an entry of the follower's log.
func (p *fakeLeader) sendEntries(prev, prevTerm uint64, count int) {
	p.t.Helper()
	args := &raft.AppendEntriesRequest{RPCHeader: p.header, Term: p.term, PrevLogEntry: prev, PrevLogTerm: prevTerm}
	for i := range uint64(count) {
		args.Entries = append(args.Entries, &raft.Log{Index: prev + 1 + i, Term: p.term, Type: raft.LogNoop})
	}
	var resp raft.AppendEntriesResponse
	if err := p.AppendEntries("n1", "n1", args, &resp); err != nil || !resp.Success {
		p.t.Errorf("%d entries behind entry %d of term %d are answered %+v, %v", count, prev, prevTerm, resp, err)
	}
}

// sendOwnSnapshot sends a snapshot that ends with an entry of the leader's term.
func (p *fakeLeader) sendOwnSnapshot(index uint64) {
	p.t.Helper()
	var body bytes.Buffer
	p.follower.state.View(func(s *fsm.State) {
		if _, err := s.Snapshot().WriteTo(&body); err != nil {
			p.t.Fatal(err)
		}
	})
	args := &raft.InstallSnapshotRequest{
		RPCHeader: p.header, SnapshotVersion: 1, Term: p.term, LastLogIndex: index, LastLogTerm: p.term, Size: int64(body.Len()),
		Configuration: raft.EncodeConfiguration(configurationOf(p.follower)), ConfigurationIndex: 1,
	}
	var resp raft.InstallSnapshotResponse
	if err := p.InstallSnapshot("n1", "n1", args, &resp, &body); err != nil || !resp.Success {
		p.t.Errorf("a snapshot up to entry %d is answered %+v, %v", index, resp, err)
	}
}

// newFakeLeader returns a leader of a term that n1 doesn't know yet.
func newFakeLeader(t *testing.T, n1 *Node, trans *raft.NetworkTransport, id string, term uint64) *fakeLeader {
	return &fakeLeader{
		NetworkTransport: trans, t: t, follower: n1, term: term,
		header: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(id)},
	}
}

// configurationOf returns the members in raft's format.
func configurationOf(n *Node) raft.Configuration {
	members := map[string]bool{}
	for _, m := range n.raft.Members() {
		members[m.ID] = true
	}
	return consensus.Voters(members)
}

type delayedReader struct {
	io.Reader
	begin <-chan struct{}
}

func (r *delayedReader) Read(b []byte) (int, error) {
	<-r.begin
	return r.Reader.Read(b)
}

// sendSnapshot sends a snapshot up to an entry. Its bytes are sent once begin is closed.
func (p *fakeLeader) sendSnapshot(index, term uint64, begin <-chan struct{}) (*raft.InstallSnapshotResponse, error) {
	var body bytes.Buffer
	var err error
	p.follower.state.View(func(s *fsm.State) { _, err = s.Snapshot().WriteTo(&body) })
	if err != nil {
		return nil, err
	}
	args := &raft.InstallSnapshotRequest{
		RPCHeader: p.header, SnapshotVersion: 1, Term: p.term, LastLogIndex: index, LastLogTerm: term, Size: int64(body.Len()),
		Configuration: raft.EncodeConfiguration(configurationOf(p.follower)), ConfigurationIndex: 1,
	}
	resp := new(raft.InstallSnapshotResponse)
	return resp, p.InstallSnapshot("n1", "n1", args, resp, &delayedReader{&body, begin})
}

// replicate sends n1 the leader's log as raft.replicateTo does. The log begins behind a snapshot, and all entries have
// the snapshot's term. It returns whether n1 accepted the entries, and how many snapshots were sent.
func (p *fakeLeader) replicate(snapshot, term, last uint64) (done bool, snapshots int) {
	now := make(chan struct{})
	close(now)
	for next := last; snapshots < 5; {
		if next <= snapshot {
			if _, err := p.sendSnapshot(snapshot, term, now); err != nil {
				p.t.Error(err)
			}
			snapshots++
			next = snapshot + 1
		}
		args := &raft.AppendEntriesRequest{RPCHeader: p.header, Term: p.term, PrevLogEntry: next - 1, PrevLogTerm: term}
		for i := next; i <= last; i++ {
			args.Entries = append(args.Entries, &raft.Log{Index: i, Term: term, Type: raft.LogNoop})
		}
		var resp raft.AppendEntriesResponse
		if err := p.AppendEntries("n1", "n1", args, &resp); err != nil {
			p.t.Error(err)
			return false, snapshots
		}
		if resp.Success {
			return true, snapshots
		}
		next = max(min(next-1, resp.LastLog+1), 1)
	}
	return false, snapshots
}

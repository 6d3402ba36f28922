package transport

import (
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Raft installs every snapshot that a leader of its term sends, and empties the log for it. A snapshot that comes late, or
// again, would undo entries that this node has acknowledged since. Raft also goes on believing that the log ends where it
// did: if that is not before the snapshot's end, as after entries that were never committed, it refuses every later message
// of the leader, gets the snapshot again, and so on until it is restarted (hashicorp/raft#697).

// install lets raft install a snapshot, unless this node has applied more, or has the last entry of the snapshot and
// therefore the leader's log up to there. After an installation the log begins with that entry, so that raft knows where it
// ends.
func (t *Transport) install(rpc raft.RPC, args *raft.InstallSnapshotRequest) {
	probe := &raft.AppendEntriesRequest{
		RPCHeader: args.RPCHeader, Term: args.Term, PrevLogEntry: args.LastLogIndex, PrevLogTerm: args.LastLogTerm,
	}
	if r, ok := t.call(probe, nil).Response.(*raft.AppendEntriesResponse); ok && (r.Success || args.LastLogIndex < t.Raft.AppliedIndex()) {
		go func() {
			_, err := io.Copy(io.Discard, rpc.Reader) // the leader reads the answer once it has sent all
			rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: r.RPCHeader, Term: r.Term, Success: true}, err)
		}()
		return
	}
	body := newSnapshotReader(rpc.Reader)
	answer := t.call(args, body)
	body.discard()
	if r, ok := answer.Response.(*raft.InstallSnapshotResponse); ok && r.Success {
		// The content of the entry isn't known. If the snapshot is lost, a state machine that comes to this entry stops.
		last := &raft.Log{Index: args.LastLogIndex, Term: args.LastLogTerm, Type: raft.LogCommand}
		t.call(&raft.AppendEntriesRequest{RPCHeader: args.RPCHeader, Term: args.Term, Entries: []*raft.Log{last}}, nil)
	}
	go func() {
		<-body.end // raft's connection is read for the next call after the answer
		rpc.Respond(answer.Response, answer.Error)
	}()
}

// snapshotReader reads a snapshot from a connection. Raft's main loop reads it, and can neither vote nor stand for election
// meanwhile. So Read fails if nothing has arrived for rpcTimeout, as when the leader is gone.
type snapshotReader struct {
	blocks    chan []byte
	end       chan struct{} // closed when the leader has sent all, or its connection has ended
	discarded chan struct{} // closed when raft reads no more
	once      sync.Once
	rest      []byte
	err       error // of the connection, to be read once blocks is closed
	failed    error // of Read
}

func newSnapshotReader(from io.Reader) *snapshotReader {
	r := &snapshotReader{blocks: make(chan []byte), end: make(chan struct{}), discarded: make(chan struct{})}
	go r.receive(from)
	return r
}

func (r *snapshotReader) receive(from io.Reader) {
	defer close(r.end)
	for r.err == nil {
		block := make([]byte, rpcBuffer)
		var n int
		n, r.err = from.Read(block)
		select {
		case r.blocks <- block[:n]:
		case <-r.discarded:
			_, _ = io.Copy(io.Discard, from)
			return
		}
	}
	close(r.blocks)
}

// discard makes the receiver drop the rest. Raft may not have read anything, as when the node stops.
func (r *snapshotReader) discard() { r.once.Do(func() { close(r.discarded) }) }

// Read returns errSilent if nothing arrives in time, and from then on.
func (r *snapshotReader) Read(p []byte) (int, error) {
	silence := time.NewTimer(rpcTimeout)
	defer silence.Stop()
	for len(r.rest) == 0 {
		if r.failed != nil {
			return 0, r.failed
		}
		select {
		case block, more := <-r.blocks:
			r.rest = block
			if !more {
				r.failed = r.err
			}
		case <-silence.C:
			r.discard()
			r.failed = errSilent
		}
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

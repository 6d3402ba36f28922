package transport

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/hashicorp/go-metrics/compat"
	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/internal/sleep"
)

// Group commit on followers. Raft's transport reads a message only after it has answered the previous one, so each takes an fsync of its
// own, and a follower whose disk is slower than the leader's falls behind. This file serves the same protocol, but reads ahead. Consecutive
// messages that arrive during a write become one message, as the leader could have sent it, and each gets the answer to that.
//
// A call is a byte for its type, and the request in MessagePack. A snapshot follows its request. An answer is an error text and the response.

const (
	// readAheadMax is how many calls of a connection wait for raft. The reader also waits for the answers after each messageBytes.
	readAheadMax = 64
	// acceptWait is the pause after an error of the stream layer.
	acceptWait = 100 * time.Millisecond
)

// inbound is a call that has been read.
type inbound struct {
	raft.RPC
	kind     string        // for metrics
	answered chan struct{} // if not nil, the connection isn't read until it is closed
}

// accept serves the connections of other nodes until the transport is closed.
func (t *Transport) accept(s stream) {
	for {
		if conn, err := s.Accept(); err == nil {
			go t.serve(conn)
		} else if !sleep.For(acceptWait, t.closed) {
			return
		}
	}
}

// serve answers the calls of a connection in their order, until it breaks.
func (t *Transport) serve(conn net.Conn) {
	calls, ended := make(chan *inbound, readAheadMax), make(chan struct{})
	defer func() {
		close(ended)
		_ = conn.Close()
	}()
	go t.readCalls(conn, calls, ended)
	w := bufio.NewWriter(conn)
	enc := codec.NewEncoder(w, new(codec.MsgpackHandle))
	for call := <-calls; call != nil; {
		count, next := mergeWaiting(call, calls)
		answer, ok := t.dispatch(call)
		if !ok || writeAnswers(enc, answer, count) != nil || w.Flush() != nil {
			return
		}
		if call.answered != nil {
			close(call.answered)
		}
		call = next
		if call == nil {
			call = <-calls
		}
	}
}

// readCalls decodes calls until the connection breaks or ended is closed. Then it closes calls.
func (t *Transport) readCalls(conn net.Conn, calls chan<- *inbound, ended <-chan struct{}) {
	defer close(calls)
	r := bufio.NewReaderSize(conn, rpcBuffer)
	dec := codec.NewDecoder(r, new(codec.MsgpackHandle))
	for paused := 0; ; {
		call, err := readCall(r, dec)
		if err != nil {
			if t.Logger != nil && err != io.EOF && !errors.Is(err, net.ErrClosed) {
				t.Logger.Error("failed to decode incoming command", "error", err)
			}
			return
		}
		if args, ok := call.Command.(*raft.AppendEntriesRequest); ok {
			t.noteCommit(args) // before calls are merged
		}
		var answered chan struct{}
		if call.Reader != nil || dec.NumBytesRead()-paused >= messageBytes {
			answered, paused = make(chan struct{}), dec.NumBytesRead()
		}
		call.answered = answered
		select {
		case calls <- call:
		case <-ended:
			return
		}
		if answered != nil {
			select {
			case <-answered:
			case <-ended:
				return
			}
		}
	}
}

func readCall(r *bufio.Reader, dec *codec.Decoder) (*inbound, error) {
	began := time.Now()
	kind, err := r.ReadByte()
	if err != nil {
		return nil, err
	}
	began = observe("getRPCType", "", began)
	call := new(inbound)
	switch kind {
	case 0:
		call.kind, call.Command = "AppendEntries", new(raft.AppendEntriesRequest)
	case 1:
		call.kind, call.Command = "RequestVote", new(raft.RequestVoteRequest)
	case 2:
		call.kind, call.Command = "InstallSnapshot", new(raft.InstallSnapshotRequest)
	case 3:
		call.kind, call.Command = "TimeoutNow", new(raft.TimeoutNowRequest)
	case 4:
		call.kind, call.Command = "RequestPreVote", new(raft.RequestPreVoteRequest)
	default:
		return nil, fmt.Errorf("unknown rpc type %d", kind)
	}
	if err := dec.Decode(call.Command); err != nil {
		return nil, err
	}
	switch args := call.Command.(type) {
	case *raft.InstallSnapshotRequest:
		call.Reader = io.LimitReader(r, args.Size)
	case *raft.AppendEntriesRequest:
		if isHeartbeat(args) {
			call.kind = "Heartbeat"
		}
	}
	observe("rpcDecode", call.kind, began)
	return call, nil
}

// mergeWaiting merges the waiting calls that continue a call into it. It returns the number of merged calls, and the first waiting call
// that could not be merged, or nil.
func mergeWaiting(call *inbound, waiting <-chan *inbound) (count int, next *inbound) {
	for count = 1; len(waiting) > 0; count++ {
		next = <-waiting
		if call.kind != "AppendEntries" || next.kind != call.kind {
			return count, next
		}
		a, b := call.Command.(*raft.AppendEntriesRequest), next.Command.(*raft.AppendEntriesRequest)
		if !continues(a, b) {
			return count, next
		}
		a.Entries, a.LeaderCommitIndex = append(a.Entries, b.Entries...), max(a.LeaderCommitIndex, b.LeaderCommitIndex)
		call.answered = next.answered
	}
	return count, nil
}

// continues returns true if message b has the term of a, and begins where a ends. A message that only has a commit index takes no
// entries: raft would write them before it applies the committed ones.
func continues(a, b *raft.AppendEntriesRequest) bool {
	if len(a.Entries) == 0 && len(b.Entries) > 0 {
		return false
	}
	end := position{a.PrevLogEntry, a.PrevLogTerm}
	if n := len(a.Entries); n > 0 {
		end = position{a.Entries[n-1].Index, a.Entries[n-1].Term}
	}
	return a.Term == b.Term && end == position{b.PrevLogEntry, b.PrevLogTerm}
}

// dispatch returns the answer to a call, and false if the transport is closed first.
func (t *Transport) dispatch(call *inbound) (answer raft.RPCResponse, ok bool) {
	answers, began := make(chan raft.RPCResponse, 1), time.Now()
	call.RespChan = answers
	if t.IsShutdown() {
		return answer, false
	} else if call.kind == "Heartbeat" {
		t.heartbeat(call.RPC)
	} else {
		select {
		case t.incoming <- call.RPC:
		case <-t.closed:
		}
	}
	began = observe("rpcEnqueue", call.kind, began)
	select {
	case answer = <-answers:
		observe("rpcRespond", call.kind, began)
		return answer, true
	case <-t.closed:
		return answer, false
	}
}

func writeAnswers(enc *codec.Encoder, answer raft.RPCResponse, count int) error {
	text := ""
	if answer.Error != nil {
		text = answer.Error.Error()
	}
	for range count {
		if err := errors.Join(enc.Encode(text), enc.Encode(answer.Response)); err != nil {
			return err
		}
	}
	return nil
}

// observe records a step of a call in the timers of raft's own transport, and returns the time.
func observe(step, kind string, began time.Time) time.Time {
	var labels []metrics.Label
	if kind != "" {
		labels = []metrics.Label{{Name: "rpcType", Value: kind}}
	}
	metrics.MeasureSinceWithLabels([]string{"raft", "net", step}, began, labels)
	return time.Now()
}

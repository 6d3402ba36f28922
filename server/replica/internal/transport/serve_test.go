package transport

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/tests/bubble"
)

// pipeStream connects a transport to itself.
type pipeStream chan net.Conn

func (s pipeStream) Addr() net.Addr { return new(net.TCPAddr) }
func (s pipeStream) Close() error   { close(s); return nil }

func (s pipeStream) Accept() (net.Conn, error) {
	if conn := <-s; conn != nil {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (s pipeStream) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	here, there := net.Pipe()
	s <- there
	return here, nil
}

// TestMessagesAreMerged sends messages through raft's own pipeline during a write. Only consecutive ones are merged, up to messageBytes,
// and none is answered before its entries are written (promise 4).
func TestMessagesAreMerged(t *testing.T) {
	message := func(term, prev, prevTerm uint64, size int) *raft.AppendEntriesRequest {
		entry := &raft.Log{Index: prev + 1, Term: term, Data: make([]byte, size)}
		return &raft.AppendEntriesRequest{Term: term, PrevLogEntry: prev, PrevLogTerm: prevTerm, Entries: []*raft.Log{entry}, LeaderCommitIndex: prev}
	}
	writes := [][]*raft.AppendEntriesRequest{
		{message(1, 1, 1, 0)},
		{message(1, 2, 1, 0), message(1, 3, 1, 0), message(1, 4, 1, 0)},
		{message(1, 6, 1, 0)}, // after a gap
		{message(2, 7, 1, 0)}, // of a newer term
		{message(2, 8, 1, 0), message(2, 9, 2, messageBytes)}, // after another entry 8
		{message(2, 10, 2, 0)},
	}
	bubble.Test(t, func(t *testing.T) {
		trans := New(Config{Stream: make(pipeStream), Logger: hclog.NewNullLogger(), EntriesInFlight: 64})
		p, err := trans.NetworkTransport.AppendEntriesPipeline("n2", "n2")
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _, _ = p.Close(), trans.Close() }()
		go func() {
			for _, messages := range writes {
				for _, m := range messages {
					_, _ = p.AppendEntries(m, new(raft.AppendEntriesResponse))
					time.Sleep(time.Millisecond)
				}
			}
		}()
		time.Sleep(time.Second)
		for i, messages := range writes {
			rpc, last := <-trans.incoming, messages[len(messages)-1]
			got := rpc.Command.(*raft.AppendEntriesRequest)
			if len(got.Entries) != len(messages) || lastOf(got) != lastOf(last) || got.LeaderCommitIndex != last.LeaderCommitIndex {
				t.Fatalf("write %d has %d entries up to %d, and commits %d", i, len(got.Entries), lastOf(got), got.LeaderCommitIndex)
			}
			synctest.Wait()
			if len(p.Consumer()) > 0 {
				t.Fatalf("a message was answered before write %d", i)
			}
			rpc.Respond(&raft.AppendEntriesResponse{Success: i%2 == 0}, nil)
			for _, m := range messages {
				if f := <-p.Consumer(); f.Error() != nil || f.Request() != m || f.Response().Success != (i%2 == 0) {
					t.Errorf("write %d: the answer is %+v, %v", i, f.Response(), f.Error())
				}
			}
		}
		time.Sleep(time.Second)
	})
}

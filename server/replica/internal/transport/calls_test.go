package transport

import (
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/server/replica/internal/consensus"
	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/server/replica/internal/readindex"
	"github.com/redfence/redfence/tests/bubble"
)

// longLog is the raft of a node in term 1 with 100 entries. A failed call doesn't wait for the member.
type longLog struct{ Raft }

func (longLog) LastIndex() uint64      { return 100 }
func (longLog) Term() uint64           { return 1 }
func (longLog) CommitIndex() uint64    { return 0 }
func (longLog) IsLeader() bool         { return true }
func (longLog) IsLeaderIn(uint64) bool { return false }

// peer is a stream layer that leads to raft's own transport.
type peer struct {
	pipeStream
	remote pipeStream
	conns  chan net.Conn
	calls  chan any
}

func (p *peer) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	conn, err := p.remote.Dial(addr, timeout)
	p.conns <- conn
	return conn, err
}

// restart breaks all connections.
func (p *peer) restart() {
	for len(p.conns) > 0 {
		(<-p.conns).Close()
	}
}

// connectPeer returns a transport and its peer, which answers a call after a millisecond.
func connectPeer(t *testing.T, log raft.LogStore) (*Transport, *peer) {
	p := &peer{make(pipeStream), make(pipeStream), make(chan net.Conn, 100), make(chan any, 100)}
	remote := raft.NewNetworkTransportWithLogger(p.remote, 0, rpcTimeout, hclog.NewNullLogger())
	trans := New(Config{
		Stream: p, Raft: longLog{}, Log: log, Logger: hclog.NewNullLogger(), Progress: NewProgress(),
		Reads: readindex.New(nil, 0), OnPipelineEnd: func() {},
	})
	t.Cleanup(func() { _, _ = trans.Close(), remote.Close(); p.restart() })
	go func() {
		for {
			select {
			case rpc := <-remote.Consumer():
				p.calls <- rpc.Command
				time.AfterFunc(time.Millisecond, func() { rpc.Respond(struct{}{}, nil) })
			case <-t.Context().Done():
				return
			}
		}
	}()
	return trans, p
}

// send sends a message without a pipeline.
func send(trans *Transport, args *raft.AppendEntriesRequest) error {
	return trans.AppendEntries("n2", "n2", args, new(raft.AppendEntriesResponse))
}

// TestCallAfterARestart checks that each kind of call succeeds although all idle connections are broken.
func TestCallAfterARestart(t *testing.T) {
	for name, call := range map[string]func(*Transport) error{
		"heartbeat": func(trans *Transport) error { return send(trans, &raft.AppendEntriesRequest{Term: 1}) },
		"entries": func(trans *Transport) error {
			return send(trans, &raft.AppendEntriesRequest{Term: 1, Entries: []*raft.Log{{Index: 1}}})
		},
		"vote": func(trans *Transport) error {
			return trans.RequestVote("n2", "n2", new(raft.RequestVoteRequest), new(raft.RequestVoteResponse))
		},
		"pre-vote": func(trans *Transport) error {
			return trans.RequestPreVote("n2", "n2", new(raft.RequestPreVoteRequest), new(raft.RequestPreVoteResponse))
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				trans, p := connectPeer(t, nil)
				var calls sync.WaitGroup
				for range idleConnections {
					calls.Go(func() {
						if err := call(trans); err != nil {
							t.Errorf("before the restart: %v", err)
						}
					})
				}
				calls.Wait()
				if len(p.conns) != idleConnections {
					t.Fatalf("%d connections, want %d", len(p.conns), idleConnections)
				}
				p.restart()
				if err := call(trans); err != nil {
					t.Errorf("after the restart: %v", err)
				}
			})
		})
	}
}

// TestMessagesAreFilled checks that a member that is behind receives messageBytes of entries at once.
func TestMessagesAreFilled(t *testing.T) {
	var entries []*raft.Log
	log, data := raft.NewInmemStore(), make([]byte, messageBytes/64)
	for i := range (longLog{}).LastIndex() {
		entries = append(entries, &raft.Log{Index: i + 1, Data: data})
	}
	if err := log.StoreLogs(entries); err != nil {
		t.Fatal(err)
	}
	message := func() *raft.AppendEntriesRequest {
		return &raft.AppendEntriesRequest{Term: 1, Entries: entries[:consensus.EntriesPerMessage]}
	}
	bubble.Test(t, func(t *testing.T) {
		trans, p := connectPeer(t, log)
		check := func(way string, err error) {
			if err != nil {
				t.Fatalf("%s: %v", way, err)
			}
			if got := len((<-p.calls).(*raft.AppendEntriesRequest).Entries); got != 64 {
				t.Errorf("%s: the member received %d entries, want 64", way, got)
			}
		}
		check("single call", send(trans, message()))
		pipe, err := trans.AppendEntriesPipeline("n2", "n2")
		if err != nil {
			t.Fatal(err)
		}
		defer pipe.Close()
		_, err = pipe.AppendEntries(message(), new(raft.AppendEntriesResponse))
		check("pipeline", err)
	})
}

// TestHungLeaderSendsNothing checks that followers get no heartbeats from it, so that they elect another leader.
func TestHungLeaderSendsNothing(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		trans, p := connectPeer(t, nil)
		trans.Health = func() *health.State { return &health.State{Hung: true} }
		if err := send(trans, &raft.AppendEntriesRequest{Term: 1}); !errors.Is(err, errHung) || len(p.calls) > 0 {
			t.Errorf("sent %d heartbeats, with the error %v", len(p.calls), err)
		}
	})
}

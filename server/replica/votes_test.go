package replica

import (
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/storage"
)

// TestIncompleteVote checks that a node that ended after it wrote the term of its vote, and before it wrote the candidate,
// has not voted (promise 4). It must not vote for the candidate of its last vote either, which may lack entries.
//
// Library assumption (promise 4): hashicorp/raft writes the term of a vote before the candidate, and grants the vote after both. It
// grants the same vote again without comparing logs. See persistVote and requestVote (raft.go).
func TestIncompleteVote(t *testing.T) {
	dirs := map[string]string{}
	inBubble(t, 3, func(cfg *Config) {
		cfg.Held, cfg.Dir = nil, t.TempDir()
		dirs[cfg.NodeID] = cfg.Dir
	}, func(t *testing.T, nodes []*Node) {
		leader, _ := roles(t, nodes)
		do(t, leader, "set", "k", "v")
		term := leader.raft.Term()
		for _, n := range nodes {
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}
		}
		editStores(t, dirs["n1"], storage.WAL, func(s *storage.Stores) error {
			return errors.Join(
				s.Stable.SetUint64([]byte("LastVoteTerm"), term), s.Stable.Set([]byte("LastVoteCand"), []byte("n2")),
				s.Stable.SetUint64([]byte("CurrentTerm"), term+1), s.Stable.SetUint64([]byte("LastVoteTerm"), term+1),
			)
		})
		n1, err := Start(t.Context(), nodes[0].cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer n1.Close()
		eventually(t, 5e9, "raft runs", n1.port.IsReady)
		n2 := newFakeMember(t, nodes[1])
		defer n2.Close()
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte("n2")}
		var vote raft.RequestVoteResponse
		ask := &raft.RequestVoteRequest{RPCHeader: header, Term: term + 1, LastLogIndex: 1, LastLogTerm: 1}
		if err := n2.RequestVote("n1", "n1", ask, &vote); err != nil || vote.Granted {
			t.Errorf("a candidate that lacks acknowledged entries got %+v, %v", vote, err)
		}
	})
}

// TestVoteForANewVoter checks that a majority elects a leader, also if one of its members lacks the entry that gave the other
// one its vote.
func TestVoteForANewVoter(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		behind, fresh := others[0], others[1]
		if err := leader.raft.DemoteVoter(fresh.cfg.NodeID); err != nil {
			t.Fatal(err)
		}
		eventually(t, 5*time.Second, "the member has a vote again", func() bool {
			_, others := behind.raft.Voters()
			return len(others) == 2
		})
		do(t, leader, "incr", "c")
		eventually(t, 5*time.Second, "the member whose log stays whole has the entry", func() bool {
			return fresh.raft.LastIndex() >= leader.raft.LastIndex()
		})
		if err := errors.Join(leader.Close(), behind.Close()); err != nil {
			t.Fatal(err)
		}
		s, err := behind.cfg.Held.Open("", nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		last, err := s.Log.LastIndex()
		entry := raft.Log{Index: last + 1}
		for err == nil && entry.Type != raft.LogConfiguration {
			err = s.Log.GetLog(entry.Index-1, &entry)
		}
		if err := errors.Join(err, s.Log.DeleteRange(entry.Index, last)); err != nil {
			t.Fatal(err)
		}
		again, err := Start(t.Context(), behind.cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer again.Close()
		ready(t, again)
		wantReply(t, do(t, again, "incr", "c"), reply.Integer(2))
	})
}

// TestLateVote checks that a candidate that has received a heartbeat of a newer term does not win by a vote that was in
// flight: a term has one leader (promises 1 and 4).
func TestLateVote(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		for _, n := range nodes[1:] {
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}
		}
		n2, n3 := newFakeMember(t, nodes[1]), newFakeMember(t, nodes[2])
		defer n2.Close()
		defer n3.Close()
		late := make(chan raft.RPC, 1)
		go func() {
			for rpc := range n3.Consumer() {
				switch ask := rpc.Command.(type) {
				case *raft.RequestPreVoteRequest:
					rpc.Respond(&raft.RequestPreVoteResponse{Term: ask.Term, Granted: true}, nil)
				case *raft.RequestVoteRequest:
					late <- rpc
					return
				default:
					rpc.Respond(nil, io.ErrUnexpectedEOF)
				}
			}
		}()
		vote := <-late
		term := vote.Command.(*raft.RequestVoteRequest).Term

		var heard raft.AppendEntriesResponse
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte("n2")}
		if err := n2.AppendEntries("n1", "n1", &raft.AppendEntriesRequest{RPCHeader: header, Term: term + 1}, &heard); err != nil || !heard.Success {
			t.Fatalf("n1 doesn't follow the leader of term %d: %+v, %v", term+1, heard, err)
		}
		vote.Respond(&raft.RequestVoteResponse{Term: term, Granted: true}, nil)
		synctest.Wait()
		if r := nodes[0].raft; r.IsLeader() {
			t.Errorf("n1 leads term %d, as n2 does", r.Term())
		}
	})
}

// TestElectionDuringASnapshot checks that a majority elects a leader after the former one vanished while it sent a snapshot
// to one of them. The limit in the test is far above an election and far below the time after which TCP gives up a silent
// peer.
func TestElectionDuringASnapshot(t *testing.T) {
	for _, sends := range []bool{false, true} {
		name := "it sends nothing"
		if sends {
			name = "it sends a snapshot"
		}
		t.Run(name, func(t *testing.T) {
			inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
				if err := errors.Join(nodes[1].Close(), nodes[2].Close()); err != nil {
					t.Fatal(err)
				}
				n1, n2, n3 := nodes[0], newFakeMember(t, nodes[1]), newFakeMember(t, nodes[2])
				defer n2.Close()
				defer n3.Close()
				r := n1.raft
				former := newFakeLeader(t, n1, n2, "n2", r.Term()+1)
				back, over := make(chan struct{}), make(chan struct{})
				go func() {
					defer close(over)
					if sends {
						_, _ = former.sendSnapshot(r.LastIndex()+10, former.term, back) // the result does not matter
					}
				}()
				synctest.Wait()
				candidate := newFakeLeader(t, n1, n3, "n3", former.term+1)
				began := time.Now()
				var vote raft.RequestVoteResponse
				for !vote.Granted && time.Since(began) < time.Minute {
					ask := &raft.RequestVoteRequest{RPCHeader: candidate.header, Term: candidate.term, LastLogIndex: r.LastIndex() + 10, LastLogTerm: former.term}
					_ = n3.RequestVote("n1", "n1", ask, &vote) // a vote that isn't answered in a second isn't granted
					<-time.After(100 * time.Millisecond)
				}
				if took := time.Since(began); !vote.Granted || took > 15*time.Second {
					t.Errorf("granted %v after %v", vote.Granted, took)
				}
				close(back)
				<-over
			})
		})
	}
}

// TestVotesOnASlowDisk checks that a node answers no candidate before the term is on its disk (promise 4), and that
// term and vote take one write.
func TestVotesOnASlowDisk(t *testing.T) {
	const fsync = 100 * time.Millisecond
	var syncTime atomic.Int64
	slow := func(cfg *Config) { cfg.Held.Sync = func() { <-time.After(time.Duration(syncTime.Load())) } }
	inBubble(t, 3, slow, func(t *testing.T, nodes []*Node) {
		if err := errors.Join(nodes[1].Close(), nodes[2].Close()); err != nil {
			t.Fatal(err)
		}
		r, n2 := nodes[0].raft, newFakeMember(t, nodes[1])
		defer n2.Close()
		eventually(t, 5*time.Second, "n1 has no leader", func() bool { return r.Role() == RoleCandidate })
		syncTime.Store(int64(fsync))
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("n2"), Addr: []byte("n2")}
		for lastTerm, granted := range map[uint64]bool{1: false, r.Term() + 1: true} {
			began, vote := time.Now(), new(raft.RequestVoteResponse)
			err := n2.RequestVote("n1", "n1", &raft.RequestVoteRequest{RPCHeader: header, Term: r.Term() + 2, LastLogTerm: lastTerm}, vote)
			if took := time.Since(began); err != nil || vote.Granted != granted || took != 2*fsync {
				t.Errorf("granted %v after %v, error %v; want %v after two fsyncs", vote.Granted, took, err, granted)
			}
		}
		for _, granted := range []bool{false, true} { // a pre-vote for a term that has begun
			answer := new(raft.RequestPreVoteResponse)
			err := n2.RequestPreVote("n1", "n1", &raft.RequestPreVoteRequest{RPCHeader: header, Term: r.Term(), LastLogTerm: r.Term()}, answer)
			if err != nil || answer.Granted != granted {
				t.Errorf("pre-vote granted %v, error %v; want %v", answer.Granted, err, granted)
			}
		}
	})
}

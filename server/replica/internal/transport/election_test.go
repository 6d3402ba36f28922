package transport

import (
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/server/replica/internal/health"
)

// followerRaft is the raft of a follower whose log ends with entry 9.
type followerRaft struct {
	Raft
	term  uint64
	voter bool
}

func (r followerRaft) LastIndex() uint64        { return 9 }
func (r followerRaft) Leader() string           { return "n1" }
func (r followerRaft) IsLeader() bool           { return false }
func (r followerRaft) Term() uint64             { return r.term }
func (r followerRaft) Voters() (bool, []string) { return r.voter, nil }

// refusing is a network in which every port refuses connections.
type refusing struct{ stop <-chan struct{} }

func (refusing) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	return nil, syscall.ECONNREFUSED
}
func (r refusing) Accept() (net.Conn, error) { <-r.stop; return nil, net.ErrClosed }
func (refusing) Close() error                { return nil }
func (refusing) Addr() net.Addr              { return nil }

// followerTransport returns the transport of node n3. Its last entry is of term 4.
func followerTransport(t *testing.T, r followerRaft) *Transport {
	log, stop := raft.NewInmemStore(), make(chan struct{})
	if err := log.StoreLog(&raft.Log{Index: 9, Term: 4}); err != nil {
		t.Fatal(err)
	}
	trans := New(Config{Node: "n3", Stream: refusing{stop}, Raft: r, Log: log, Logger: hclog.NewNullLogger(), Stop: stop})
	t.Cleanup(func() { trans.Close(); close(stop) })
	return trans
}

// TestOpinionOnAPoll checks the answers to a poll about the leader of term 5, which is down.
func TestOpinionOnAPoll(t *testing.T) {
	for _, c := range []struct {
		name        string
		raft        followerRaft
		candidate   string
		index, term uint64 // of the candidate's last entry
		want        health.Opinion
	}{
		{"equal logs, higher id", followerRaft{term: 5, voter: true}, "n4", 9, 4, health.Agrees},
		{"equal logs, lower id", followerRaft{term: 5, voter: true}, "n2", 9, 4, health.Objects},
		{"longer log", followerRaft{term: 5, voter: true}, "n2", 10, 4, health.Agrees},
		{"shorter log", followerRaft{term: 5, voter: true}, "n4", 8, 4, health.Objects},
		{"shorter log of a newer term", followerRaft{term: 5, voter: true}, "n2", 8, 5, health.Agrees},
		{"longer log of an older term", followerRaft{term: 5, voter: true}, "n4", 10, 3, health.Objects},
		{"a newer term has begun", followerRaft{term: 6, voter: true}, "n4", 9, 4, health.Objects},
		{"this node missed the term", followerRaft{term: 4, voter: true}, "n2", 9, 4, health.Agrees},
		{"this node has no vote", followerRaft{term: 5}, "n2", 9, 4, health.Agrees},
		{"this node has no vote, and the longer log", followerRaft{term: 5}, "n2", 8, 4, health.Abstains},
	} {
		trans := followerTransport(t, c.raft)
		call := &raft.RequestPreVoteRequest{RPCHeader: raft.RPCHeader{Addr: []byte(c.candidate)}, LastLogIndex: c.index, LastLogTerm: c.term}
		if got := trans.opinionOn(health.Poll{Leadership: health.Leadership{Leader: "n1", Term: 5}}, call); got != c.want {
			t.Errorf("%s: opinion %d, want %d", c.name, got, c.want)
		}
	}
}

// TestCampaignAfterAVote checks that a won poll begins no election if raft has meanwhile voted in a newer term.
func TestCampaignAfterAVote(t *testing.T) {
	for term, want := range map[uint64]bool{5: true, 6: false} {
		trans := followerTransport(t, followerRaft{term: 5, voter: true}) // raft shows a term once it is on disk
		go func() {
			for {
				select {
				case rpc := <-trans.Consumer():
					rpc.Respond(&raft.AppendEntriesResponse{Term: term}, nil)
				case <-trans.Stop:
					return
				}
			}
		}()
		if got := trans.campaign(5); got != want {
			t.Errorf("raft is in term %d: an election began: %v", term, got)
		}
	}
}

// TestReplacedLeaderGetsNoPreVote checks that a voter keeps only the stalled leader from the election that replaces it.
func TestReplacedLeaderGetsNoPreVote(t *testing.T) {
	for _, c := range []struct {
		candidate string
		term      uint64
		refused   bool
	}{{"n1", 6, true}, {"n2", 6, false}, {"n1", 5, false}} {
		trans, l := followerTransport(t, followerRaft{term: c.term, voter: true}), health.Leadership{Leader: "n1", Term: 5}
		trans.detector.replaced = func(string) {}
		trans.detector.Heartbeat = time.Hour
		trans.detector.Step(health.View{Leadership: l, Now: time.Now()}, func(d *health.Detector) { d.Tried(health.Actions{Leadership: l}, true) })
		answer, refused := make(chan raft.RPCResponse, 1), false
		go trans.receive(raft.RPC{Command: &raft.RequestPreVoteRequest{RPCHeader: raft.RPCHeader{Addr: []byte(c.candidate)}}, RespChan: answer})
		select {
		case <-trans.Consumer():
		case r := <-answer:
			refused = !r.Response.(*raft.RequestPreVoteResponse).Granted
		}
		if refused != c.refused {
			t.Errorf("%s in term %d was refused: %v", c.candidate, c.term, refused)
		}
	}
}

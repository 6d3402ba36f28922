package transport

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/server/replica/internal/health"
	"github.com/redfence/redfence/tests/bubble"
)

// TestVoteWaitsForThePreviousCall checks that no term is batched while raft works on a leader's message, whose term must be on disk before
// its entries (promise 4).
func TestVoteWaitsForThePreviousCall(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		batched := make(chan bool, 1)
		trans := newTransport(Config{Raft: followerRaft{term: 5}, BatchVote: func(func()) error { batched <- true; return nil }})
		go trans.vote(new(raft.RequestVoteRequest))
		synctest.Wait()
		if len(batched) > 0 {
			t.Fatal("the batch began while raft was busy")
		}
		rpc := <-trans.Consumer()
		rpc.Respond(new(raft.AppendEntriesResponse), nil)
		<-batched
	})
}

func TestPipelineEndsForAMemberThatIsBehind(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p, _ := pipelineTo(&member{accepts: true})
		defer p.Close()
		for i, want := range []error{nil, errBehind} { // the log doesn't grow in between
			args := &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: uint64(i + 1), Entries: []*raft.Log{{Index: uint64(i + 2), Term: 1}}}
			if _, err := p.AppendEntries(args, new(raft.AppendEntriesResponse)); !errors.Is(err, want) {
				t.Errorf("message %d: %v, want %v", i+1, err, want)
			}
		}
	})
}

func TestSecondTransferNeedsAnEntry(t *testing.T) {
	p := NewProgress()
	p.Update("n2", 1, 9)
	p.AskedToLead("n2", 9)
	for i, want := range []string{"", "n2"} {
		p.Update("n2", 1, uint64(9+i))
		if got := p.Successor(1, []string{"n2"}, "", time.Minute); got != want {
			t.Errorf("after %d new entries the successor is %q, want %q", i, got, want)
		}
	}
}

func TestRoundTripToTheQuorum(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := NewProgress()
		for _, c := range []struct {
			pause      time.Duration
			member     string
			took, want time.Duration
		}{
			{0, "far", 30, 30}, {0, "near", 2, 2}, {0, "near", 9, 2},
			{health.SilenceMax, "far", 40, 30}, {roundTripKept, "far", 40, 40},
		} {
			time.Sleep(c.pause)
			p.Update(c.member, 1, 1)
			p.noteRoundTrip(c.member, c.took)
			if got := p.RoundTrip([]string{"near", "far"}); got != c.want {
				t.Errorf("%+v: got %v", c, got)
			}
		}
	})
}

package consensus

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/tests/bubble"
)

// voter abstains until it is set.
type voter struct{ atomic.Bool }

func (v *voter) Abstains() bool { return !v.Load() }

// TestAbstainingVoterBeginsNoElection checks the only voter of a log, from the start of raft on, and that it leads once it may.
func TestAbstainingVoterBeginsNoElection(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		const heartbeat = 300 * time.Millisecond
		votes := new(voter)
		r, store := New("n1", make(chan struct{})), raft.NewInmemStore()
		r.Voter = votes
		beginTerm := func() error { return store.SetUint64([]byte("CurrentTerm"), 1) }
		if err := Bootstrap(store, beginTerm, Voters(map[string]bool{"n1": true})); err != nil {
			t.Fatal(err)
		}
		_, trans := raft.NewInmemTransport("n1")
		if err := r.Start(heartbeat, hclog.NewNullLogger(), new(raft.MockFSM), store, store, raft.NewInmemSnapshotStore(), trans); err != nil {
			t.Fatal(err)
		}
		defer r.Shutdown()
		leading, cancel := r.Changes(func() {})
		defer cancel()
		select {
		case <-leading:
			t.Fatal("the node has elected itself")
		case <-time.After(time.Hour):
		}
		votes.Store(true)
		if err := r.SetTimeouts(heartbeat, heartbeat, 0); err != nil {
			t.Fatal(err)
		}
		select {
		case <-leading:
		case <-time.After(heartbeat):
			t.Error("the node begins no election")
		}
	})
}

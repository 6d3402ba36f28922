package consensus

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redfence/redfence/tests/bubble"
)

// stalledLog holds each append until resume is closed.
type stalledLog struct {
	raft.LogStore
	stalled, resume chan struct{}
}

func (l stalledLog) StoreLogs(logs []*raft.Log) error {
	close(l.stalled)
	<-l.resume
	return l.LogStore.StoreLogs(logs)
}

// TestStopEndsAQueuedTransfer stops a node whose raft has not yet taken a transfer from its queue, which a shutdown doesn't drain.
func TestStopEndsAQueuedTransfer(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		stop, store, votes := make(chan struct{}), raft.NewInmemStore(), new(voter)
		r, log := New("n1", stop), stalledLog{store, make(chan struct{}), make(chan struct{})}
		votes.Store(true)
		r.Voter = votes
		beginTerm := func() error { return store.SetUint64([]byte("CurrentTerm"), 1) }
		if err := Bootstrap(store, beginTerm, Voters(map[string]bool{"n1": true})); err != nil {
			t.Fatal(err)
		}
		_, trans := raft.NewInmemTransport("n1")
		if err := r.Start(time.Second, hclog.NewNullLogger(), new(raft.MockFSM), log, store, raft.NewInmemSnapshotStore(), trans); err != nil {
			t.Fatal(err)
		}
		defer r.Shutdown()
		defer close(log.resume)
		<-log.stalled // with the first entry of its term
		result := make(chan error, 1)
		go func() { result <- r.TransferLeadership("n2") }()
		synctest.Wait()
		close(stop)
		select {
		case err := <-result:
			if !errors.Is(err, raft.ErrRaftShutdown) {
				t.Errorf("the transfer returns %v", err)
			}
		case <-time.After(time.Minute):
			t.Error("the transfer still waits")
		}
	})
}

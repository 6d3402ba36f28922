package replica

import (
	"context"
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/fsm"
)

func TestErrClosed(t *testing.T) { inVirtualTime(t, testErrClosed) }

func testErrClosed(t *testing.T) {
	n := start(t, testConfig(t, "n1", t.TempDir()))
	ready(t, n)
	n.Close()
	for _, name := range []string{"get", "incr"} {
		if _, err := n.Do(context.Background(), fsm.Client{}, []fsm.Command{command(name, "k")}); err != ErrClosed {
			t.Fatalf("%s: got %v, want %v", name, err, ErrClosed)
		}
	}
}

// TestCloseDuringCommands checks that a node can close at any moment of a command, and leaves no goroutine behind.
func TestCloseDuringCommands(t *testing.T) {
	for yields := range 300 {
		inBubble(t, 1, nil, func(t *testing.T, nodes []*Node) {
			for range 3 {
				// Any outcome is allowed.
				go func() { _, _ = nodes[0].Do(t.Context(), client("x"), cmds("incr", "c")) }()
			}
			for range yields % 40 {
				runtime.Gosched()
			}
		})
	}
}

// TestCloseWaitsForControlRequests checks that no request of another node outlasts Close: it could write to the data directory,
// which the next node may have opened.
func TestCloseWaitsForControlRequests(t *testing.T) {
	inBubble(t, 3, nil, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		began := make(chan struct{})
		var finished atomic.Bool
		leader.members.Confirm = func(ctx context.Context) error {
			close(began)
			<-ctx.Done()
			<-time.After(time.Second)
			finished.Store(true)
			return ctx.Err()
		}
		ctx, cancel := context.WithCancel(t.Context())
		go func() { _, _ = others[0].members.Reached(ctx) }() // any outcome is allowed
		<-began
		cancel()
		if err := leader.Close(); err != nil {
			t.Error(err)
		}
		if !finished.Load() {
			t.Error("Close returned during a control request")
		}
		<-time.After(2 * time.Second)
	})
}

// TestNoGoroutineStartsAfterClose checks spawn for callers that Close doesn't wait for, such as raft's goroutines.
func TestNoGoroutineStartsAfterClose(t *testing.T) {
	inBubble(t, 1, nil, func(t *testing.T, nodes []*Node) {
		if err := nodes[0].Close(); err != nil {
			t.Error(err)
		}
		nodes[0].spawn(func() { t.Error("a goroutine started after Close") })
		synctest.Wait()
	})
}

// TestCloseDuringAMembershipChange checks that a node closes while a committed membership change waits for the state machine
// (hashicorp/raft#498).
//
// Library assumption (promise 8): hashicorp/raft leaves a future without a result if it shuts down between the commit and the state
// machine, in runFSM (fsm.go).
func TestCloseDuringAMembershipChange(t *testing.T) {
	t.Parallel()
	for _, promotes := range []bool{false, true} {
		t.Run(fmt.Sprintf("a member gets its vote: %v", promotes), func(t *testing.T) { closeWhileEntriesWait(t, promotes) })
	}
}

func closeWhileEntriesWait(t *testing.T, promotes bool) {
	t.Parallel()
	c := newCluster(t, 3, outlastStalls)
	l := c.leader()
	leader, learner := c.nodes[l], c.nodes[c.another(l)]
	term, r := leader.leader.Term(), leader.raft

	holding, release := context.WithCancel(t.Context())
	defer release()
	held := make(chan struct{})
	go leader.state.View(func(*fsm.State) { close(held); <-holding.Done() }) // as during a long command
	<-held
	before := r.LastIndex()
	leader.spawn(func() { _ = r.DemoteVoter(learner.cfg.NodeID) })
	allVote := func() bool { _, others := r.Voters(); return len(others) == 2 }
	// Reconcile may promote the member between two polls, with a second entry.
	eventually(t, 30*time.Second, "the member has lost its vote", func() bool { return !allVote() || r.LastIndex() >= before+2 })
	for range 10 { // more entries wait behind it
		r.Apply(fsm.AppendEntryAs(nil, leader.state.EntryVersion(), &fsm.Entry{Kind: fsm.Batches}))
		<-time.After(20 * time.Millisecond)
	}
	if promotes {
		leader.spawn(func() { // as Reconcile does: Promote skips a member that has not answered lately
			for holding.Err() == nil && leader.members.Promote(term) == nil {
				<-time.After(5 * time.Millisecond)
			}
		})
		eventually(t, 30*time.Second, "the vote is committed", func() bool { return allVote() && r.CommitIndex() == r.LastIndex() })
	}
	closed := make(chan error, 1)
	go func() { closed <- leader.Close() }()
	<-time.After(200 * time.Millisecond)
	release()
	select {
	case err := <-closed:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(15 * time.Second):
		t.Error("Close hangs")
	}
}

package producer

import (
	"context"
	"testing"

	"github.com/redfence/redfence/fsm"
)

// TestAbandonedWaitIsAcknowledged checks that the next batch acknowledges the request id of a command whose caller has given
// up, even if it has no commands. The command may begin to wait afterwards.
func TestAbandonedWaitIsAcknowledged(t *testing.T) {
	b := newTestProducer(t)
	w := b.openWait(func() {})
	p := newRequest(context.Background(), cmds("blpop", "l", "0"))
	p.Cmds[0].RequestID = w.requestID
	if err := b.submit(p); err != nil {
		t.Fatal(err)
	}
	b.wantBatch("1:l")
	b.closeWait(w, true)
	x := b.NextBatch(toLeader)
	if x == nil || x.Sequence != 2 || x.Cancel || len(x.AckedRequests) != 1 || x.AckedRequests[0] != w.requestID {
		t.Fatalf("the next batch is %+v", x)
	}
	b.wantBatch("")
	b.ClearRoute(toLeader)
	b.SetRoute(toLeader)
	b.wantBatch("1:l")
	if again := b.NextBatch(toLeader); len(again.AckedRequests) != 1 || again.Cancel {
		t.Fatalf("the retried batch is %+v", again)
	}
}

// TestWaitsOfAClosedProducer checks that the waits of a closed producer id end once, with an unknown outcome.
func TestWaitsOfAClosedProducer(t *testing.T) {
	b := newTestProducer(t)
	calls := 0
	w := b.openWait(func() { calls++ })
	p := newRequest(context.Background(), cmds("blpop", "l", "0"))
	p.Cmds[0].RequestID = w.requestID
	if err := b.submit(p); err != nil {
		t.Fatal(err)
	}
	b.wantBatch("1:l")
	b.Resolve(&fsm.BatchResult{Producer: 9, Sequence: 1, Answers: []fsm.Answer{{Value: fsm.Waits}}})
	b.submitKeys("a")
	b.wantBatch("2:a")
	b.result(2, fsm.Closed, 0)
	if a, ok := w.Answer(); !ok || a.Value.Str != fsm.ErrUnknownOutcome.Str || calls != 1 {
		t.Fatalf("got %+v %v, onAnswer was called %d times", a, ok, calls)
	}
	b.Woken(&fsm.Woken{Producer: 9, RequestID: w.requestID})
	if calls != 1 {
		t.Error("onAnswer was called twice")
	}
}

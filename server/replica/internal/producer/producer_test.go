package producer

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/counters"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica/internal/schedule"
	"github.com/redfence/redfence/tests/bubble"
)

// testProducer is a producer whose route is the test.
type testProducer struct {
	*Producer
	t      *testing.T
	closed error // the node's, for Config.Closed
	opens  int   // how often an id was requested
}

// testRoute is a route that needs no notification.
type testRoute string

func (testRoute) Notify() {}

const (
	toLeader  = testRoute("leader")
	toAnother = testRoute("another")
)

func newTestProducer(t *testing.T) *testProducer {
	b := &testProducer{t: t}
	b.Producer = New(Config{
		QueueBytes: 256 << 20, QueueCommands: 200_000, BatchesInFlight: 3, NoLeaderWait: 3 * time.Second, AnswerWait: 10 * time.Second,
		Stop: make(chan struct{}), Replies: memory.NewBudget(256 << 20), Counters: new(counters.Counters),
		Closed: func() error { return b.closed }, NeedID: func() { b.opens++ },
	})
	b.SetRoute(toLeader)
	b.SetID(9)
	return b
}

func cmds(args ...string) []fsm.Command { return []fsm.Command{{Args: args}} }

// submitKeys submits one request for each key.
func (b *testProducer) submitKeys(names ...string) []*request {
	b.t.Helper()
	var requests []*request
	for _, name := range names {
		p := newRequest(context.Background(), cmds("set", name, "v"))
		if err := b.submit(p); err != nil {
			b.t.Fatal(err)
		}
		requests = append(requests, p)
	}
	return requests
}

// wantBatch takes the next batch and compares it with "number:keys", with "!" for a cancellation, or with "" for no batch.
func (b *testProducer) wantBatch(want string) {
	b.t.Helper()
	got := ""
	if x := b.NextBatch(toLeader); x != nil {
		got = fmt.Sprint(x.Sequence, ":")
		if x.Cancel {
			got += "!"
		}
		for i := range x.Commands {
			got += x.Commands[i].Args[1]
		}
	}
	if got != want {
		b.t.Fatalf("the next batch is %q, want %q", got, want)
	}
}

func (b *testProducer) result(number uint64, status fsm.BatchStatus, answers int) {
	b.Resolve(&fsm.BatchResult{Producer: 9, Sequence: number, Status: status, Answers: slices.Repeat([]fsm.Answer{{Value: reply.OK}}, answers)})
}

// resultOf returns "ok" or the text of the error of a request, or "" while it waits.
func resultOf(p *request) string {
	select {
	case <-p.done:
		if p.err != nil {
			return p.err.Error()
		}
		return "ok"
	default:
		return ""
	}
}

func (b *testProducer) wantResult(p *request, want string) {
	b.t.Helper()
	if x := resultOf(p); x != want {
		b.t.Fatalf("the result of the request is %q, want %q", x, want)
	}
}

// TestBatchesInFlight checks that a batch has all queued requests, and that at most BatchesInFlight batches are in flight.
func TestBatchesInFlight(t *testing.T) {
	b := newTestProducer(t)
	b.submitKeys("a", "b")
	b.wantBatch("1:ab")
	b.submitKeys("c")
	b.wantBatch("2:c")
	b.submitKeys("d")
	b.wantBatch("3:d")
	late := b.submitKeys("e", "f")
	b.wantBatch("") // three are in flight
	b.result(2, fsm.Done, 1)
	b.wantBatch("4:ef")
	b.result(4, fsm.Done, 2)
	for _, p := range late {
		b.wantResult(p, "ok")
	}
}

// TestOverdueResultStopsBatches checks that a distant leader gets many batches, and a silent one no more.
func TestOverdueResultStopsBatches(t *testing.T) {
	b := newTestProducer(t)
	b.Overdue, b.lastResult = time.Hour, time.Minute
	for i := range 2 * b.BatchesInFlight {
		b.submitKeys("a")
		b.wantBatch(fmt.Sprint(i+1, ":a"))
	}
	b.inflight[0].Made = time.Now().Add(-schedule.OverdueFactor * b.lastResult)
	b.submitKeys("b")
	b.wantBatch("")
}

// TestBatchesWithLargeReplies checks that their limit counts batches once that are made together.
func TestBatchesWithLargeReplies(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		b := newTestProducer(t)
		b.Overdue, b.lastResult = time.Hour, time.Minute
		for _, want := range []string{"1:k", "2:k", "3:k", "4:k", "5:k", ""} {
			if err := b.submit(newRequest(t.Context(), cmds("getdel", "k"))); err != nil {
				t.Fatal(err)
			}
			b.wantBatch(want)
			time.Sleep(schedule.LargeTogether / 2)
		}
	})
}

// TestBatchesKeepTheirNumbers checks that batches without a result are sent again under the same numbers, after a change of
// the leader and after a refusal.
func TestBatchesKeepTheirNumbers(t *testing.T) {
	b := newTestProducer(t)
	first, second := b.submitKeys("a")[0], (*request)(nil)
	b.wantBatch("1:a")
	second = b.submitKeys("b")[0]
	b.wantBatch("2:b")
	b.SetRoute(toAnother) // the leader is gone
	b.wantBatch("")
	b.SetRoute(toLeader)
	b.submitKeys("c")
	b.wantBatch("1:a")
	b.wantBatch("2:b")
	b.wantBatch("3:c")
	b.result(1, fsm.Done, 1)
	b.result(1, fsm.Done, 1) // the old copy was applied, too
	b.wantResult(first, "ok")
	b.wantResult(second, "")
	b.result(2, fsm.Refused, 0) // it came before its predecessor
	b.wantBatch("2:b")
	b.result(2, fsm.Done, 1)
	b.wantResult(second, "ok")
}

// TestAbandonedBatchIsCancelled checks that a batch is sent again as a cancellation once all of its callers have given up.
func TestAbandonedBatchIsCancelled(t *testing.T) {
	b := newTestProducer(t)
	requests := b.submitKeys("a", "b")
	b.wantBatch("1:ab")
	if b.withdraw(requests[0], true) {
		t.Fatal("withdraw returned true for a request that was sent")
	}
	b.ClearRoute(toLeader)
	b.SetRoute(toLeader)
	b.wantBatch("1:ab") // a caller still waits: the same commands
	if b.withdraw(requests[1], true) {
		t.Fatal("withdraw returned true for a request that was sent")
	}
	b.ClearRoute(toLeader)
	b.SetRoute(toLeader)
	b.submitKeys("c")
	b.wantBatch("1:!")
	b.wantBatch("2:c") // the number is not skipped
	b.result(1, fsm.Cancelled, 0)
	b.result(2, fsm.Done, 1)
}

// TestWithdrawIsCertainOnlyIfNotProposed checks that withdraw returns true only if no copy of the request can be in the log.
func TestWithdrawIsCertainOnlyIfNotProposed(t *testing.T) {
	b := newTestProducer(t)
	never := b.submitKeys("a")[0]
	if !b.withdraw(never, false) {
		t.Fatal("withdraw returned false for a request that was never sent")
	}
	requests := b.submitKeys("b", "c")
	b.wantBatch("1:bc")
	b.Lost(toLeader, 9, 1, true) // the leader did not propose it
	if !b.withdraw(requests[0], false) {
		t.Fatal("withdraw returned false for a request that was not proposed")
	}
	b.wantBatch("1:c") // without the withdrawn request
	b.Lost(toLeader, 9, 1, false)
	if b.withdraw(requests[1], true) {
		t.Fatal("withdraw returned true for a request that may have been proposed")
	}
	b.wantBatch("1:!")
	b.Lost(toAnother, 9, 1, true) // ignored, since it is not the route
	b.wantBatch("")

	more := b.submitKeys("d")[0]
	b.wantBatch("2:d")
	b.Lost(toLeader, 9, 2, false)
	b.wantBatch("2:d")
	b.Lost(toLeader, 9, 2, true) // this copy was not proposed, the first one may be
	if b.withdraw(more, true) {
		t.Fatal("withdraw returned true though an earlier copy may be in the log")
	}
}

// TestClosedProducerIsReplaced checks that a producer gets another id if the state machine has closed its own. Requests that
// may be in the log have an unknown outcome; the others are sent under the new id.
func TestClosedProducerIsReplaced(t *testing.T) {
	b := newTestProducer(t)
	sent := b.submitKeys("a")[0]
	b.wantBatch("1:a")
	kept := b.submitKeys("b")[0]
	b.wantBatch("2:b")
	b.Lost(toLeader, 9, 2, true)
	waits := b.submitKeys("c")[0]
	b.result(1, fsm.Closed, 0)
	b.wantResult(sent, ErrUnknownOutcome.Error())
	b.wantResult(kept, "")
	b.wantResult(waits, "")
	b.wantBatch("") // no id
	b.SetID(12)
	b.wantBatch("1:bc")
	b.result(1, fsm.Done, 2) // of the old id
	b.wantResult(kept, "")
	b.Resolve(&fsm.BatchResult{Producer: 12, Sequence: 1, Answers: make([]fsm.Answer, 2)})
	b.wantResult(kept, "ok")
	b.wantResult(waits, "ok")
	if b.opens != 1 {
		t.Fatalf("an id was requested %d times", b.opens)
	}
}

// TestForgottenReplyIsUnknown checks that the outcome is unknown if the state machine no longer has the cached reply.
func TestForgottenReplyIsUnknown(t *testing.T) {
	b := newTestProducer(t)
	p := b.submitKeys("a")[0]
	b.wantBatch("1:a")
	b.result(1, fsm.Forgotten, 0)
	b.wantResult(p, ErrUnknownOutcome.Error())
}

// TestCloseEndsWaiting checks that Close notifies all waiting callers, and that no request can be submitted afterwards.
func TestCloseEndsWaiting(t *testing.T) {
	b := newTestProducer(t)
	waits := b.submitKeys("a", "b")
	b.wantBatch("1:ab")
	waits = append(waits, b.submitKeys("c")...)
	b.Close()
	for i, p := range waits {
		select {
		case ended := <-p.done:
			if ended {
				t.Errorf("request %d has the result %+v, %v", i, p.answers, p.err)
			}
		default:
			t.Errorf("the caller of request %d still waits", i)
		}
	}
	if err := b.submit(newRequest(context.Background(), cmds("get", "k"))); err != ErrClosed {
		t.Errorf("submit on a closed producer returned %v", err)
	}
}

// TestQueueIsBounded checks that submit returns ErrTooBusy above the limits of the queue, but not to a user with little in it.
func TestQueueIsBounded(t *testing.T) {
	for name, limit := range map[string]func(*Producer){
		"commands": func(p *Producer) { p.QueueCommands = 3 },
		"bytes":    func(p *Producer) { p.QueueBytes = schedule.LightMax },
	} {
		b := newTestProducer(t)
		limit(b.Producer)
		submit := func(user string, size int) error {
			r := newRequest(context.Background(), cmds("set", "k", string(make([]byte, size))))
			r.Client.User = user
			return b.submit(r)
		}
		for range 3 {
			if err := submit("busy", schedule.LightMax/3); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		if busy, large, small := submit("busy", 1), submit("other", schedule.LightMax), submit("other", 1); busy != ErrTooBusy || large != ErrTooBusy || small != nil {
			t.Errorf("%s: the busy user got %v, another one %v for a heavy request and %v for a light one", name, busy, large, small)
		}
		b.wantBatch("1:kkkk")
		if err := submit("busy", 1); err != nil {
			t.Errorf("%s: with an empty queue: %v", name, err)
		}
	}
}

package producer

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/wake"
	"github.com/redfence/redfence/tests/bubble"
)

// TestWaitForAnsweredCallers checks that the next batch waits for the callers that were answered together, and that the route
// is notified once, when all of them are back.
func TestWaitForAnsweredCallers(t *testing.T) {
	p := newTestProducer(t)
	notified := 0
	route := countingRoute{&notified}
	p.SetRoute(route)
	submit := func(n int) {
		t.Helper()
		for i := range n {
			if err := p.submit(newRequest(context.Background(), cmds("set", fmt.Sprint("k", i), "v"))); err != nil {
				t.Fatal(err)
			}
		}
	}
	submit(8)
	batch := p.NextBatch(route)
	submit(5) // other callers, meanwhile
	answers := make([]fsm.Answer, 8)
	p.Resolve(&fsm.BatchResult{Producer: 9, Sequence: batch.Sequence, Status: fsm.Done, Answers: answers})
	submit(2) // two callers are back before the wait begins
	if missing, _ := p.beginWait(); missing != 6 {
		t.Fatalf("%d callers are missing, want the 6 that were answered and are not back", missing)
	}
	notified = 0
	submit(5)
	if notified != 0 || p.isComplete() {
		t.Errorf("notified %d times with one missing; complete: %v", notified, p.isComplete())
	}
	submit(1)
	if notified != 1 || !p.isComplete() {
		t.Errorf("notified %d times when all are back; complete: %v", notified, p.isComplete())
	}
	// The wait is over: each caller notifies the route, and the next batch has all commands.
	submit(1)
	if notified != 2 {
		t.Errorf("notified %d times by one more", notified)
	}
	if batch = p.NextBatch(route); len(batch.Commands) != 14 {
		t.Errorf("%d commands are sent together, want all 14", len(batch.Commands))
	}
	// The wait ends also if callers don't come back.
	p.Resolve(&fsm.BatchResult{Producer: 9, Sequence: batch.Sequence, Status: fsm.Done, Answers: make([]fsm.Answer, 14)})
	submit(3)
	if missing, _ := p.beginWait(); missing != 11 {
		t.Errorf("%d callers are missing, want 11", missing)
	}
	if missing := p.endWait(); missing != 11 || !p.isComplete() {
		t.Errorf("%d callers are missing after the wait, complete: %v", missing, p.isComplete())
	}
	notified = 0
	submit(1)
	if notified != 1 {
		t.Errorf("notified %d times after the wait", notified)
	}
	if missing, _ := p.beginWait(); missing > 0 {
		t.Errorf("%d callers are missing, though none was answered", missing)
	}
}

// TestWaitBeginsAfterTheLastAnswerIsRead checks that the time to come back begins when all callers have taken their answers.
func TestWaitBeginsAfterTheLastAnswerIsRead(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		p := newTestProducer(t)
		signal := wake.New()
		p.SetRoute(signal)
		submit := func() {
			if err := p.submit(newRequest(context.Background(), cmds("set", "k", "v"))); err != nil {
				t.Error(err)
			}
		}
		for range 8 {
			submit()
		}
		batch := p.NextBatch(signal)
		p.Resolve(&fsm.BatchResult{Producer: 9, Sequence: batch.Sequence, Status: fsm.Done, Answers: make([]fsm.Answer, 8)})
		go func() {
			for range 8 {
				time.Sleep(400 * time.Microsecond)
				p.received()
			}
			time.Sleep(2 * time.Millisecond)
			for range 8 {
				submit()
			}
		}()
		began := time.Now()
		p.DelayBatch(signal, nil, time.Millisecond, new(Delay))
		if took := time.Since(began); took != 5200*time.Microsecond || p.callers() != 8 {
			t.Errorf("after %v %d callers wait, want 8 after 5.2ms", took, p.callers())
		}
	})
}

// TestDelayIsSkipped checks that batches skip the wait after one for which the callers did not come. Callers that came only a
// little late get one more chance.
func TestDelayIsSkipped(t *testing.T) {
	var d Delay
	wantSkipped := func(want int) {
		t.Helper()
		n := 0
		for d.isSkipped() {
			n++
		}
		if n != want {
			t.Errorf("%d batches skip the wait, want %d", n, want)
		}
	}
	wantSkipped(0)
	d.ended(100, 50)
	wantSkipped(0) // half of the callers came
	d.ended(100, 51)
	d.began(10)
	wantSkipped(skippedBatches) // and none came later
	d.ended(100, 99)
	d.began(99)
	wantSkipped(0) // the callers came during the next entry
	d.ended(100, 99)
	d.began(99)
	wantSkipped(skippedBatches) // late again
	d.ended(100, 99)
	d.began(99)
	wantSkipped(0) // one more chance
}

// countingRoute counts its notifications.
type countingRoute struct{ n *int }

func (r countingRoute) Notify() { *r.n++ }

// TestSingleCallerIsNotAwaited checks that SkipSingleCaller drops the wait for one caller, and keeps the wait for two.
func TestSingleCallerIsNotAwaited(t *testing.T) {
	for want, keys := range map[int][]string{0: {"a"}, 2: {"a", "b"}} {
		p := newTestProducer(t)
		p.submitKeys(keys...)
		batch := p.NextBatch(toLeader)
		p.Resolve(&fsm.BatchResult{Producer: 9, Sequence: batch.Sequence, Status: fsm.Done, Answers: make([]fsm.Answer, len(keys))})
		p.SkipSingleCaller()
		if missing, _ := p.beginWait(); missing != want {
			t.Errorf("after %d callers the next batch waits for %d, want %d", len(keys), missing, want)
		}
	}
}

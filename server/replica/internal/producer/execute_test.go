package producer

import (
	"context"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
)

// TestUnknownOutcomeIsAnAnswer checks that Execute returns an answer for a command with an unknown outcome, behind those of a
// batch before it (promise 6). A caller that gets fewer answers than commands sends the rest again.
func TestUnknownOutcomeIsAnAnswer(t *testing.T) {
	b := newTestProducer(t)
	large := string(make([]byte, fsm.BatchBytes*2/3))
	var answers []fsm.Answer
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		answers, err = b.Execute(t.Context(), fsm.Client{}, append(cmds("set", "a", large), cmds("set", "b", large)...), b.Replies.Share())
	}()
	next := func(number uint64, status fsm.BatchStatus, count int) {
		var x *fsm.Batch
		eventually(t, 5*time.Second, "a batch", func() bool { x = b.NextBatch(toLeader); return x != nil })
		if x.Sequence != number {
			t.Fatalf("batch %d, want %d", x.Sequence, number)
		}
		b.result(number, status, count)
	}
	next(1, fsm.Done, 1)
	next(2, fsm.Forgotten, 0)
	<-done
	if err != nil || len(answers) != 2 || answers[0].Value.IsError() || answers[1].Value.Str != fsm.ErrUnknownOutcome.Str {
		t.Fatalf("got %+v, %v", answers, err)
	}
}

// TestRetriedBatchIsUnchanged checks that a batch is sent again unchanged, also if one of its callers has given up and reuses
// its commands (promise 6).
func TestRetriedBatchIsUnchanged(t *testing.T) {
	b := newTestProducer(t)
	large := string(make([]byte, fsm.BatchBytes*2/3))
	commands := append(cmds("set", "a", large), cmds("set", "b", large)...)
	ctx, giveUp := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if _, err := b.Execute(ctx, fsm.Client{}, commands, b.Replies.Share()); err != nil {
			t.Error(err)
		}
	}()
	eventually(t, 5*time.Second, "a batch", func() bool { return b.NextBatch(toLeader) != nil })
	b.result(1, fsm.Done, 1)
	eventually(t, 5*time.Second, "the rest", func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return b.queue.Requests == 1
	})
	b.submitKeys("c")
	b.wantBatch("2:bc")
	giveUp()
	b.Check()
	<-done
	clear(commands)
	b.SetRoute(toAnother)
	b.SetRoute(toLeader)
	b.wantBatch("2:bc")
}

func eventually(t *testing.T, within time.Duration, condition string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(within); !ok(); {
		if time.Now().After(end) {
			t.Fatalf("not within %v: %s", within, condition)
		}
		<-time.After(time.Millisecond)
	}
}

package producer

import (
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
)

// TestForeignResults checks which results make a producer drop its id, for the first copy of a batch and for a retry.
func TestForeignResults(t *testing.T) {
	unknown := ErrUnknownOutcome.Error()
	for _, c := range []struct {
		name    string
		retried bool
		change  func(*fsm.BatchResult)
		want    string
		opens   int
	}{
		{"own", false, func(*fsm.BatchResult) {}, "ok", 0},
		{"own, of the first copy", true, func(*fsm.BatchResult) {}, "ok", 0},
		{"without a nonce", true, func(r *fsm.BatchResult) { r.Nonce = 0 }, "ok", 0},
		{"another nonce", false, func(r *fsm.BatchResult) { r.Nonce++ }, unknown, 1},
		{"another nonce after a retry", true, func(r *fsm.BatchResult) { r.Nonce++ }, unknown, 1},
		{"never sent", false, func(r *fsm.BatchResult) { r.Sequence++ }, unknown, 1},
		{"forgotten at once", false, func(r *fsm.BatchResult) { r.Status, r.Nonce = fsm.Forgotten, 0 }, unknown, 1},
		{"forgotten after a retry", true, func(r *fsm.BatchResult) { r.Status, r.Nonce = fsm.Forgotten, 0 }, unknown, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newTestProducer(t)
			r := b.submitKeys("a")[0]
			res := &fsm.BatchResult{Producer: 9, Sequence: 1, Nonce: b.NextBatch(toLeader).Nonce, Answers: []fsm.Answer{{Value: reply.OK}}}
			if c.retried {
				b.Lost(toLeader, 9, 1, false)
				b.wantBatch("1:a")
			}
			c.change(res)
			b.Resolve(res)
			b.wantResult(r, c.want)
			if b.opens != c.opens {
				t.Errorf("it asked for %d new ids, want %d", b.opens, c.opens)
			}
		})
	}
}

// TestForeignWakeUp checks that a queued command doesn't get the answer of a forgotten one with its request id.
func TestForeignWakeUp(t *testing.T) {
	b := newTestProducer(t)
	w := b.openWait(func() {})
	b.submitKeys("a")[0].Cmds[0].RequestID = w.requestID
	for _, sent := range []bool{false, true} {
		b.Woken(&fsm.Woken{Producer: 9, RequestID: w.requestID, Answer: fsm.Answer{Value: reply.OK}})
		if _, answered := w.Answer(); answered != sent {
			t.Fatalf("sent: %v, answered: %v", sent, answered)
		}
		b.NextBatch(toLeader)
	}
}

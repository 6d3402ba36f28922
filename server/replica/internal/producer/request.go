package producer

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/schedule/queue"
)

// request is one call of Execute.
type request struct {
	queue.Request
	ctx       context.Context
	began     time.Time
	batch     *batch // nil while it is queued
	repeated  bool   // it was submitted more than once
	abandoned bool   // its caller has returned ErrUnknownOutcome

	done  chan bool   // of capacity 2: true with the result, false to make the caller check whether to go on waiting
	woken atomic.Bool // a false is in done

	// The result, once done has received true.
	answers []fsm.Answer
	err     error
}

func newRequest(ctx context.Context, cmds []fsm.Command) *request {
	r := &request{ctx: ctx, began: time.Now(), done: make(chan bool, 2)}
	r.Cmds, r.Rest, r.Caller = cmds, cmds, r
	return r
}

func callerOf(r *queue.Request) *request { return r.Caller.(*request) }

// answersIn returns the answers of the request, which are the first of all, and those behind them. Both are nil if all has too few:
// no later request may get answers of this one.
func (r *request) answersIn(all []fsm.Answer) (own, others []fsm.Answer) {
	n := len(r.Cmds)
	if len(all) < n {
		return nil, nil
	}
	return all[:n:n], all[n:]
}

// finish passes the result to the caller.
func (r *request) finish(answers []fsm.Answer, err error) {
	r.answers, r.err = answers, err
	r.done <- true
}

// wake makes the caller check whether to go on waiting.
func (r *request) wake() {
	if r.woken.CompareAndSwap(false, true) {
		r.done <- false // there is room for one beside the result
	}
}

// batch is a numbered batch without a result.
type batch struct {
	queue.Load
	number   uint64
	nonce    uint64 // see rollback.go
	known    uint64 // up to which number there were results when it was made
	requests []*queue.Request
	sent     bool     // to the present route, which owes the result
	exposed  bool     // a copy may be in a log or with a leader: the commands may run
	retried  bool     // it was exposed before it was sent the last time: an earlier copy may be in the log
	acked    []uint64 // request ids of waits that are over
}

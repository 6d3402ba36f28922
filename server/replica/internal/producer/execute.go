package producer

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/internal/queued"
	"github.com/redfence/redfence/server/replica/internal/schedule/queue"
)

// CommandMax is the largest command. The log can store entries of 64 MiB.
const CommandMax = 40 << 20

// Execute executes commands of one client in their order. It returns the answers of the first of them, at least one: as many
// as the budget of replies has room for. The others were not executed; the caller sends them again once it has written the
// answers. The answers are charged to share.
//
// Commands of other clients don't run between those of one call, unless their size and the expected cost of their scripts are
// more than a batch carries, or the leader gives another client's vote on a seat precedence. Calls that name the same key run in
// their order: see package schedule.
//
// The texts of cmds must not change any more, even after Execute has returned. The error is one
// of this package's, or that of ctx if nothing was executed.
func (p *Producer) Execute(ctx context.Context, client fsm.Client, cmds []fsm.Command, share *memory.Share) ([]fsm.Answer, error) {
	if slices.ContainsFunc(cmds, func(c fsm.Command) bool { return c.Size() > CommandMax }) {
		return nil, ErrTooLarge
	}
	r := newRequest(ctx, cmds)
	r.Client = client
	answers, err := p.executeParts(r, share)
	if err != nil || len(answers) < len(cmds) || r.repeated { // else its result has ended its claims
		p.leave(r)
	}
	return answers, err
}

// executeParts submits a request again and again, until its commands are executed or Execute has to return.
func (p *Producer) executeParts(r *request, share *memory.Share) ([]fsm.Answer, error) {
	cmds := r.Rest
	var all []fsm.Answer
	var since time.Time // since when every answer was "deferred"
	for {
		r.Rest = cmds[len(all):]
		r.Cmds = r.Rest[:p.queue.Costs.Together(r.Client.User, r.Rest)]
		if len(all) > 0 {
			// If their result stays unknown, they may be sent again after Execute has returned without an error, and the caller
			// uses its slice for other commands.
			r.Cmds = slices.Clone(r.Cmds)
		}
		answers, err := p.executeBatch(r)
		if err != nil {
			if len(all) == 0 {
				return nil, err
			}
			if errors.Is(err, ErrUnknownOutcome) {
				// They may have been executed: sent again, they would run twice.
				return Fill(all, len(cmds), fsm.ErrUnknownOutcome), nil
			}
			return all, nil // the caller sends the rest again, and gets the error for it
		}
		done := queue.Executed(answers)
		switch {
		case done == len(answers):
			since = time.Time{}
		case done > 0 || since.IsZero():
			since = time.Now()
		case time.Since(since) > p.AnswerWait:
			return Fill(all, len(cmds), fsm.ErrDeferred), nil
		}
		share.Charge(memory.OfAnswers(answers[:done]))
		if done == len(cmds) {
			return answers, nil
		}
		all = append(all, answers[:done]...)
		if len(all) == len(cmds) || len(all) > 0 && (share.Full() || p.Replies.Exhausted()) {
			return all, nil
		}
		r.began, r.repeated = time.Now(), true
	}
}

// Fill returns n answers: those given, and v for the rest.
func Fill(answers []fsm.Answer, n int, v reply.Value) []fsm.Answer {
	for len(answers) < n {
		answers = append(answers, fsm.Answer{Value: v})
	}
	return answers
}

// executeBatch executes the commands of a request that travel together.
func (p *Producer) executeBatch(r *request) ([]fsm.Answer, error) {
	if err := p.Closed(); err != nil {
		return nil, err
	}
	if err := p.submit(r); err != nil {
		return nil, p.count(err, r)
	}
	queued.Report(r.ctx)
	for {
		if done := <-r.done; done {
			return r.answers, p.count(r.err, r)
		}
		if answers, err, over := p.checkWait(r); over {
			return answers, err
		}
	}
}

// checkWait decides whether a caller goes on waiting for its request. Check wakes the caller for that.
func (p *Producer) checkWait(r *request) (answers []fsm.Answer, err error, over bool) {
	r.woken.Store(false)
	reason := ErrTooBusy // if the request is not executed
	switch waited := time.Since(r.began); {
	case r.ctx.Err() != nil:
		reason = r.ctx.Err()
	case p.Closed() != nil:
		reason = p.Closed()
	case waited < p.NoLeaderWait:
		return nil, nil, false
	case !p.HasRoute() && p.withdraw(r, false):
		return nil, p.count(ErrNoLeader, r), true
	case waited < p.NoLeaderWait+p.AnswerWait && !p.hadNoRouteFor(p.NoLeaderWait):
		return nil, nil, false
	case !p.HasRoute():
		reason = ErrNoLeader
	}
	answers, err = p.abandon(r, reason)
	return answers, err, true
}

// abandon ends the wait for a request. It returns reason if the request was not executed and never will be.
func (p *Producer) abandon(r *request, reason error) ([]fsm.Answer, error) {
	if p.withdraw(r, true) {
		return nil, p.count(reason, r)
	}
	for {
		select {
		case done := <-r.done: // the result came in this instant
			if !done {
				r.woken.Store(false) // the request may be submitted again
				continue
			}
			return r.answers, p.count(r.err, r)
		default:
			return nil, p.count(ErrUnknownOutcome, r)
		}
	}
}

// count counts the commands of clients that end with an error, and returns it.
func (p *Producer) count(err error, r *request) error {
	switch cmds := len(r.Cmds); {
	case r.Client.User == fsm.System:
	case errors.Is(err, ErrNoLeader):
		p.Counters.NoLeader.Add(uint64(cmds))
	case errors.Is(err, ErrUnknownOutcome):
		p.Counters.UnknownOutcomes.Add(uint64(cmds))
	case errors.Is(err, ErrTooBusy):
		p.Counters.TooBusy.Add(uint64(cmds))
	}
	return err
}

// Check wakes the callers that have waited long, and those whose context has ended, to decide whether they go on waiting. It
// is to be called often. A timer and a select for each command would take 5 % of a busy leader's CPU time.
func (p *Producer) Check() {
	late := time.Now().Add(-p.NoLeaderWait)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wakeCallers(func(r *request) bool { return r.began.Before(late) || r.ctx.Err() != nil })
}

// Close refuses later requests and wakes all callers. Config.Closed must return an error by then.
func (p *Producer) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	p.wakeCallers(func(*request) bool { return true })
}

// wakeCallers wakes the callers of the open requests for which due returns true. The lock is held.
func (p *Producer) wakeCallers(due func(*request) bool) {
	wake := func(r *request) {
		if !r.abandoned && due(r) {
			r.wake()
		}
	}
	for r := range p.queue.All() {
		wake(callerOf(r))
	}
	for _, b := range p.inflight {
		for _, r := range b.requests {
			wake(callerOf(r))
		}
	}
}

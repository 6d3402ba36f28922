package queue

import (
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

// Request is commands of one client. Cmds travel in one batch as a whole. It is pushed again for those that had to stay behind or were
// deferred.
type Request struct {
	Client fsm.Client
	Cmds   []fsm.Command // those that travel now
	Rest   []fsm.Command // Cmds and those behind them; the caller's again once it has left
	Caller any           // the queue doesn't use it

	size      int
	cost      int64 // expected instructions of scripts
	weight    int   // size and cost together
	flow      *flow
	guessed   bool // it has a script that has not run yet
	tooCostly bool // it was deferred for its own cost, not behind another: it weighs as much as may be in flight
	large     bool // its replies may be large

	links
	arrival uint64   // its number in the queue
	claims  []*claim // in the order of claim.left
	behind  int      // number of its keys that an older request claims
}

// flowKey returns the key of the flow that the request belongs to.
func (r *Request) flowKey() flowKey {
	k := flowKey{user: r.Client.User, large: r.large}
	if r.weight > schedule.LightMax && !r.isPooled() {
		k.class = heavy
	}
	return k
}

// isPooled returns true if the request has the light commands of many clients. None of them is deferred: see fsm/pooled.go.
func (r *Request) isPooled() bool { return len(r.Cmds) > 0 && r.Cmds[0].Senders != nil }

// mayReturn returns true if the request is likely to be pushed again after its result.
func (r *Request) mayReturn() bool {
	return r.tooCostly || r.cost >= schedule.ExpensiveScript && !r.isPooled() || len(r.Rest) > len(r.Cmds)
}

// Executed returns the number of answers before the first deferred one.
func Executed(answers []fsm.Answer) int {
	for i := range answers {
		if fsm.Deferred(&answers[i]) {
			return i
		}
	}
	return len(answers)
}

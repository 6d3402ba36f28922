package batching

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

// throttleAfter makes the next entries defer expensive commands if an applied entry has stopped a script. A renewal at a follower waits
// for several entries, and clients that repeat an endless script would otherwise fill each of them. The pause is three times as long as
// the entry took, since the followers spend its first part applying that entry.
func (p *Planner) throttleAfter(f *Flight, now time.Time) {
	if f.StoppedScript {
		p.throttleEnd = now.Add(min(3*now.Sub(f.Committed), schedule.ThrottleMax))
	}
}

// chooseBudget gives one entry in flight a budget of its own, which the others share. Otherwise each entry of the window could run an
// endless script before the leader learns of the first.
func (p *Planner) chooseBudget(f *Flight) {
	f.Throttled = f.Began.Before(p.throttleEnd)
	f.SharesBudget, p.hasBudget = p.hasBudget, true
}

// IsExhausted returns true if an entry has stopped a script or deferred a command. The window is then 1 for a while, so that each node's
// deferred commands get their turn at a new budget, and a renewal waits for no more than one.
func IsExhausted(res *fsm.Result) bool {
	for i := range res.Batches {
		for j := range res.Batches[i].Answers {
			if fsm.Deferred(&res.Batches[i].Answers[j]) {
				return true
			}
		}
	}
	return len(res.StoppedScripts) > 0
}

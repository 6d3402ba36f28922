package leader

import (
	"time"

	"github.com/redfence/redfence/fsm"
)

// throttleMax bounds how long entries are throttled after a stopped script. It is below the time for which a deferred command is retried.
const throttleMax = 2 * time.Second

// throttleAfter makes the next entries defer expensive commands if an applied entry has stopped a script. A renewal at a follower waits
// for several entries, and clients that repeat an endless script would otherwise fill each of them. The pause is three times as long as
// the entry took, since the followers spend its first part applying that entry.
func (t *Term) throttleAfter(f *flight) {
	if f.stoppedScript {
		t.throttleEnd = time.Now().Add(min(3*time.Since(f.committed), throttleMax))
	}
}

// shareBudget returns true if a new entry must share the budget of the entries before it. One entry in flight has a budget of its own.
// Otherwise each entry of the window could run an endless script before the leader learns of the first.
func (t *Term) shareBudget(f *flight) bool {
	f.sharesBudget, t.hasBudget = t.hasBudget, true
	return f.sharesBudget
}

// noteExhaustion records if an entry has stopped a script or deferred a command.
func (t *Term) noteExhaustion(res *fsm.Result) {
	exhausted := len(res.StoppedScripts) > 0
	for i := range res.Batches {
		for j := range res.Batches[i].Answers {
			exhausted = exhausted || fsm.Deferred(&res.Batches[i].Answers[j])
		}
	}
	if exhausted {
		t.exhausted.Store(new(time.Now()))
	}
}

// isExhausted returns true if a budget was used up lately. The window is 1 then, so that each node's deferred commands get their turn
// at a new budget, and a renewal waits for no more than one.
func (t *Term) isExhausted() bool {
	at := t.exhausted.Load()
	return at != nil && time.Since(*at) < throttleMax
}

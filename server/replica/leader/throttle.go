package leader

import "time"

// throttleMax bounds how long entries are throttled after a stopped script. It is below the time for which a deferred command is retried.
const throttleMax = 2 * time.Second

// throttleAfter makes the next entries defer expensive commands if an applied entry has stopped a script. A renewal at a follower waits
// for up to four entries, and clients that repeat an endless script would otherwise fill each of them. The pause is three times as long as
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

// expectsEndlessScripts returns true until the commands that were throttled have had time to run. The entries of a window may span two
// budgets, so the window is 1 meanwhile.
func (t *Term) expectsEndlessScripts() bool { return time.Since(t.throttleEnd) < throttleMax }

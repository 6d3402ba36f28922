package queue

import (
	"slices"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

// This file applies only while a member lacks fsm.OrderedDeferralsVersion. Commands in flight then overtake a deferred one, so a script
// of unknown cost claims its keys until its result.
//
// On a seat, further calls of that script don't wait: they are usually the rival votes of a race, and the leader needs them all to choose
// a winner. But one script may both acquire and release, so they do wait if a deferral is to be expected. Entries defer commands only
// behind expensive ones, and each node sees the results of all entries.

// IsExpensive returns true if a command was deferred, or may have caused that for others.
func IsExpensive(a fsm.Answer) bool { return a.Cost >= schedule.ExpensiveScript || fsm.Deferred(&a) }

// claimForNewScript claims the keys of a request that has entered a batch.
func (q *Queue) claimForNewScript(r *Request, o *Observation) {
	q.claim(r)
	if o.Now.Sub(o.LastExpensive) >= schedule.StrictOrderFor {
		r.newVote = r.voteScript()
	}
}

// voteScript returns the script of a request that is one inexpensive call on a seat, else "".
func (r *Request) voteScript() string {
	if len(r.Cmds) != 1 || r.Cmds[0].Space == fsm.SharedSpace || r.mayReturn() {
		return ""
	}
	return scriptOf(r.Cmds[0].Args)
}

// areRivalsOf returns true if all claims are of votes in flight that run the same new script as r.
func (h claims) areRivalsOf(r *Request) bool {
	script := r.voteScript()
	return script != "" && !slices.ContainsFunc(h, func(c *claim) bool { return c.request.newVote != script })
}

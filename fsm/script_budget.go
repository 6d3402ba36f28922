package fsm

import (
	"cmp"
	"math/bits"
	"strings"

	"github.com/redfence/redfence/fsm/internal/entry"
	"github.com/redfence/redfence/fsm/internal/rule"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/fsm/script"
)

// StoppedScript describes a script that exceeded its budget and was rolled back.
type StoppedScript struct {
	SHA1 string
	User string
}

// budgetAdvice ends the errors of an exceeded budget in entries with rule.BudgetReplicated.
const budgetAdvice = ", nothing was changed: fix the script, or raise --script-budget"

// defaultBudget is a variable so that tests with many endless scripts can lower it.
var defaultBudget uint64 = ScriptBudgetDefault

// scriptBudget has the script budget of the entry at hand, and the scripts that have exceeded it.
type scriptBudget struct {
	instructions int64
	stopped      []StoppedScript
	overruns     int   // stopped and deferred scripts; 0 without rule.BudgetReplicated
	inherited    int64 // steps of the earlier entries that share the budget
}

// SharedBudgetVersion is the first version of entries that has Entry.SharesBudget.
const SharedBudgetVersion = entry.SharedBudgetVersion

// The units of a usedBudget are coarse, so that ordinary entries leave nothing in the state.
const (
	stepsUnit   = 1 << 18
	repliedUnit = 1 << 16
)

// usedBudget is what the last entry has used, together with the entries whose budget it shared.
type usedBudget struct{ overruns, steps, replied uint64 }

// noteUsedBudget records the costs of the entry at hand for the next one.
func (s *State) noteUsedBudget() {
	if s.format >= SharedBudgetVersion {
		s.used = usedBudget{uint64(s.budget.overruns), uint64(s.budget.inherited+s.spent) / stepsUnit, uint64(s.replied) / repliedUnit}
	}
}

// budgetOf returns the script budget of the entry at hand.
func (s *State) budgetOf(e *Entry) scriptBudget {
	if !s.has(rule.BudgetReplicated) {
		return scriptBudget{instructions: scriptLimits.Instructions}
	}
	b := scriptBudget{instructions: int64(min(cmp.Or(e.ScriptBudget, defaultBudget), ScriptBudgetMax))}
	if e.SharesBudget {
		b.overruns, b.inherited = int(s.used.overruns), int64(s.used.steps)*stepsUnit
	}
	if e.Throttled {
		b.overruns = max(b.overruns, 1)
	}
	return b
}

// ofExec returns how many instructions the scripts of one MULTI may spend together.
func (b *scriptBudget) ofExec() int64 { return max(ExecInstructionsMax, b.instructions) }

// stepsMax returns the steps that the entry's next command may take. Below KeysStepsMax, a command that needs more is deferred.
//
// A node can't know that a new script is endless, and sends dozens of calls in one batch. So the first overrun leaves 1/32 of the budget
// to each later command, and each further one halves that. All those calls cost little more than one budget, and a script that renews
// many locks still runs behind a few of them.
func (s *State) stepsMax() int {
	switch b := &s.budget; {
	case b.inherited+s.spent >= EntryStepsMax:
		return SmallSteps
	case b.overruns > 0:
		return max(SmallSteps, int(b.instructions/16>>b.overruns))
	}
	return KeysStepsMax
}

// scriptLimits returns the limits of the command's next script.
func (c *call) scriptLimits() script.Limits {
	limits := scriptLimits
	if b := &c.s.budget; c.s.has(rule.BudgetReplicated) {
		limits.Instructions = min(b.instructions, b.ofExec()+1-c.cost) // the one more makes the MULTI fail
		limits.Memory = max(limits.Memory, b.instructions*scriptBytesPerInstruction)
	}
	if c.StepsMax < KeysStepsMax {
		limits.Instructions = min(limits.Instructions, max(0, int64(c.StepsMax-c.Steps)-c.cost))
	}
	return limits
}

// The prices of a write to a collection and to the holders of a lock, in bytes of a script's memory for each doubling of their number.
// The copies of holders cost more, since they stay in the undo list.
const (
	collectionCopyBytes = 20
	holdersCopyBytes    = 256
)

// chargeCopies charges a script for the changes in the undo list from index from on. A write copies a path of a tree, which takes as long
// as hundreds of instructions. The prices stop an endless writer at about the number of writes that a fair lock's clean-up needs.
func (c *call) chargeCopies(from int) {
	if !c.s.has(rule.BudgetReplicated) {
		return
	}
	for _, ch := range c.s.undo[from:] {
		if ch.old == nil || ch.old.obj == nil {
			continue
		}
		price := collectionCopyBytes
		if ch.holders != nil {
			price = holdersCopyBytes
		}
		c.Grow(price * bits.Len(uint(ch.old.obj.Len())))
	}
}

// overBudget records a script that has exceeded its limits, and returns its error. It charges the unspent instructions too, so that
// nodes admit an endless script as rarely if it runs out of memory first.
func (c *call) overBudget(p *script.Program, why reply.Value, unspent int64) reply.Value {
	b := &c.s.budget
	if c.StepsMax == KeysStepsMax { // else it is deferred
		b.stopped = append(b.stopped, StoppedScript{p.SHA1, strings.Clone(userName(c.client.User))})
	}
	if !c.s.has(rule.BudgetReplicated) {
		return why
	}
	b.overruns++
	c.cost += unspent
	return reply.Err(why.Str + budgetAdvice)
}

// execOverBudget returns the error of a MULTI whose scripts have exceeded their budget together.
func (s *State) execOverBudget() reply.Value {
	if !s.has(rule.BudgetReplicated) {
		return errExecCost
	}
	return limited("ERR the scripts of this MULTI exceeded their budget of %d instructions together"+budgetAdvice, int(s.budget.ofExec()))
}

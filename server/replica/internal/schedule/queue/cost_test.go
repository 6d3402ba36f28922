package queue

import (
	"testing"

	"github.com/redfence/redfence/fsm"
)

// TestDeferredScriptStaysExpensive checks that the calls that were deferred behind an endless one don't make the script look cheap.
func TestDeferredScriptStaysExpensive(t *testing.T) {
	const endlessCost = 1_000_000
	c, cmd, deferred := newCosts(), &fsm.Command{Args: []string{"eval", "loop", "0"}}, fsm.DeferredAnswer(fsm.SmallSteps)
	c.note("", cmd, &fsm.Answer{Cost: endlessCost})
	c.note("", cmd, &deferred)
	if got := c.of("", cmd).instructions; got != endlessCost {
		t.Errorf("the estimate is %d instructions, want %d", got, endlessCost)
	}
}

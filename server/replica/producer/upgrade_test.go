package producer

import (
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

// The producer of these tests has a member that lacks fsm.OrderedDeferralsVersion.

// TestRivalVotesFollowANewScript checks that the votes of a race reach the leader while their script's first call is in flight, and
// that all other commands keep their order.
func TestRivalVotesFollowANewScript(t *testing.T) {
	for name, c := range map[string]struct {
		deferred bool
		release  []fsm.Command
		rest     []string
	}{
		"command":      {false, onSeat("del k r"), []string{"r c"}},
		"other script": {false, onSeat("eval other 1 k r"), []string{"r c"}},
		"pipeline":     {false, onSeat("eval new 1 k r; del k r"), []string{"r r c"}},
		"shared port":  {false, parse("eval new 1 k r"), []string{"r c"}},
		"deferred":     {true, onSeat("del k r"), []string{"a", "b", "r c"}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(b *testProducer) {
				b.call(onSeat("eval new 1 k a"))
				first := b.take("a")
				b.call(onSeat("eval new 1 k b"))
				second := b.take("b")
				b.call(c.release)
				b.call(onSeat("eval new 1 k c"))
				b.take("")
				for _, x := range []*fsm.Batch{first, second} {
					b.answer(x, func(*fsm.Command) bool { return c.deferred })
				}
				b.run(c.rest...)
			})
		})
	}
	t.Run("deferred vote", func(t *testing.T) {
		inBubble(t, func(b *testProducer) {
			b.call(onSeat("eval new 1 k a"))
			b.answer(b.take("a"), func(*fsm.Command) bool { return true })
			again := b.take("a")
			b.call(onSeat("eval new 1 k b"))
			b.take("")
			b.answer(again, nil)
			b.run("b")
		})
	})
}

// TestVotesKeepTheirOrderBesideExpensiveCommands checks that a release by the acquire's own script can't overtake it while entries may
// defer commands, whichever node has sent the expensive one.
func TestVotesKeepTheirOrderBesideExpensiveCommands(t *testing.T) {
	for name, seen := range map[string]fsm.Answer{"expensive": {Cost: endlessCost}, "deferred": fsm.DeferredAnswer(0)} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(b *testProducer) {
				b.Resolve(&fsm.BatchResult{Producer: 99, Sequence: 1, Answers: []fsm.Answer{{}, seen}})
				b.call(onSeat("eval new 1 k a"))
				acquire := b.take("a")
				b.call(onSeat("eval new 1 k r"))
				b.take("")
				b.answer(acquire, func(*fsm.Command) bool { return true })
				b.run("a", "r")

				<-time.After(schedule.StrictOrderFor)
				b.call(onSeat("eval newer 1 k a"))
				first := b.take("a")
				b.call(onSeat("eval newer 1 k b"))
				b.run("b")
				b.answer(first, nil)
			})
		})
	}
}

// onSeat parses commands that came through a seat port.
func onSeat(text string) []fsm.Command {
	commands := parse(text)
	for i := range commands {
		commands[i].Space = 2
	}
	return commands
}

package leader

import (
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/counters"
)

// TestHoldsOfTheOwnTerms checks that of two nodes that apply the same log each counts the locks that its own terms have ended, also when
// the other one leads by then, and that a node that never led counts none.
func TestHoldsOfTheOwnTerms(t *testing.T) {
	node := func() *Leader { return New(Config{Counters: new(counters.Counters)}) }
	first, second, third := node(), node(), node()
	first.terms.add(2)
	second.terms.add(3) // before either has applied the entries of term 2
	first.terms.add(5)
	for _, term := range []uint64{1, 2, 2, 3, 4, 5, 5, 5} {
		for _, l := range []*Leader{first, second, third} {
			l.CountHolds(&fsm.Result{Term: term, Events: []fsm.Event{
				{Kind: fsm.LockChanged, Name: "grant"},
				{Kind: fsm.LockChanged, Name: "expire", Held: 1000},
				{Kind: fsm.KeyChanged, Name: "expire"},
			}})
		}
	}
	for i, want := range []uint64{5, 1, 0} {
		if got, _, _ := []*Leader{first, second, third}[i].Counters.HoldTimes.Read(); got != want {
			t.Errorf("node %d has counted %d locks, want %d", i+1, got, want)
		}
	}
}

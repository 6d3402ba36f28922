package leader

import (
	"slices"
	"sync"
	"time"

	"github.com/redfence/redfence/fsm"
)

// ownTerms are the terms in which this process leads or has led. Every node applies every entry, but exactly one process has proposed
// it: the one with the entry's term. It counts what the entry did, also if another node leads by then. After a restart no entry of the
// log is of such a term, so nothing is counted twice.
type ownTerms struct {
	mu      sync.Mutex
	numbers []uint64 // in rising order

	// Only the goroutine that applies entries uses the rest.
	applied uint64 // term of the last entry
	isOwn   bool   // whether that is one of numbers
}

func (o *ownTerms) add(term uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.numbers = append(o.numbers, term)
}

// has returns true if an entry's term is one of them. The terms of the log never fall, so it forgets the earlier ones.
func (o *ownTerms) has(term uint64) bool {
	if term == o.applied {
		return o.isOwn
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.numbers = slices.DeleteFunc(o.numbers, func(n uint64) bool { return n < term })
	o.applied, o.isOwn = term, slices.Contains(o.numbers, term)
	return o.isOwn
}

// CountHolds counts how long the locks were held that an entry has ended, if this process has proposed the entry. The goroutine that
// applies entries calls it.
func (l *Leader) CountHolds(res *fsm.Result) {
	if !l.terms.has(res.Term) {
		return
	}
	for i := range res.Events {
		if e := &res.Events[i]; e.Kind == fsm.LockChanged && (e.Name == "release" || e.Name == "expire") {
			l.Counters.HoldTimes.Observe(time.Duration(e.Held) * time.Microsecond)
		}
	}
}

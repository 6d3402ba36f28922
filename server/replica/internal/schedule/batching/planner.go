package batching

import (
	"time"

	"github.com/redfence/redfence/internal/regroup"
	"github.com/redfence/redfence/server/replica/internal/schedule/rounds"
)

// Planner follows the entries of one term. One goroutine uses it.
type Planner struct {
	// Rounds must get the batches of each entry.
	Rounds *rounds.Tracker

	window
	lastCommit  time.Duration // how long it took
	hasBudget   bool          // an entry in flight has a budget of its own
	throttleEnd time.Time     // see throttleAfter
	openShared  regroup.Open
	openSeats   regroup.Open
	hold        hold
}

// Flight is an entry that is proposed and not yet applied.
type Flight struct {
	Calls Calls

	// Propose sets these.
	Began                   time.Time
	Throttled, SharesBudget bool

	// The caller sets these for Applied.
	Committed     time.Time // zero if it has failed
	StoppedScript bool

	number uint64 // for rounds.Tracker, 0 unless it has batches
}

// New returns a planner with a window of one entry.
func New(seats rounds.State) *Planner {
	return &Planner{Rounds: rounds.New(seats), window: window{size: 1}}
}

// Propose records that an entry is proposed, and decides its budget.
func (p *Planner) Propose(f *Flight, now time.Time) {
	f.Began = now
	p.chooseBudget(f)
	p.inflight++
	p.calls, p.writing = p.calls.Plus(f.Calls), true
}

// Applied records that an entry was applied, or has failed.
func (p *Planner) Applied(f *Flight, now time.Time) {
	p.inflight--
	p.calls = p.calls.minus(f.Calls)
	p.hasBudget = p.hasBudget && f.SharesBudget
	if !f.Committed.IsZero() {
		p.lastCommit = f.Committed.Sub(f.Began)
		p.noteCommit(p.lastCommit)
		p.Rounds.Committed(f.number, f.Committed)
	}
	p.throttleAfter(f, now)
}

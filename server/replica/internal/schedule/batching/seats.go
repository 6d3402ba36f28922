package batching

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

// An entry waits for the rest of its rounds, and for the votes that decide its races. Package rounds has the terms. An entry without
// commands of seats doesn't wait.

// phase is what the entry that is filled waits for. It passes the phases in their order, each for a limited time.
type phase int

const (
	notBegun phase = iota
	forRounds
	// A favorite's votes are up to a round trip apart, which may exceed schedule.DelayMax. So a race also waits for the entries in flight, as every
	// entry does with a window of 1.
	forFlights
	// Commands of the shared port wait for a favorite only within a budget: a client whose votes never come would delay every entry.
	forFavorites
)

// hold is the wait of the entry that is filled.
type hold struct {
	phase        phase
	since        time.Time // when the phase began
	sharedRepaid time.Time // when the budget of the shared port is full again
}

func (h *hold) mayDelayShared() bool {
	return h.sharedRepaid.Sub(h.since) < schedule.SharedDelayBurst*schedule.SharedDelayPart
}

// AwaitSeats returns how much longer an entry of a size in bytes waits for commands of seats. Ask again after each batch and each applied
// entry, until it returns 0.
func (p *Planner) AwaitSeats(size int, now time.Time) time.Duration {
	for h := &p.hold; size < fsm.BatchBytes/2; h.phase, h.since = h.phase+1, now {
		if lacks, limit := p.lacks(); lacks && now.Sub(h.since) < limit {
			return limit - now.Sub(h.since)
		}
		if h.phase == forFavorites {
			break
		}
		if h.phase == notBegun && p.size == 1 {
			p.Rounds.BeginWait()
		}
	}
	return 0
}

// lacks returns whether the entry lacks what its phase waits for, and the longest time of that phase.
func (p *Planner) lacks() (bool, time.Duration) {
	switch r := p.Rounds; p.hold.phase {
	case forRounds:
		limit := min(max(schedule.RoundDelayCommits*p.lastCommit, schedule.RoundDelayMin), schedule.DelayMax)
		if p.size == 1 { // a command that misses this entry waits for its commit
			return r.LacksCommands(), limit
		}
		return r.LacksRound(), limit
	case forFlights:
		return p.inflight > 0 && r.LacksFavorite(), p.roundTrip
	case forFavorites:
		return r.LacksFavorite() && (p.hold.mayDelayShared() || !r.HasShared()), schedule.DelayMax
	}
	return false, 0
}

// Seal ends the wait of an entry, and returns its promotions.
func (p *Planner) Seal(f *Flight, batches []fsm.Batch, now time.Time) (promotions []fsm.Promotion) {
	h := &p.hold
	if h.phase == forFavorites && h.mayDelayShared() && p.Rounds.HasShared() {
		h.sharedRepaid = h.since.Add(max(h.sharedRepaid.Sub(h.since), 0) + now.Sub(h.since)*schedule.SharedDelayPart)
	}
	h.phase = notBegun
	f.number, promotions = p.Rounds.Seal(batches, now)
	return promotions
}

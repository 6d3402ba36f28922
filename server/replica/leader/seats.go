package leader

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/statemachine"
)

const (
	// roundDelayCommits is how many times as long as the last commit an entry waits for commands of seats, within roundDelayMin and
	// delayMax. It waits delayMax for the favorite of a race.
	roundDelayCommits = 3
	roundDelayMin     = time.Millisecond
	// awaitFavorites delays the shared port for one part in sharedDelayPart of the time at most, after a first sharedDelayBurst.
	sharedDelayPart  = 20
	sharedDelayBurst = 20 * time.Millisecond
)

// awaitRounds adds batches to an entry until it has the rest of its rounds, and the votes that decide its races. Package rounds has the
// terms. An entry without commands of seats doesn't wait.
func (t *Term) awaitRounds(d *draft) {
	lacks := t.rounds.LacksRound
	if t.window.size == 1 { // a command that misses this entry waits for its commit
		t.rounds.BeginWait()
		lacks = t.rounds.LacksCommands
	}
	t.gatherWhile(d, lacks, min(max(roundDelayCommits*t.lastCommit, roundDelayMin), delayMax))
	// A favorite's votes are up to a round trip apart, which may exceed delayMax. So a race also waits for the entries in flight, as every
	// entry does with a window of 1.
	t.gatherWhile(d, func() bool { return t.window.inflight > 0 && t.rounds.LacksFavorite() }, t.window.roundTrip)
	t.awaitFavorites(d)
}

// awaitFavorites adds batches to an entry until it has the votes that decide its races. Commands of the shared port wait with it only
// within a budget: a client whose votes never come would delay every entry.
func (t *Term) awaitFavorites(d *draft) {
	if !t.rounds.LacksFavorite() {
		return
	}
	began := time.Now()
	mayDelayShared := t.sharedRepaid.Sub(began) < sharedDelayBurst*sharedDelayPart
	t.gatherWhile(d, func() bool { return t.rounds.LacksFavorite() && (mayDelayShared || !t.rounds.HasShared()) }, delayMax)
	if mayDelayShared && t.rounds.HasShared() {
		t.sharedRepaid = began.Add(max(t.sharedRepaid.Sub(began), 0) + time.Since(began)*sharedDelayPart)
	}
}

// gatherWhile adds the batches that arrive to an entry while lacks returns true, for a limited time.
func (t *Term) gatherWhile(d *draft, lacks func() bool, limit time.Duration) {
	if !lacks() {
		return
	}
	t.waitWhile(limit, func() bool {
		t.gather(d)
		return d.canGrow() && lacks()
	})
	t.gather(d)
}

// seatState is the state machine as a rounds.State.
type seatState struct{ *statemachine.Machine }

func (m seatState) Seats() (n int) {
	m.View(func(s *fsm.State) { n = int(s.Cluster().Seats) })
	return n
}

func (m seatState) FreeSeats(db uint8, key string) (free uint16) {
	m.View(func(s *fsm.State) { free = s.FreeSeats(db, key) })
	return free
}

package leader

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/statemachine"
)

const (
	// roundDelayCommits is how many times as long as the last commit an entry waits for commands of seats, within roundDelayMin and
	// roundDelayMax. It waits roundDelayMax for the favorite of a race.
	roundDelayCommits = 3
	roundDelayMin     = time.Millisecond
	roundDelayMax     = 8 * time.Millisecond
	// Favorites delay the shared port for one part in sharedDelayPart of the time at most, after a first sharedDelayBurst.
	sharedDelayPart  = 20
	sharedDelayBurst = 20 * time.Millisecond
)

// awaitRounds adds batches to an entry until it has the clients that the last entry answered, the rest of their rounds, and the votes that
// decide its races. Package rounds has the terms. An entry without commands of seats doesn't wait.
func (t *Term) awaitRounds(d *draft) {
	limit := min(max(roundDelayCommits*t.lastCommit, roundDelayMin), roundDelayMax)
	if left := limit - time.Since(t.rounds.CommittedAt()); left > 0 {
		t.gatherWhile(d, t.rounds.LacksClients, left)
	}
	t.rounds.BeginWait()
	t.gatherWhile(d, t.rounds.LacksCommands, limit)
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
	t.gatherWhile(d, func() bool { return t.rounds.LacksFavorite() && (mayDelayShared || !t.rounds.HasShared()) }, roundDelayMax)
	if mayDelayShared && t.rounds.HasShared() {
		t.sharedRepaid = began.Add(max(t.sharedRepaid.Sub(began), 0) + time.Since(began)*sharedDelayPart)
	}
}

// gatherWhile adds the batches that arrive to an entry while lacks returns true, for a limited time.
func (t *Term) gatherWhile(d *draft, lacks func() bool, limit time.Duration) {
	if !lacks() {
		return
	}
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for d.canGrow() && lacks() {
		select {
		case <-t.due:
			t.gather(d)
		case <-timer.C:
			t.gather(d)
			return
		case <-t.end:
			return
		}
	}
}

// noteCommit records when an entry was committed, if it was.
func (t *Term) noteCommit(f *flight) {
	if !f.committed.IsZero() {
		t.lastCommit = f.committed.Sub(f.began)
		t.rounds.Committed(f.number, f.committed)
	}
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

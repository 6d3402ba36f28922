package rounds

import (
	"math/bits"
	"slices"
	"time"
)

// seats is a set of seats: bit i stands for seat i.
type seats uint16

func (s seats) count() int { return bits.OnesCount16(uint16(s)) }

// round is one command on its way to several seats.
type round struct {
	id         uint64
	connection uint64 // of its first command
	began      time.Time
	entry      uint64    // number of the entry with its first command
	proposed   time.Time // of that entry
	lastEntry  uint64    // number of the last one that was proposed with a command of it
	expected   int       // how many commands its client sends at once, 0 if that is unknown
	together   int       // how many it has sent before the first reply

	asked   seats // that have got its command
	pending seats // of those, the ones whose command is in the next entry
	won     seats // where its vote was the first while the seat was free
	awaited bool  // the next entry waits for the rest of it
	late    bool  // an entry has waited for it as the favorite in vain
}

// race is the recent rounds of the same kind of vote for the same keys. A command that is no vote has a race of its own.
type race struct {
	id     uint64
	db     uint8
	key    string
	rounds []*round // the oldest first
	taken  seats    // that have the key, as far as known
	// checked is the number of the entry for which taken was last read from the state machine.
	checked uint64
	pending seats // for which the next entry has a command
}

// find returns the newest round with an id that has not asked a seat, or nil.
func (r *race) find(id uint64, seat seats) *round {
	for _, x := range slices.Backward(r.rounds) {
		if x.id == id && x.asked&seat == 0 {
			return x
		}
	}
	return nil
}

// setFree records which seats don't have the key after the entry committed. The votes of later entries keep their seats.
func (r *race) setFree(free seats, committed uint64) {
	for _, x := range r.rounds {
		if x.lastEntry > committed {
			free &^= x.won
		}
	}
	r.taken = ^free
	for _, x := range r.rounds {
		x.won &^= free
	}
}

// favorite returns the round that would have the most seats after the next entry, if it had precedence. Of equal ones it returns that
// with the most commands in the entry, which may release the key before them, and then the oldest.
func (r *race) favorite() *round {
	var best *round
	most := -1
	for _, x := range r.rounds {
		if n := (x.won|x.pending&^r.taken).count()<<8 + x.won.count()<<4 + x.pending.count(); n > most {
			best, most = x, n
		}
	}
	return best
}

// missingFavorite returns the favorite if the next entry would give a seat to a rival while the favorite's vote may be on its way there.
// Otherwise it returns nil.
func (r *race) missingFavorite() *round {
	f := r.favorite()
	waitsForReply := f.expected == 1 && f.pending != 0
	if f.late || waitsForReply || r.pending&^r.taken&^f.asked == 0 {
		return nil
	}
	return f
}

// grant records that a round, which may be nil, gets a seat if that is free.
func (r *race) grant(x *round, seat seats) {
	if x != nil {
		x.won |= seat &^ r.taken
	}
	r.taken |= seat
}

package rounds

import (
	"slices"

	"github.com/redfence/redfence/fsm"
)

// promote returns the promotions that put the votes of each favorite before those of its rivals. Rivals with the same arguments
// keep their order: it is not known which of their votes belong together.
//
// A vote passes no command of its own connection, and no command for one of its keys other than the votes of its race. So a release
// stays behind the acquire that it undoes, and an acquire behind the release before it.
func (t *Tracker) promote(batches []fsm.Batch) []fsm.Promotion {
	favorites := map[*round]bool{}
	for _, r := range t.contests {
		if f := r.favorite(); f.pending != 0 && slices.ContainsFunc(r.rounds, func(x *round) bool { return x.id != f.id && x.pending&f.pending != 0 }) {
			favorites[f] = true
		}
	}
	if len(favorites) == 0 {
		return nil
	}
	var promotions []fsm.Promotion
	var keys []seatKey
	runs := map[seatKey]run{}
	earliest := map[uint64]fsm.Position{} // by connection: before which position its next command may run at the earliest
	for _, c := range t.commands {
		b := &batches[c.at.Batch]
		cmd := &b.Commands[c.at.Command]
		keys = appendKeys(keys[:0], cmd)
		connection := connectionOf(t.seed, b, cmd)
		head := extendRuns(runs, keys, c)
		if favorites[c.round] && head != c.at && earliest[connection].Compare(head) <= 0 {
			promotions = append(promotions, fsm.Promotion{From: c.at, Before: head})
			earliest[connection] = head
			c.race.grant(c.round, c.seat)
		} else {
			earliest[connection] = fsm.Position{Batch: c.at.Batch, Command: c.at.Command + 1}
		}
	}
	slices.SortStableFunc(promotions, func(a, b fsm.Promotion) int { return a.Before.Compare(b.Before) })
	return promotions
}

// run is the last commands for a key, as far as they are of one race.
type run struct {
	race *race
	head fsm.Position // of the first
}

// extendRuns adds a command to the runs of its keys. It returns the latest of their heads: up to there the command passes only its
// rivals on these keys.
func extendRuns(runs map[seatKey]run, keys []seatKey, c command) fsm.Position {
	if len(keys) == 0 {
		return c.at
	}
	var head fsm.Position
	for _, key := range keys {
		r := runs[key]
		if r.race != c.race {
			r = run{c.race, c.at}
			runs[key] = r
		}
		if r.head.Compare(head) > 0 {
			head = r.head
		}
	}
	return head
}

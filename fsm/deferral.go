package fsm

import (
	"maps"

	"github.com/redfence/redfence/fsm/internal/nametree"
	"github.com/redfence/redfence/fsm/internal/rule"
)

// A deferred command keeps its place. Its node may have sent further commands for its keys, such as the release of an acquire that has
// timed out. Those are deferred too, until a batch shows by Acked that the node knew of the deferral when it made that batch. From
// then on the node keeps the order.

// OrderedDeferralsVersion is the first version of entries in which a deferred command keeps its place.
const OrderedDeferralsVersion = byte(rule.DeferralsOrdered)

// deferredKeysMax limits a producer's deferredKeys. The order of further keys is not kept.
const deferredKeysMax = 1 << 14

// deferredKeys has the sequence number of the last batch with a deferred command for a key, by the key's hash. A collision only defers
// another command.
type deferredKeys map[uint64]uint64

// followsDeferred reports whether a command of batch b would overtake a deferred one.
func (s *State) followsDeferred(p *producer, b *Batch, cmd *Command) (follows bool) {
	if len(p.deferred) > 0 {
		s.eachKeyHash(cmd, func(hash uint64) { follows = follows || p.deferred[hash] > b.Acked })
	}
	return follows
}

// noteDeferred records the keys of a deferred command of batch b.
func (s *State) noteDeferred(p *producer, b *Batch, cmd *Command) {
	s.eachKeyHash(cmd, func(hash uint64) {
		if last, known := p.deferred[hash]; known || len(p.deferred) < deferredKeysMax {
			p.deferred[hash] = max(last, b.Sequence) // a promoted command runs before earlier batches
		}
	})
}

// acknowledge forgets the deferrals up to a sequence number.
func (d deferredKeys) acknowledge(number uint64) {
	maps.DeleteFunc(d, func(_, last uint64) bool { return last <= number })
}

// eachKeyHash visits the keys that a command declares: for a script its KEYS, for a MULTI also the watched ones.
func (s *State) eachKeyHash(cmd *Command, visit func(uint64)) {
	key := func(db uint8, name string) { visit(nametree.Hash(name) + uint64(db)) }
	keys := func(db uint8, args []string) {
		if spec := rowOf(args); spec != nil && s.has(spec.Added) && s.arityFits(spec, len(args)) {
			names, _ := spec.Keys(args)
			for _, name := range names {
				key(db, name)
			}
		}
	}
	if cmd.Exec == nil {
		keys(cmd.DB, cmd.Args)
		return
	}
	for _, w := range cmd.Exec.Watched {
		key(w.DB, w.Key)
	}
	for _, q := range cmd.Exec.Commands {
		keys(q.DB, q.Args)
	}
}

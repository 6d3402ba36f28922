package proxy

import (
	"container/list"
	"context"
	"hash/maphash"
	"slices"
	"sync"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/server/internal/resp"
)

// order keeps the writes to each key in the order in which the proxy has read them. A library that times out releases through another
// connection. If that release overtook the acquire, the lock would stay.
//
// A round doesn't wait for the commits of earlier ones, or contenders would starve a holder. It names their attempts, and the node queues
// it behind those (server/relay_order.go). It waits here only while one of them has no attempt on that node. A pooled round never has
// one, since it may be left out and sent again. It is safe for concurrent use.
type order struct {
	mu       sync.Mutex
	queues   map[uint64]*queue // by the hash of a key
	arrivals uint64            // the last number given
}

// queue has the turns that write a key, by their arrival. A turn only ever waits for those that have arrived earlier.
type queue struct {
	list.List
	long, pooled int // how many of them are
}

// turn is the place of a round in the queues of its keys. The order's lock guards it.
type turn struct {
	keys    []uint64
	places  []*list.Element // one for each key; nil after leave
	arrival uint64
	long    bool    // it may stay in its queues for long
	job     *job    // not nil while the round is pooled
	flight  *flight // if not nil, the round counts as this flight of a pool until it leaves
	attempt relay.Attempt
	node    *node           // of the attempt; nil while there is none
	changed context.Context // if not nil, a later round waits for a change
	change  context.CancelFunc
}

var keySeed = maphash.MakeSeed()

// appendKeys appends the hashes of the keys that requests to a seat declare, in any database.
func appendKeys(keys []uint64, seat int, reqs []resp.Request) []uint64 {
	for i := range reqs {
		spec, _ := fsm.Resolve(reqs[i].Args)
		if spec == nil {
			continue
		}
		names, _ := spec.Keys(reqs[i].Args)
		for _, name := range names[:min(len(names), orderedKeysMax-len(keys))] {
			keys = append(keys, maphash.String(keySeed, name)+uint64(seat))
		}
	}
	return keys
}

func newTurn(keys []uint64) *turn {
	slices.Sort(keys)
	return &turn{keys: slices.Compact(keys)}
}

// leave removes a round from the queues. It may be called more than once, and with nil.
func (o *order) leave(t *turn) {
	if t == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	pools := o.remove(t, nil)
	if f := t.flight; f != nil {
		t.flight = nil
		f.pool.land(f, now)
		pools = append(pools, f.pool)
	}
	for _, p := range pools {
		p.advance(now)
	}
}

// arrive returns the number of a new arrival. The lock is held, as for insert, remove and unpool.
func (o *order) arrive() uint64 {
	o.arrivals++
	return o.arrivals
}

// insert puts a turn into its queues, ahead of those that have arrived later.
func (o *order) insert(t *turn, arrival uint64) {
	if o.queues == nil {
		o.queues = map[uint64]*queue{}
	}
	t.arrival = arrival
	for _, key := range t.keys {
		q := o.queues[key]
		if q == nil {
			q = new(queue)
			o.queues[key] = q
		}
		place := q.PushBack(t)
		for earlier := place.Prev(); earlier != nil && earlier.Value.(*turn).arrival > arrival; earlier = place.Prev() {
			q.MoveBefore(place, earlier)
		}
		t.places = append(t.places, place)
		q.count(t, 1)
	}
}

// remove takes a turn out of its queues. It appends the pools that may have waited for that.
func (o *order) remove(t *turn, pools []*pool) []*pool {
	for i, place := range t.places {
		if next := place.Next(); next != nil {
			if j := next.Value.(*turn).job; j != nil && !slices.Contains(pools, j.pool) {
				pools = append(pools, j.pool)
			}
		}
		q := o.queues[t.keys[i]]
		q.Remove(place)
		q.count(t, -1)
		if q.Len() == 0 {
			delete(o.queues, t.keys[i])
		}
	}
	t.places = nil
	t.wake()
	return pools
}

// unpool makes a turn that of a round on its client's own link.
func (o *order) unpool(t *turn) {
	for _, key := range t.keys {
		o.queues[key].pooled--
	}
	t.job = nil
}

func (q *queue) count(t *turn, n int) {
	if t.long {
		q.long += n
	}
	if t.job != nil {
		q.pooled += n
	}
}

// begin numbers and records an attempt of a round, and returns the attempts that it must follow. If an earlier round has none that can run on the same
// node, it records nothing, and returns a context to wait for.
func (o *order) begin(t *turn, lane uint64, to *attempt, r *router) (after []relay.Attempt, changed context.Context) {
	o.mu.Lock()
	defer o.mu.Unlock()
	r.number(to) // under the lock, so that it has the fence of each round that was given up and has left
	for _, place := range t.places {
		if place.Prev() == nil {
			continue
		}
		earlier := place.Prev().Value.(*turn)
		if earlier.node != to.route.node || earlier.attempt.Number < to.fence {
			if earlier.changed == nil {
				earlier.changed, earlier.change = context.WithCancel(context.Background())
			}
			return nil, earlier.changed
		}
		if len(after) < relay.AfterMax && !slices.Contains(after, earlier.attempt) {
			after = append(after, earlier.attempt)
		}
	}
	t.node, t.attempt = to.route.node, relay.Attempt{Lane: lane, Number: to.number}
	t.wake()
	return after, nil
}

// fail records that the attempt of a round has failed. t may be nil.
func (o *order) fail(t *turn) {
	if t == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	t.node = nil
}

// isFollowed reports whether a later round writes one of the keys of t, which may be nil.
func (o *order) isFollowed(t *turn) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return t != nil && slices.ContainsFunc(t.places, func(place *list.Element) bool { return place.Next() != nil })
}

func (t *turn) wake() {
	if t.changed != nil {
		t.change()
		t.changed = nil
	}
}

// awaitTurn waits until the earlier writes to the keys of a round are on their way to the node of its link, and numbers the
// attempt.
func (s *session) awaitTurn(r *round, to *attempt) error {
	if r.turn == nil {
		s.p.router.number(to)
		return nil
	}
	for {
		after, changed := s.p.order.begin(r.turn, r.header.Tag.Lane, to, s.p.router)
		if changed == nil {
			r.header.After = after
			return nil
		}
		either, cancel := context.WithCancel(s.link.ctx)
		stop := context.AfterFunc(changed, cancel)
		s.sleep(either, refreshInterval)
		stop()
		cancel()
		if r.traits&waits != 0 && s.hasLeft() {
			return errGone
		}
		if s.link.ctx.Err() != nil {
			return context.Cause(s.link.ctx)
		}
	}
}

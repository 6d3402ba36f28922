package queue

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

// Load is what a batch in flight takes of its node's limits.
type Load struct {
	Made   time.Time
	weight [classes]int // of its requests
	large  bool         // its replies may be large
}

// Observation is the state of the node when it could send a batch.
type Observation struct {
	Now        time.Time
	InFlight   []Load        // the batches without a result, the oldest first
	LastResult time.Duration // how long the last batch waited for its result
	Replies    *memory.Budget
}

// IsFull returns true if no other batch may be in flight. A result is overdue after the time overdue at the latest, and the limit is
// then overdueBatches. Further commands stay in the queue: if the leader is gone, their clients learn that they were not executed.
//
// Exempt are commands of seats, since the leader may hold the earlier batches until they come, and a user with few commands, which must not
// wait for the results of a busy one.
func (q *Queue) IsFull(o *Observation, overdue time.Duration, overdueBatches int) bool {
	n := len(o.InFlight)
	return n >= overdueBatches && (n >= schedule.BatchesMax ||
		q.OnSeats == 0 && q.owed == 0 && o.Now.Sub(o.InFlight[0].Made) >= min(overdue, schedule.OverdueFactor*o.LastResult))
}

// draft is the next batch while it is filled.
type draft struct {
	Load
	requests     []*Request
	inflight     [classes]int   // weight of the batches before it
	largeReplies bool           // another batch with large replies may be in flight
	exhausted    *memory.Budget // the budget of replies if it has no room, else nil
}

// hasRoomFor returns true if a request may join the batch. Its own weight doesn't matter, so a heavy request can't starve.
func (d *draft) hasRoomFor(r *Request) bool {
	f := r.flow
	if f.large && (!d.largeReplies || d.exhausted != nil && !d.exhausted.HasReserve(f.user)) {
		return false
	}
	total := d.inflight[f.class] + d.weight[f.class]
	return total < schedule.InFlightWeight && d.weight[f.class] < fsm.BatchBytes || f.isOwed() && total < 2*schedule.InFlightWeight
}

func newDraft(o *Observation) draft {
	d, large := draft{Load: Load{Made: o.Now}}, 0
	var counted time.Time
	for _, b := range o.InFlight {
		d.inflight[light] += b.weight[light]
		d.inflight[heavy] += b.weight[heavy]
		if b.large && b.Made.Sub(counted) >= schedule.LargeTogether {
			large, counted = large+1, b.Made
		}
	}
	d.largeReplies = large == 0 || large < schedule.LargeBatchesMax && !o.Replies.HalfUsed()
	if o.Replies.Exhausted() {
		d.exhausted = o.Replies
	}
	return d
}

// Gather removes the requests for which the next batch has room, and returns them with their load.
func (q *Queue) Gather(o *Observation) ([]*Request, Load) {
	if q.Requests == 0 {
		return nil, Load{Made: o.Now}
	}
	d := newDraft(o)
	if q.next() == nil {
		q.gatherInOrder(&d)
	}
	if q.next() != nil || len(q.byKey) > 1 {
		for q.ready.first != nil {
			q.awaitTurn(q.ready.first)
		}
		q.gatherByTurns(&d)
	}
	return d.requests, d.Load
}

// gatherInOrder adds the new requests in the order of their arrival, up to the first one for which there is no room.
func (q *Queue) gatherInOrder(d *draft) {
	for r := q.ready.first; r != nil; r = q.ready.first {
		q.reweigh(r)
		switch {
		case q.isBlocked(r):
			q.blocked.pushBack(r)
		case d.hasRoomFor(r):
			q.add(d, r)
		default:
			return
		}
	}
}

// gatherByTurns adds the first request of the flow whose turn it is, until there is no room for that of any flow.
func (q *Queue) gatherByTurns(d *draft) {
	var aside []*flow
	for f := q.next(); f != nil; f = q.next() {
		r := f.waiting.first
		q.reweigh(r)
		switch {
		case r.flow != f:
			q.awaitTurn(r)
		case q.isBlocked(r):
			q.blocked.pushBack(r)
		case d.hasRoomFor(r):
			q.endTurn()
			q.add(d, r)
			q.schedule(f)
		default:
			aside = append(aside, q.setAside())
		}
	}
	q.putBack(aside)
}

// reweigh updates the weight and the flow of a queued request whose scripts were new or heavy: they may have run meanwhile.
func (q *Queue) reweigh(r *Request) {
	if !r.guessed && r.cost*schedule.InstructionWeight <= schedule.LightMax {
		return
	}
	before, weight := r.flow, r.weight
	q.Costs.estimate(r)
	r.flow = q.flowOf(r.flowKey())
	q.count(r.flow, 1, r.weight, 0)
	q.count(before, -1, -weight, 0) // afterwards, so that a flow that keeps the request is never idle
}

// add moves a request from the queue into a batch.
func (q *Queue) add(d *draft, r *Request) {
	r.unlink()
	q.countSent(r, 1)
	q.countQueued(r, -1)
	if r.mayReturn() {
		q.claim(r)
	} else {
		q.release(r, 0)
	}
	d.weight[r.flow.class] += r.weight
	d.large = d.large || r.large
	d.requests = append(d.requests, r)
}

package producer

import (
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/memory"
)

const (
	// window is the weight of a class that may be in flight before further requests of that class wait. An entry takes all batches that
	// have arrived, so the windows of the nodes bound the work that is ahead of a new request.
	window = fsm.BatchBytes * 3 / 2
	// largeBatchesMax is how many batches whose replies may be large can be in flight. Those within largeTogether count as one, since they
	// usually share an entry and its limit for replies.
	largeBatchesMax = 3
	largeTogether   = 2 * time.Millisecond
)

// draft is the next batch while it is filled.
type draft struct {
	batch
	inflight     [classes]int   // weight of the batches before it
	largeReplies bool           // another batch with large replies may be in flight
	exhausted    *memory.Budget // the budget of replies if it has no room, else nil
}

// hasRoomFor returns true if a request may join the batch. Its own weight doesn't matter, so a heavy request can't starve.
func (d *draft) hasRoomFor(r *request) bool {
	f := r.flow
	if f.large && (!d.largeReplies || d.exhausted != nil && !d.exhausted.HasReserve(f.user)) {
		return false
	}
	total := d.inflight[f.class] + d.weight[f.class]
	return total < window && d.weight[f.class] < fsm.BatchBytes || f.isOwed() && total < 2*window
}

func (p *Producer) newDraft() *draft {
	d, large := &draft{batch: batch{number: p.next}}, 0
	var counted time.Time
	for _, b := range p.inflight {
		d.inflight[light] += b.weight[light]
		d.inflight[heavy] += b.weight[heavy]
		if b.large && b.made.Sub(counted) >= largeTogether {
			large, counted = large+1, b.made
		}
	}
	d.largeReplies = large == 0 || large < largeBatchesMax && !p.Replies.HalfUsed()
	if p.Replies.Exhausted() {
		d.exhausted = p.Replies
	}
	return d
}

// gather returns a new batch of the queued requests for which there is room, nil if there are none.
func (p *Producer) gather() *batch {
	q := &p.queue
	if q.len == 0 {
		return nil
	}
	d := p.newDraft()
	if q.next() == nil {
		p.gatherInOrder(d)
	}
	if q.next() != nil || len(q.byKey) > 1 {
		for q.ready.first != nil {
			q.awaitTurn(q.ready.first)
		}
		p.gatherByTurns(d)
	}
	if len(d.requests) == 0 {
		return nil
	}
	for _, r := range d.requests {
		if r.guessed {
			q.claim(r) // it may return; only now, so that new scripts with one key share a batch
			if !time.Now().Before(p.strictEnd) {
				r.newVote = r.voteScript()
			}
		}
	}
	return &d.batch
}

// gatherInOrder adds the new requests in the order of their arrival, up to the first one for which there is no room.
func (p *Producer) gatherInOrder(d *draft) {
	q := &p.queue
	for r := q.ready.first; r != nil; r = q.ready.first {
		p.reweigh(r)
		switch {
		case q.isBlocked(r):
			q.blocked.pushBack(r)
		case d.hasRoomFor(r):
			p.add(d, r)
		default:
			return
		}
	}
}

// gatherByTurns adds the first request of the flow whose turn it is, until there is no room for that of any flow.
func (p *Producer) gatherByTurns(d *draft) {
	q := &p.queue
	var aside []*flow
	for f := q.next(); f != nil; f = q.next() {
		r := f.waiting.first
		p.reweigh(r)
		switch {
		case r.flow != f:
			q.awaitTurn(r)
		case q.isBlocked(r):
			q.blocked.pushBack(r)
		case d.hasRoomFor(r):
			q.endTurn()
			p.add(d, r)
			q.schedule(f)
		default:
			aside = append(aside, q.setAside())
		}
	}
	q.putBack(aside)
}

// reweigh updates the weight and the flow of a queued request whose scripts were new or heavy: they may have run meanwhile.
func (p *Producer) reweigh(r *request) {
	if !r.guessed && r.cost*instructionWeight <= lightMax {
		return
	}
	q, before, weight := &p.queue, r.flow, r.weight
	p.costs.estimate(r)
	r.flow = q.flowOf(r.flowKey())
	q.count(r.flow, 1, r.weight, 0)
	q.count(before, -1, -weight, 0) // afterwards, so that a flow that keeps the request is never idle
}

// add moves a request from the queue into a batch.
func (p *Producer) add(d *draft, r *request) {
	r.unlink()
	p.queue.countSent(r, 1)
	p.countQueued(r, -1)
	r.batch = &d.batch
	if r.mayReturn() {
		p.queue.claim(r)
	} else {
		p.queue.release(r, 0)
	}
	d.weight[r.flow.class] += r.weight
	d.large = d.large || r.large
	d.requests = append(d.requests, r)
}

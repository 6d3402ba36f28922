package producer

import (
	"slices"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/schedule"
	"github.com/redfence/redfence/server/replica/internal/schedule/queue"
)

const (
	// ackedMax is how many acknowledged request ids a batch carries.
	ackedMax = 10_000
	// SeatBatchesMax is how many batches may be in flight where BatchesInFlight does not apply. It is below fsm.CachedBatches.
	SeatBatchesMax = schedule.BatchesMax
)

// NextBatch returns the next batch for a route, or nil if there is none. A batch has at most 5 MiB beside its largest request.
func (p *Producer) NextBatch(route Route) *fsm.Batch {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.route != route || p.id == 0 {
		return nil
	}
	for _, b := range p.inflight {
		if !b.sent {
			p.Counters.BatchesResent.Add(1)
			return p.send(b)
		}
	}
	o := p.observe()
	if p.queue.IsFull(&o, p.Overdue, p.BatchesInFlight) {
		return nil
	}
	requests, load := p.queue.Gather(&o)
	if len(requests) == 0 && !p.waits.urgent {
		return nil
	}
	b := &batch{Load: load, number: p.next, nonce: newNonce(), requests: requests, acked: p.waits.takeAcked()}
	for _, r := range requests {
		callerOf(r).batch = b
	}
	p.inflight = append(p.inflight, b)
	b.known = p.inflight[0].number - 1
	p.next++
	p.countQueued()
	return p.send(b)
}

// observe returns what the queue needs for its next decision. The lock is held.
func (p *Producer) observe() queue.Observation {
	p.loads = p.loads[:0]
	for _, b := range p.inflight {
		p.loads = append(p.loads, b.Load)
	}
	return queue.Observation{
		Now: time.Now(), InFlight: p.loads, LastResult: p.lastResult, Replies: p.Replies,
	}
}

// send marks a batch as sent and returns its encoding for the log.
func (p *Producer) send(b *batch) *fsm.Batch {
	b.sent, b.retried, b.exposed = true, b.exposed, true
	p.Counters.BatchesSent.Add(1)
	out := &fsm.Batch{Producer: p.id, Sequence: b.number, Nonce: b.nonce, Acked: b.known, AckedRequests: b.acked}
	if len(b.requests) > 0 && !slices.ContainsFunc(b.requests, func(r *queue.Request) bool { return !callerOf(r).abandoned }) {
		out.Cancel = true
		p.Counters.BatchesCancelled.Add(1)
		return out
	}
	commands := 0
	for _, r := range b.requests {
		commands += len(r.Cmds)
	}
	out.Clients, out.Commands = make([]fsm.Client, 0, len(b.requests)), make([]fsm.Command, 0, commands)
	for _, r := range b.requests {
		out.Clients = append(out.Clients, r.Client)
		for i := range r.Cmds {
			c := r.Cmds[i]
			p.waits.noteSent(c.RequestID)
			c.Client = uint32(len(out.Clients) - 1)
			out.Commands = append(out.Commands, c)
		}
	}
	return out
}

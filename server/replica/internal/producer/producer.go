package producer

import (
	"slices"
	"sync"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/counters"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica/internal/schedule/queue"
)

// Config has the settings of a Producer, and what it needs of its node.
type Config struct {
	// QueueBytes and QueueCommands limit the commands that wait to be sent, and BatchesInFlight the batches without a result.
	QueueBytes      int64
	QueueCommands   int
	BatchesInFlight int
	// Overdue is after how long a result is overdue at the latest. BatchesInFlight applies only then, and SeatBatchesMax before.
	Overdue time.Duration
	// NoLeaderWait is how long a command waits for a leader, and AnswerWait how much longer it waits for its result while there is
	// a leader.
	NoLeaderWait time.Duration
	AnswerWait   time.Duration

	Node     string          // its id
	Stop     <-chan struct{} // closed when the node begins to close
	Replies  *memory.Budget
	Counters *counters.Counters
	// Closed returns nil while the node serves, else the error for a command that was not executed.
	Closed func() error
	// NeedID asks for a new producer id, which arrives by SetID.
	NeedID func()
	// RolledBack is called, unless it is nil, when the producer finds that its memory was rolled back: see rollback.go.
	RolledBack func()
	// Fate returns what the state machine has recorded about a blocking command (such as BLPOP) that waits there.
	Fate func(producer, sequence, requestID uint64) (fsm.Fate, fsm.Answer)
}

// Route is where the batches go: a term of this node, or the connection to the leader. It calls NextBatch. Notify tells it that
// there may be a batch; it must return at once.
type Route interface{ Notify() }

// Producer sends the commands of this node's clients in numbered batches. Each start of the node is another producer, with an id from
// the state machine. These rules keep a command from running twice, and from being reported as not executed if it may have run:
//
//   - A number that was sent is never skipped. The batch is sent again, with the same commands, until its result is known. If
//     no caller waits for it any more, it is sent as a cancellation.
//   - A caller may be told "not executed", and its commands removed, only while their batch is certainly in no log and with no
//     leader.
type Producer struct {
	Config

	mu         sync.Mutex
	id         uint64 // given by the state machine; 0 while there is none
	next       uint64 // number of the next batch
	inflight   []*batch
	loads      []queue.Load  // reused by observe
	queue      *queue.Queue  // requests in no batch yet
	lastQueued time.Time     // when the newest one began
	lastResult time.Duration // how long the last batch waited for its result
	route      Route         // nil if there is none
	lostRoute  time.Time     // when route became nil
	waits      waits         // blocking commands that wait in the state machine
	closed     bool          // the node closes
}

// New returns a producer without an id and without a route.
func New(c Config) *Producer {
	p := &Producer{Config: c, queue: queue.New(), next: 1, waits: waits{open: map[uint64]*Wait{}}}
	c.Replies.OnRoom(p.notify)
	return p
}

// notify tells the present route that there may be a batch. It must be called without the lock.
func (p *Producer) notify() {
	p.mu.Lock()
	route := p.route
	p.mu.Unlock()
	if route != nil {
		route.Notify()
	}
}

// submit puts a request into the queue.
func (p *Producer) submit(r *request) error {
	p.queue.Costs.Weigh(&r.Request)
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return ErrClosed
	}
	if !p.queue.Push(&r.Request, p.QueueBytes, p.QueueCommands) {
		p.mu.Unlock()
		return ErrTooBusy
	}
	r.batch, r.abandoned = nil, false
	p.countQueued()
	p.lastQueued = r.began
	route := p.route
	p.mu.Unlock()
	if route != nil {
		route.Notify()
	}
	return nil
}

// Queued returns how many calls are in no batch yet, of the shared port and of seats.
func (p *Producer) Queued() (shared, seats int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.queue.Requests - p.queue.OnSeats, p.queue.OnSeats
}

// LastQueued returns when the newest request began. No command of a batch that was taken is younger.
func (p *Producer) LastQueued() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lastQueued
}

// countQueued updates the metrics after a change of the queue. The lock is held.
func (p *Producer) countQueued() {
	p.Counters.QueueCommands.Store(int64(p.queue.Commands))
	p.Counters.QueueBytes.Store(p.queue.Bytes)
}

// SetRoute sets the place where batches go. Every batch without a result is sent again there.
func (p *Producer) SetRoute(route Route) {
	p.mu.Lock()
	if p.route == route {
		p.mu.Unlock()
		return
	}
	p.setRoute(route)
	p.mu.Unlock()
	route.Notify()
}

// ClearRoute removes a route, if it is the present one.
func (p *Producer) ClearRoute(route Route) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.route == route {
		p.setRoute(nil)
		p.lostRoute = time.Now()
	}
}

// setRoute changes the route. The new one owes no results yet.
func (p *Producer) setRoute(route Route) {
	p.route = route
	for _, b := range p.inflight {
		b.sent = false
	}
}

// HasRoute returns true if batches are sent at present.
func (p *Producer) HasRoute() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.route != nil && p.id != 0
}

// hadNoRouteFor returns true if there has been no route for at least d, or never one.
func (p *Producer) hadNoRouteFor(d time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.route == nil && time.Since(p.lostRoute) >= d
}

// SetID sets the id under which batches are numbered from 1. It does nothing if there is an id, or if id is 0.
func (p *Producer) SetID(id uint64) {
	p.mu.Lock()
	if p.id != 0 || id == 0 {
		p.mu.Unlock()
		return
	}
	p.id, p.next = id, 1
	p.mu.Unlock()
	p.notify()
}

// HasID returns true if the producer has an id.
func (p *Producer) HasID() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.id != 0
}

// LastBatch returns the sequence number of the newest batch and the id that it was sent under. The id is 0 while there is none.
func (p *Producer) LastBatch() (id, number uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.id, p.next - 1
}

// Lost is called by a route that will return no result for a batch. id is the producer id that the batch was sent under.
// notProposed says that this copy of the batch is in no log, and never will be.
func (p *Producer) Lost(route Route, id, number uint64, notProposed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.route != route || p.id != id {
		return
	}
	for _, b := range p.inflight {
		if b.number == number && b.sent {
			b.sent = false
			if notProposed {
				b.exposed = b.retried
			}
		}
	}
}

// Pending returns the number of the oldest batch whose result a route owes, and false if there is none.
func (p *Producer) Pending(route Route) (oldest uint64, owed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.route != route {
		return 0, false
	}
	for _, b := range p.inflight {
		if b.sent {
			return b.number, true
		}
	}
	return 0, false
}

// OldestBatch returns the number of the oldest batch without a result, on whatever route, and false if there is none.
func (p *Producer) OldestBatch() (number uint64, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.inflight) == 0 {
		return 0, false
	}
	return p.inflight[0].number, true
}

// Applied takes the results of an entry from this node's state machine. It returns the number of clients' commands that got their replies
// from it, because the leader's result had not arrived. Only the goroutine that applies entries may call it.
func (p *Producer) Applied(res *fsm.Result) (replies int) {
	for i := range res.Woken {
		if p.woken(&res.Woken[i]) {
			replies++
		}
	}
	for i := range res.Batches {
		replies += p.resolve(&res.Batches[i])
	}
	return replies
}

// Resolve takes the result of a batch. Results may come more than once, from this node's state machine and from the leader;
// those of other producers only tell whether deferrals are to be expected.
func (p *Producer) Resolve(res *fsm.BatchResult) { p.resolve(res) }

// resolve is Resolve, and returns the number of clients' commands that it has answered.
func (p *Producer) resolve(res *fsm.BatchResult) (replies int) {
	p.mu.Lock()
	if res.Producer != p.id || p.id == 0 {
		p.mu.Unlock()
		return 0
	}
	if res.Status == fsm.Closed {
		p.dropID()
		return 0
	}
	i := slices.IndexFunc(p.inflight, func(b *batch) bool { return b.number == res.Sequence })
	var b *batch
	if i >= 0 {
		b = p.inflight[i]
	}
	if p.isForeign(res, b) {
		p.dropReusedID()
		return 0
	}
	if b == nil {
		p.mu.Unlock()
		return 0
	}
	if res.Status == fsm.Refused {
		// An earlier number is missing. This batch is sent again after it; every later one is refused, too.
		b.sent = false
		p.mu.Unlock()
		p.notify()
		return 0
	}
	p.inflight, p.lastResult = slices.Delete(p.inflight, i, i+1), time.Since(b.Made)
	for i, answers := 0, knownAnswers(res); i < len(b.requests); i++ {
		var own []fsm.Answer
		r := callerOf(b.requests[i])
		own, answers = r.answersIn(answers)
		if r.abandoned {
			own = nil
		}
		p.queue.Answered(&r.Request, own)
		if r.Client.User != fsm.System {
			replies += countReplies(own)
		}
	}
	p.mu.Unlock()
	p.finish(b, res)
	p.notify()
	return replies
}

// countReplies returns how many answers are final. A command that waits or is deferred gets its reply from a later entry.
func countReplies(answers []fsm.Answer) (replies int) {
	for i := range answers {
		if !fsm.IsWaiting(&answers[i]) && !fsm.Deferred(&answers[i]) {
			replies++
		}
	}
	return replies
}

// knownAnswers returns the answers of a batch, nil if its outcome is unknown.
func knownAnswers(res *fsm.BatchResult) []fsm.Answer {
	if res.Status != fsm.Done {
		return nil
	}
	return res.Answers
}

// finish passes the answers of a batch to the callers of its requests.
func (p *Producer) finish(b *batch, res *fsm.BatchResult) {
	answers := knownAnswers(res)
	for _, queued := range b.requests {
		r := callerOf(queued)
		var own []fsm.Answer
		own, answers = r.answersIn(answers)
		if own == nil {
			r.finish(nil, ErrUnknownOutcome)
			continue
		}
		p.queue.Costs.Learn(queued, own)
		p.noteWaits(r, own, res.Producer, res.Sequence)
		r.finish(own, nil)
	}
}

// dropID drops the id, which the state machine has closed. The batches that were sent may have been executed; the others are
// sent under the next id. It unlocks p.mu.
func (p *Producer) dropID() {
	old := p.inflight
	lost := p.waits.lose(p.id)
	p.inflight, p.id = nil, 0
	var unknown []*request
	for _, b := range slices.Backward(old) {
		for _, queued := range slices.Backward(b.requests) {
			if r := callerOf(queued); b.exposed || r.abandoned {
				p.queue.Answered(queued, nil)
				unknown = append(unknown, r)
			} else {
				r.batch = nil
				p.queue.Return(queued)
			}
		}
	}
	p.countQueued()
	p.mu.Unlock()
	for _, r := range unknown {
		r.finish(nil, ErrUnknownOutcome)
	}
	for _, w := range lost {
		w.onAnswer()
	}
	p.NeedID()
}

// withdraw removes a request whose caller doesn't want to wait any longer. It returns true if the request was not executed
// and never will be. Otherwise the caller may call it again, unless abandon is set.
func (p *Producer) withdraw(r *request, abandon bool) (notExecuted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case r.batch == nil:
		p.queue.Withdraw(&r.Request, nil)
		p.countQueued()
		return true
	case !r.batch.exposed:
		r.batch.requests = slices.DeleteFunc(r.batch.requests, func(x *queue.Request) bool { return x == &r.Request })
		p.queue.Withdraw(&r.Request, &r.batch.Load)
		return true
	}
	r.abandoned = r.abandoned || abandon
	return false
}

// leave ends the claims of a request whose caller will not submit it again. The request is not queued.
func (p *Producer) leave(r *request) {
	p.mu.Lock()
	hadClaims := p.queue.Leave(&r.Request)
	p.mu.Unlock()
	if hadClaims {
		p.notify()
	}
}

package queue

import (
	"iter"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

// Queue has the requests that are in no batch yet. Each is in one list: it enters at the back of ready, and may go on to blocked or to
// the list of its flow. Before it leaves ready for another list it claims its keys (see order.go), so the order per key doesn't depend on
// which list a batch takes from first.
//
// Only Costs is safe for concurrent use.
type Queue struct {
	Costs *Costs
	Usage

	flows
	ready   list // no batch has passed over them yet
	blocked list // wait for an older request with one of their keys

	arrivals uint64          // number of the newest request
	keys     map[key]*claims // empty while no request is held back
}

// Usage counts what a queue holds.
type Usage struct {
	Requests int
	OnSeats  int // requests that came through seats
	Commands int
	Bytes    int64
	Claims   int // including those of requests in flight
}

// New returns an empty queue.
func New() *Queue { return &Queue{Costs: newCosts(), flows: flows{byKey: map[flowKey]*flow{}}} }

// Push adds a request after Costs.Weigh, or returns false if that exceeds a limit. A light flow with little in the queue is not refused for
// what others have queued. A request that returns with the rest of its commands keeps its number and its claims.
func (q *Queue) Push(r *Request, bytesMax int64, commandsMax int) bool {
	r.flow = q.flowOf(r.flowKey())
	fits := q.Commands == 0 || q.Bytes+int64(r.size) <= bytesMax && q.Commands+len(r.Cmds) <= commandsMax
	if !fits && (r.flow.class != light || r.flow.weight >= schedule.LightMax) {
		return false
	}
	if r.arrival == 0 {
		q.arrivals++
		r.arrival = q.arrivals
	}
	q.ready.pushBack(r)
	q.countQueued(r, 1)
	return true
}

// Withdraw removes a request from its batch, or from the queue if that is nil. It keeps its claims until Leave.
func (q *Queue) Withdraw(r *Request, from *Load) {
	if from == nil {
		r.unlink()
		q.countQueued(r, -1)
		return
	}
	from.weight[r.flow.class] -= r.weight
	q.countSent(r, -1)
}

// Return puts a request back at the front, since its batch will never run.
func (q *Queue) Return(r *Request) {
	q.countQueued(r, 1)
	q.countSent(r, -1)
	q.claim(r)
	q.ready.pushFront(r)
}

// Answered takes the result of a request in flight. answers is nil if the outcome is unknown, or the caller has left. The commands that
// were not executed keep their place until the caller pushes them or leaves.
func (q *Queue) Answered(r *Request, answers []fsm.Answer) {
	q.countSent(r, -1)
	done := Executed(answers)
	if answers == nil || done == len(r.Rest) {
		q.release(r, 0)
		return
	}
	r.Rest = r.Rest[done:]
	q.release(r, len(r.Rest))
	q.claim(r)
	r.tooCostly = done < len(answers) && !(r.behind > 0 && answers[done].Cost == 0)
}

// Leave ends the claims of a request that is not queued and will not be pushed again. It returns true if there were any.
func (q *Queue) Leave(r *Request) bool {
	had := len(r.claims) > 0
	q.release(r, 0)
	return had
}

// IsIdle returns true if nothing is left of any request, queued or in flight.
func (q *Queue) IsIdle() bool {
	return q.Usage == Usage{} && q.keys == nil && q.owed == 0 && len(q.byKey) <= 1 && (q.last == nil || q.last.isIdle() && q.last.weight == 0)
}

// All yields the requests. It doesn't allow changes of the queue.
func (q *Queue) All() iter.Seq[*Request] {
	return func(yield func(*Request) bool) {
		lists := []*list{&q.ready, &q.blocked}
		for _, f := range q.turns {
			lists = append(lists, &f.waiting)
		}
		for _, l := range lists {
			for r := l.first; r != nil; r = r.next {
				if !yield(r) {
					return
				}
			}
		}
	}
}

func (q *Queue) countQueued(r *Request, sign int) {
	q.count(r.flow, sign, sign*r.weight, 0)
	q.Requests += sign
	q.Commands += sign * len(r.Cmds)
	q.Bytes += int64(sign * r.size)
	if len(r.Cmds) > 0 && r.Cmds[0].Space != fsm.SharedSpace {
		q.OnSeats += sign
	}
}

// awaitTurn moves a request to the back of its flow, where only requests with other keys overtake it.
func (q *Queue) awaitTurn(r *Request) {
	q.claim(r)
	r.flow.waiting.pushBack(r)
	q.schedule(r.flow)
}

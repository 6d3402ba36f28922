package producer

import "iter"

// queue has the requests that are in no batch yet. Each is in one list: it enters at the back of ready, and may go on to blocked or to
// the list of its flow. Before it leaves ready for another list it claims its keys (see order.go), so the order per key doesn't depend on
// which list a batch takes from first. The producer's lock guards it.
type queue struct {
	flows
	ready   list // no batch has passed over them yet
	blocked list // wait for an older request with one of their keys
	len     int  // number of requests

	arrivals uint64          // number of the newest request
	keys     map[key]*claims // empty while no request is held back
	claimed  int             // number of the claims in keys
}

// all yields the requests. It doesn't allow changes of the queue.
func (q *queue) all() iter.Seq[*request] {
	return func(yield func(*request) bool) {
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

// push adds a request. One that returns with the rest of its commands keeps its number and its claims.
func (q *queue) push(r *request) {
	if r.arrival == 0 {
		q.arrivals++
		r.arrival = q.arrivals
	}
	q.ready.pushBack(r)
}

// awaitTurn moves a request to the back of its flow, where only requests with other keys overtake it.
func (q *queue) awaitTurn(r *request) {
	q.claim(r)
	r.flow.waiting.pushBack(r)
	q.schedule(r.flow)
}

// list is a doubly linked list of requests. Unlike container/list it allocates nothing.
type list struct {
	first, last *request
}

// links is the place of a request in a list.
type links struct {
	list       *list // nil if the request is not queued
	prev, next *request
}

// pushBack moves a request to the back of l, from the list that it is in, if any.
func (l *list) pushBack(r *request) {
	r.unlink()
	l.insert(r, l.last, nil)
}

// pushFront is like pushBack, for the front.
func (l *list) pushFront(r *request) {
	r.unlink()
	l.insert(r, nil, l.first)
}

func (l *list) insert(r, prev, next *request) {
	r.links = links{l, prev, next}
	l.join(prev, r)
	l.join(r, next)
}

// join makes b follow a. nil stands for an end of the list.
func (l *list) join(a, b *request) {
	if a == nil {
		l.first = b
	} else {
		a.next = b
	}
	if b == nil {
		l.last = a
	} else {
		b.prev = a
	}
}

// unlink removes a request from its list, if it is in one.
func (r *request) unlink() {
	if l := r.list; l != nil {
		l.join(r.prev, r.next)
		r.links = links{}
	}
}

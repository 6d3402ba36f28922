package producer

// queue has the requests that are in no batch yet. Each is in one list, by what it waits for. A request enters at the back of
// ready. Before it leaves that list for another one it claims its keys (see order.go), so the order per key doesn't depend on
// which list a batch takes from first. The producer's lock guards it.
type queue struct {
	ready     list // wait for room in a batch
	expensive list // wait until no other expensive script is in flight
	large     list // wait for room in the budget of replies
	blocked   list // wait for an older request with one of their keys

	arrivals uint64          // number of the newest request
	keys     map[key]*claims // empty while no request is held back
	claimed  int             // number of the claims in keys
}

// lists returns all lists of the queue.
func (q *queue) lists() [4]*list { return [...]*list{&q.ready, &q.expensive, &q.large, &q.blocked} }

// len returns the number of requests.
func (q *queue) len() int { return q.ready.len + q.expensive.len + q.large.len + q.blocked.len }

// push adds a request. One that returns with the rest of its commands keeps its number and its claims.
func (q *queue) push(r *request) {
	if r.arrival == 0 {
		q.arrivals++
		r.arrival = q.arrivals
	}
	q.ready.pushBack(r)
}

// hold moves a request to the back of a list, where only requests with other keys overtake it.
func (q *queue) hold(r *request, l *list) {
	q.claim(r)
	l.pushBack(r)
}

// list is a doubly linked list of requests. Unlike container/list it allocates nothing.
type list struct {
	first, last *request
	len         int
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
	l.len++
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
		l.len--
		r.links = links{}
	}
}

package queue

// list is a doubly linked list of requests. Unlike container/list it allocates nothing.
type list struct {
	first, last *Request
}

// links is the place of a request in a list.
type links struct {
	list       *list // nil if the request is not queued
	prev, next *Request
}

// pushBack moves a request to the back of l, from the list that it is in, if any.
func (l *list) pushBack(r *Request) {
	r.unlink()
	l.insert(r, l.last, nil)
}

// pushFront is like pushBack, for the front.
func (l *list) pushFront(r *Request) {
	r.unlink()
	l.insert(r, nil, l.first)
}

func (l *list) insert(r, prev, next *Request) {
	r.links = links{l, prev, next}
	l.join(prev, r)
	l.join(r, next)
}

// join makes b follow a. nil stands for an end of the list.
func (l *list) join(a, b *Request) {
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
func (r *Request) unlink() {
	if l := r.list; l != nil {
		l.join(r.prev, r.next)
		r.links = links{}
	}
}

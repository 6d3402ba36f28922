package client

import (
	"container/list"
	"slices"
	"sync"
)

// queues lets the waiters of a Client find each other. Only the cluster's queue decides which of them gets a lock. The zero value is ready.
type queues struct {
	mu     sync.Mutex
	byName map[string]*queue
}

// queue has the waiters for one name.
type queue struct {
	// order holds a *waiter for each waiter, oldest first. A MultiLock is only in the order of its lowest name.
	order list.List
	// all holds the waiters for the name, including those that have given up, until their clean-up has ended.
	all map[*waiter]bool
	// released wakes one poller after a release by this client.
	released chan struct{}
}

// position is the state of a waiter in queues, whose mutex guards it.
type position struct {
	// element is the waiter's element in queue.order, or nil.
	element   *list.Element
	lastPlace *place
	polling   bool
	// offered is true if the waiter has been given an offer, and has not yet seen it fail.
	offered bool
}

// has reports whether a name has a waiter.
func (qs *queues) has(name string) bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	return qs.byName[name] != nil && qs.byName[name].order.Len() > 0
}

// enter puts w behind the other waiters for its name.
func (qs *queues) enter(w *waiter) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if len(qs.byName) == 0 { // a map doesn't shrink
		qs.byName = map[string]*queue{}
	}
	for _, name := range w.names {
		if qs.byName[name] == nil {
			qs.byName[name] = &queue{all: map[*waiter]bool{}, released: make(chan struct{}, 1)}
		}
		qs.byName[name].all[w] = true
	}
	w.queue = qs.byName[w.name]
	w.element = w.queue.order.PushBack(w)
}

// leave takes w out of the order, if it is there. It gets no further offer.
func (qs *queues) leave(w *waiter) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if w.element != nil {
		w.wakeNext()
		w.queue.order.Remove(w.element)
		w.element = nil
	}
}

// forget removes a waiter that has left, and has no place or reservation in the cluster. w may be nil.
func (qs *queues) forget(w *waiter) {
	if w == nil {
		return
	}
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if !w.queue.all[w] {
		return
	}
	for _, name := range w.names {
		delete(qs.byName[name].all, w)
		if len(qs.byName[name].all) == 0 {
			delete(qs.byName, name)
		}
	}
	close(w.forgotten)
}

// settle records that w has asked for the place p or, if that is nil, polls.
func (qs *queues) settle(w *waiter, p *place) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	w.lastPlace, w.polling = p, p == nil
	w.wakeNext()
}

func (w *waiter) wakeNext() {
	if next := w.element.Next(); next != nil {
		notify(next.Value.(*waiter).moved)
	}
}

// inTurn reports whether w can join the cluster's queue without overtaking the waiter before it. If w has lost its place in a pause of the
// process, the reservation of that waiter may have expired, too.
func (qs *queues) inTurn(w *waiter) bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if w.element.Prev() == nil || w.polling {
		return true
	}
	before := w.element.Prev().Value.(*waiter)
	return before.polling || !before.lastPlace.lost() && (w.lastPlace == nil || !before.lastPlace.ended())
}

// displace gives up the place of w, whose join has failed, and those of the waiters that have joined behind it meanwhile. A node that is
// starting may refuse one join and accept the next.
func (qs *queues) displace(w *waiter) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	if w.polling {
		return
	}
	places := []*place{w.lastPlace}
	for e := w.element.Next(); e != nil && !e.Value.(*waiter).lastPlace.lost(); e = e.Next() {
		places = append(places, e.Value.(*waiter).lastPlace)
	}
	for _, p := range slices.Backward(places) { // otherwise the lock might be reserved for a later one
		p.leave()
	}
}

// offer gives an offer to the first waiter for one of the names that is in the cluster's queue through n. It may return nil.
func (qs *queues) offer(names []string, n *node) *offer {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	for _, name := range names {
		if qs.byName[name] == nil {
			continue
		}
		for e := qs.byName[name].order.Front(); e != nil; e = e.Next() {
			w := e.Value.(*waiter)
			if w.lastPlace == nil || w.lastPlace.conn.n != n {
				break
			}
			if !w.offered && !w.lastPlace.ended() && w.caller.Err() == nil {
				o := &offer{to: w, from: n, sent: n.c.now(), reply: make(chan result, 1)}
				w.offered = true
				w.offers <- o
				return o
			}
		}
	}
	return nil
}

// declined lets w have another offer.
func (qs *queues) declined(w *waiter) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	w.offered = false
}

// each calls f, with the mutex, for the queues of those names that have one.
func (qs *queues) each(names []string, f func(*queue)) {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	for _, name := range names {
		if q := qs.byName[name]; q != nil {
			f(q)
		}
	}
}

// released wakes a poller for each name.
func (qs *queues) released(names []string) { qs.each(names, func(q *queue) { notify(q.released) }) }

// abandoned returns a channel for each wait for the names whose caller has given up. It is closed after the clean-up.
func (qs *queues) abandoned(names []string) (forgotten []<-chan struct{}) {
	qs.each(names, func(q *queue) {
		for w := range q.all {
			if w.caller.Err() != nil {
				forgotten = append(forgotten, w.forgotten)
			}
		}
	})
	return forgotten
}

// wakeOwner lets the next waiter with the request's owner, which now holds the lock, pass the queue.
func (k *lockRequest) wakeOwner() {
	found := false
	k.c.queues.each(k.names, func(q *queue) {
		for e := q.order.Front(); e != nil && !found; e = e.Next() {
			if w := e.Value.(*waiter); w.owner == k.owner && w.caller.Err() == nil {
				found = true
				notify(w.ownerHolds)
			}
		}
	})
}

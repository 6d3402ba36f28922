package client

import (
	"cmp"
	"container/list"
	"fmt"
	"slices"
	"sync"
	"time"
)

// queues has the waiters of a Client: a FIFO queue for each name, or set of names. The head of a queue needs a slot to wait in the
// cluster, which takes a connection. Heads without one poll.
//
// A long slot is kept until the wait ends. A short one is passed on after waitShort, because a poll never gets a name that other clients
// queue for, and standbys may keep the long slots forever.
type queues struct {
	mu      sync.Mutex
	byKey   map[string]*list.List // of *waiter, never empty
	polling []*waiter             // the heads without a slot, oldest first
	free    []time.Duration       // slots, as the time that one command may wait, in ascending order
	byAge   bool                  // whether the last slot went to the oldest head
}

// waiter is a place in a queue. The mutex of queues guards it.
type waiter struct {
	k     *lockRequest
	key   string
	place *list.Element
	wake  chan struct{} // tells it to send a request now
	slot  time.Duration // 0 for none
	turns int           // slots that it has had
}

func newQueues() *queues {
	short, long := slices.Repeat([]time.Duration{waitShort}, shortWaitsMax), slices.Repeat([]time.Duration{waitMax}, waitsMax-shortWaitsMax)
	return &queues{byKey: map[string]*list.List{}, free: append(short, long...)}
}

// queueKey returns the same string for all orders of the same names.
func queueKey(names ...string) string {
	if len(names) == 1 {
		return ":" + names[0]
	}
	return fmt.Sprintf("%q", slices.Sorted(slices.Values(names)))
}

// has reports whether the names have a queue.
func (q *queues) has(names []string) bool {
	key := queueKey(names...)
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.byKey[key] != nil
}

// join adds a waiter to the end of its queue.
func (q *queues) join(k *lockRequest) *waiter {
	w := &waiter{k: k, key: queueKey(k.names...), wake: make(chan struct{}, 1)}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.byKey[w.key] == nil {
		q.byKey[w.key], q.polling = list.New(), append(q.polling, w)
		q.assign()
	}
	w.place = q.byKey[w.key].PushBack(w)
	if k.hold != "" { // its owner may hold the lock, and the waiters before it would then wait for it
		notify(w.wake)
	}
	return w
}

// leave removes a waiter. A head that was granted a read lock wakes the readers directly behind it.
func (q *queues) leave(w *waiter, granted bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	queue, head := q.byKey[w.key], w.place.Prev() == nil
	if queue.Remove(w.place); !head {
		return
	}
	if i := slices.Index(q.polling, w); i >= 0 {
		q.polling = slices.Delete(q.polling, i, i+1)
	}
	if queue.Len() == 0 {
		delete(q.byKey, w.key)
	} else {
		next := queue.Front().Value.(*waiter)
		q.polling = append(q.polling, next)
		notify(next.wake)
	}
	for e := queue.Front(); granted && w.k.shared && e != nil && e.Value.(*waiter).k.shared; e = e.Next() {
		notify(e.Value.(*waiter).wake)
	}
	q.vacate(w)
}

// rotate passes on the short slot of w.
func (q *queues) rotate(w *waiter) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.polling = append(q.polling, w)
	q.vacate(w)
}

// vacate frees the slot of w, if it has one. The caller holds mu.
func (q *queues) vacate(w *waiter) {
	if w.slot > 0 {
		q.free, w.slot = append(q.free, w.slot), 0
		slices.Sort(q.free)
	}
	q.assign()
}

// assign gives the free slots, long ones first, alternately to the oldest head, so that none starves, and to the one that has had the
// fewest, so that a new one needn't wait for all standbys. The caller holds mu.
func (q *queues) assign() {
	for len(q.free) > 0 && len(q.polling) > 0 {
		w := q.polling[0]
		if q.byAge = !q.byAge; !q.byAge {
			w = slices.MinFunc(q.polling, func(a, b *waiter) int { return cmp.Compare(a.turns, b.turns) })
		}
		i, last := slices.Index(q.polling, w), len(q.free)-1
		w.slot, q.free, q.polling = q.free[last], q.free[:last], slices.Delete(q.polling, i, i+1)
		w.turns++
		notify(w.wake)
	}
}

// state returns whether w is the head of its queue, its slot, and the number of heads that poll.
func (q *queues) state(w *waiter) (head bool, slot time.Duration, polling int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return w.place.Prev() == nil, w.slot, len(q.polling)
}

// wakeOwner wakes the waiters that have the owner of k, which now holds the lock.
func (q *queues) wakeOwner(k *lockRequest) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if queue := q.byKey[queueKey(k.names...)]; queue != nil {
		for e := queue.Front(); e != nil; e = e.Next() {
			if w := e.Value.(*waiter); w.k.owner == k.owner {
				notify(w.wake)
			}
		}
	}
}

// wakeHeads wakes the heads that wait for released names: for the same set, or for one of them.
func (q *queues) wakeHeads(names []string) {
	keys := []string{queueKey(names...)}
	for _, name := range names {
		keys = append(keys, queueKey(name))
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, key := range slices.Compact(keys) {
		if queue := q.byKey[key]; queue != nil {
			notify(queue.Front().Value.(*waiter).wake)
		}
	}
}

package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidwall/btree"

	"github.com/redfence/redfence/fsm/internal/datatype"
	"github.com/redfence/redfence/fsm/reply"
)

// A blocking command, such as BLPOP, is also executed exactly once (promise 6). If it finds nothing, its batch gets the answer Waits, and
// the command stays in the replicated state under a request id from its producer. The entry that makes one of its keys available serves
// it: in one step on every replica, the element leaves the key and the reply is stored under the request id. So a failover at any moment
// neither loses nor duplicates the element, and keeps the order of arrival.
//
// The node with the connection learns the reply from the leader or from its own replica, whichever is first. The reply stays cached until
// a batch of that node acknowledges the request id, because the node may receive a snapshot instead of the entry. Timeouts, CLIENT
// UNBLOCK and the loss of a node are entries too. The client gets nil only if that entry found the command unserved.
//
// One push could serve every waiter of a key, so an entry serves at most ServedMax, and fewer if their replies are large. The rest remain
// in the state and in snapshots. The next entry serves them before its own commands, and the leader proposes one at once if necessary. A
// later blocking command queues behind them, but an ordinary command such as LPOP takes what it finds. Freed locks are reserved by the
// same rules, and are granted to no other client while a waiter is left.
//
// As in Redis, an element is lost if it goes to a client that has just disconnected. A node notices a closed connection at once while its
// command waits. The leader notices a dead node after 2 s without a message, or when the node restarts, and ends its waits by an entry. A
// client that is still connected then gets WAITLOST. An element that goes to the dead node before that entry is lost.

// Waits is the answer to a command that begins to wait. Its reply comes later, as a Woken with the command's ticket. No client gets
// this answer.
var Waits = reply.Simple("WAITS")

// IsWaiting reports whether an answer is Waits.
func IsWaiting(a *Answer) bool { return a.Value.Kind == Waits.Kind && a.Value.Str == Waits.Str }

// waiter is a command that waits until one of its keys can serve it. The fields that a snapshot reads never change.
type waiter struct {
	arrival   uint64 // first come, first served
	producer  uint64 // id of the producer that sent the command
	requestID uint64 // unique for the producer: see Command.RequestID
	db        *database
	args      []string
	client    Client
	want      want
	// since is the lease clock at its arrival, if timed is set, and else that of the snapshot. A snapshot stores neither, so no entry's
	// effect or reply may depend on them.
	since int64
	timed bool
	// blockedAt is the index of the name at which State.blocked begins. No effect or charge may depend on it either.
	blockedAt int
	// lane is that of a command with a tag, else nil. A snapshot stores the relation with the lane.
	lane *lane
}

// want says what a blocking command waits for.
type want struct {
	keys []string
	kind valueKind // or lockQueue
	// take serves the command from a key that has a value of the kind.
	take func(c *datatype.Call, key string) reply.Value
	// session is the session that is to have the lock, 0 for none.
	session uint64
}

// waiterBytes is what a waiter counts for in memory, beside its arguments.
const waiterBytes = 500

func (w *waiter) bytes() int64 { return WaitCost(w.args) }

// WaitCost returns what a waiter with these arguments counts for in memory. Each argument may be a key with a queue of its own.
func WaitCost(args []string) int64 {
	n := int64(waiterBytes)
	for _, a := range args {
		n += recordBytes + int64(len(a))
	}
	return n
}

// place names a key of any database.
type place struct {
	db  uint16 // database.order
	key string
}

// queueID names the queue of the commands that wait for a kind of value under a key.
type queueID struct {
	place
	kind valueKind
}

// queue has the commands that wait for the same, by arrival.
type queue = btree.Map[uint64, *waiter]

// waitedKinds are the kinds of values that commands can wait for.
var waitedKinds = []valueKind{listKind, zsetKind}

// waiters has all commands that wait. The queues are derived from them.
type waiters struct {
	arrivals uint64 // the last one given
	all      *btree.Map[uint64, *waiter]
	queues   map[queueID]*queue
	kinds    map[valueKind]int // number of waiters by the kind that they want
	bytes    int64
	// ready has the keys that got a value and may serve a waiter, in this order: from the command at hand, and from earlier entries
	// that had no room to serve them. isReady has the same places.
	ready   []place
	isReady map[place]bool
	// freed has the locks that may have become free for a waiter. isFreed has the same places.
	freed     []place
	isFreed   map[place]bool
	bySession map[uint64]*queue // waiters for a lock of a session
	ended     []endedWait       // by the command at hand
}

func (ws *waiters) init() {
	ws.all = new(btree.Map[uint64, *waiter])
	ws.queues, ws.kinds, ws.isReady = map[queueID]*queue{}, map[valueKind]int{}, map[place]bool{}
	ws.isFreed, ws.bySession = map[place]bool{}, map[uint64]*queue{}
}

// add puts w at the end of the queues of its keys.
func (ws *waiters) add(w *waiter) {
	ws.all.Set(w.arrival, w)
	ws.bytes += w.bytes()
	ws.kinds[w.want.kind]++
	if id := w.want.session; id != 0 {
		if ws.bySession[id] == nil {
			ws.bySession[id] = new(queue)
		}
		ws.bySession[id].Set(w.arrival, w)
	}
	for _, key := range w.want.keys {
		id := queueID{place{w.db.order, key}, w.want.kind}
		q := ws.queues[id]
		if q == nil {
			q = new(queue)
			ws.queues[id] = q
		}
		q.Set(w.arrival, w)
	}
}

// remove takes w out of its queues, and deletes those that are empty then.
func (ws *waiters) remove(w *waiter) {
	if _, there := ws.all.Delete(w.arrival); !there {
		return
	}
	ws.bytes -= w.bytes()
	ws.kinds[w.want.kind]--
	if q := ws.bySession[w.want.session]; q != nil {
		q.Delete(w.arrival)
		if q.Len() == 0 {
			delete(ws.bySession, w.want.session)
		}
	}
	for _, key := range w.want.keys {
		id := queueID{place{w.db.order, key}, w.want.kind}
		q := ws.queues[id]
		if q == nil {
			continue // the command names the key twice
		}
		q.Delete(w.arrival)
		if q.Len() == 0 {
			delete(ws.queues, id)
		}
	}
}

// lockQueues returns a copy of the queues of locks, for reads of a ReadCopy.
func (ws *waiters) lockQueues() map[queueID]*queue {
	if ws.kinds[lockQueue] == 0 {
		return nil
	}
	out := map[queueID]*queue{}
	for id, q := range ws.queues {
		if id.kind == lockQueue {
			out[id] = q.Copy()
		}
	}
	return out
}

// full reports whether there is no room for a waiter of so many bytes, in all or in the queue of one of its keys.
func (ws *waiters) full(d *database, w *want, bytes int64) bool {
	if ws.all.Len() >= WaitersMax || ws.bytes+bytes > WaitersBytesMax {
		return true
	}
	for _, key := range w.keys {
		if q := ws.queues[queueID{place{d.order, key}, w.kind}]; q != nil && q.Len() >= WaitersKeyMax {
			return true
		}
	}
	return false
}

// left reports whether keys or locks are left that may serve a waiter.
func (ws *waiters) left() bool { return len(ws.ready) > 0 || len(ws.freed) > 0 }

// note remembers that r was put, if commands wait for its kind of value and for its key. Which waiters the key can serve is decided
// when the command has ended: the key may have a value of another kind by then.
func (ws *waiters) note(d *database, r *record) {
	if ws.kinds[r.kind] == 0 {
		return
	}
	p := place{d.order, r.key}
	if ws.isReady[p] {
		return
	}
	for _, kind := range waitedKinds {
		if ws.queues[queueID{p, kind}] != nil {
			ws.ready = append(ws.ready, p)
			ws.isReady[p] = true
			return
		}
	}
}

// unnote forgets the ready keys after the first n.
func (ws *waiters) unnote(n int) {
	for _, p := range ws.ready[n:] {
		delete(ws.isReady, p)
	}
	ws.ready = ws.ready[:n]
}

// WaitingProducer is an origin for which commands wait.
type WaitingProducer struct {
	ID       uint64
	Node     string
	Commands int
}

// WaitingProducers returns the origins for which commands wait, by id.
func (s *State) WaitingProducers() []WaitingProducer {
	var out []WaitingProducer
	for _, o := range s.producersByID {
		if n := o.waiting.Len(); n > 0 {
			out = append(out, WaitingProducer{o.id, o.node, n})
		}
	}
	slices.SortFunc(out, func(a, b WaitingProducer) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// waitFor makes the command at hand wait, once it has succeeded. It returns Waits, or an error if there is no room for another waiter.
func (c *call) waitFor(w want) reply.Value {
	if _, known := c.producer.waiting.Get(c.requestID); known {
		return errRequestTwice
	}
	bytes := WaitCost(c.args)
	switch {
	case bytes > WaiterBytesMax:
		return errWaitTooLarge
	case c.s.waiters.full(c.db, &w, bytes):
		return ErrWaitFull
	}
	c.waiter = newWaiter(c.spec, c.args, c.client)
	c.waiter.producer, c.waiter.requestID, c.waiter.db = c.producer.id, c.requestID, c.db
	return Waits
}

// newWaiter returns a waiter with copies of a command's arguments. It requires that they have been checked.
func newWaiter(spec *row, args []string, client *Client) *waiter {
	w := &waiter{client: client.Clone(), args: make([]string, len(args))}
	for i, a := range args {
		w.args[i] = strings.Clone(a)
	}
	w.want, _ = spec.want(w.args)
	return w
}

// enqueue adds w to the waiters. in is its lane, or nil. A resent command gets the place that it had.
func (s *State) enqueue(w *waiter, in *lane) {
	resent := in != nil && in.arrival != 0
	if resent {
		w.arrival = in.arrival
	} else {
		s.waiters.arrivals++
		w.arrival = s.waiters.arrivals
	}
	w.since, w.timed = s.clock.now, true
	s.waiters.add(w)
	s.producersByID[w.producer].waiting.Set(w.requestID, w)
	if in != nil {
		s.streams.beginWait(in, w)
	}
	if resent {
		s.noteQueueChanged(w)
	}
}

// unwait takes w out of its queues without serving it.
func (s *State) unwait(w *waiter) {
	s.waiters.remove(w)
	s.producersByID[w.producer].waiting.Delete(w.requestID)
	if w.lane != nil {
		s.streams.endWait(w.lane, s.moment())
	}
	s.noteQueueChanged(w)
}

// noteQueueChanged looks at the locks of w again: another waiter may be first now, and want less, such as SHARED or PERMITS.
func (s *State) noteQueueChanged(w *waiter) {
	if w.want.kind == lockQueue {
		for _, name := range w.want.keys {
			s.noteFreed(w.db, name)
		}
	}
}

// Waiting returns the number of commands that wait.
func (s *State) Waiting() int { return s.waiters.all.Len() }

// onSeats reports whether a command waits on a seat port.
func (ws *waiters) onSeats() bool {
	found := false
	ws.all.Scan(func(_ uint64, w *waiter) bool {
		found = w.db.space != SharedSpace
		return !found
	})
	return found
}

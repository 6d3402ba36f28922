package queue

import (
	"container/heap"
	"slices"

	"github.com/redfence/redfence/server/replica/internal/schedule"
)

// Requests are sent in the order of their arrival while the next batch has room for all. Otherwise flows take turns, by self-clocked
// fair queueing: each gets an equal share of weight, and a flow with a light request goes before one with a heavy request.

// class separates light requests from heavy ones, so that neither waits for room that the other has taken.
type class uint8

const (
	light class = iota
	heavy
	classes
)

// flowKey identifies the requests of one user that wait for the same resources.
type flowKey struct {
	user  string
	class class
	large bool // they need room in the budget of replies
}

// flow counts the requests with one flowKey, and has those of them that wait for its turn.
type flow struct {
	flowKey
	waiting list
	queued  int // requests in no batch, in whichever list
	weight  int // of those
	sent    int // requests in batches without a result

	scheduled bool  // it is in flows.turns, or set aside by gather
	turn      int64 // virtual time at which its first waiting request is due
}

// isOwed returns true if a request of the flow may be sent beyond the usual limits.
func (f *flow) isOwed() bool { return f.class == light && f.queued > 0 && f.sent < schedule.Guaranteed }

func (f *flow) isIdle() bool { return f.queued == 0 && f.sent == 0 }

// turns is a heap of flows, with the one whose turn it is first.
type turns []*flow

func (h turns) Len() int           { return len(h) }
func (h turns) Less(i, j int) bool { return h[i].turn < h[j].turn }
func (h turns) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *turns) Push(x any)        { *h = append(*h, x.(*flow)) }

func (h *turns) Pop() any {
	last := len(*h) - 1
	f := (*h)[last]
	*h = slices.Delete(*h, last, last+1)
	return f
}

// flows has the flows that have requests.
type flows struct {
	byKey map[flowKey]*flow
	last  *flow // stays in byKey while it is idle, so that a single user needs no allocation and no lookup
	owed  int   // number of flows for which isOwed is true
	turns turns // flows with waiting requests; one may have lost them since
	now   int64 // virtual time: the latest turn that was taken
}

// flowOf returns the flow for a key, which is new if the key has no requests.
func (fs *flows) flowOf(k flowKey) *flow {
	if fs.last != nil && fs.last.flowKey == k {
		return fs.last
	}
	if fs.last != nil && fs.last.isIdle() {
		delete(fs.byKey, fs.last.flowKey)
	}
	fs.last = fs.byKey[k]
	if fs.last == nil {
		fs.last = &flow{flowKey: k}
		fs.byKey[k] = fs.last
	}
	return fs.last
}

// countSent counts a request that enters a batch, or with -1 one that leaves it.
func (fs *flows) countSent(r *Request, sign int) { fs.count(r.flow, 0, 0, sign) }

// count adds to the counters of a flow, and forgets a flow without requests.
func (fs *flows) count(f *flow, queued, weight, sent int) {
	if f.isOwed() {
		fs.owed--
	}
	f.queued, f.weight, f.sent = f.queued+queued, f.weight+weight, f.sent+sent
	if f.isOwed() {
		fs.owed++
	}
	if f.isIdle() && f != fs.last {
		delete(fs.byKey, f.flowKey)
	}
}

// schedule gives a flow a turn for its first waiting request, unless it has one.
func (fs *flows) schedule(f *flow) {
	if f.scheduled || f.waiting.first == nil {
		return
	}
	f.scheduled, f.turn = true, fs.now+int64(f.waiting.first.weight)
	heap.Push(&fs.turns, f)
}

// next returns the flow whose turn it is, or nil if no request waits for one.
func (fs *flows) next() *flow {
	for len(fs.turns) > 0 {
		if f := fs.turns[0]; f.waiting.first != nil {
			return f
		}
		heap.Pop(&fs.turns).(*flow).scheduled = false
	}
	return nil
}

// endTurn ends the turn of the flow that next has returned.
func (fs *flows) endTurn() {
	f := heap.Pop(&fs.turns).(*flow)
	f.scheduled, fs.now = false, max(fs.now, f.turn)
}

// setAside lets next pass over the flow that it has returned. The flow keeps its turn for putBack.
func (fs *flows) setAside() *flow { return heap.Pop(&fs.turns).(*flow) }

func (fs *flows) putBack(aside []*flow) {
	for _, f := range aside {
		heap.Push(&fs.turns, f)
	}
}

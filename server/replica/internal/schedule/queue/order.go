package queue

import (
	"container/heap"
	"iter"
	"slices"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

// Requests that name the same key enter batches in the order of their arrival.
//
// Requests that are sent in the order of their arrival need nothing for this. Any other one claims its keys, and so does a
// request that names a claimed key. A request is sent only if it is the oldest one that claims each of its keys. The oldest of
// all never waits for a key, so there is no deadlock.
//
// The claims end when the request enters a batch, since batches run in their order. They last until its result if it is likely to
// return: the state machine may defer an expensive script, and a pipeline may have further commands. Any other request that is deferred
// claims its keys when its result arrives.

// key is a name in a database. It has no keyspace: a name is one lock on the shared port and on all seats.
type key struct {
	db   uint8
	name string
}

// claim is the place of a request among those that name a key.
type claim struct {
	key     key
	request *Request
	left    int // commands of the request from the last one that names the key to its end
	index   int // in its heap
}

// claims is a heap of the claims of one key, with that of the oldest request first.
type claims []*claim

func (h claims) Len() int           { return len(h) }
func (h claims) Less(i, j int) bool { return h[i].request.arrival < h[j].request.arrival }

func (h claims) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *claims) Push(x any) {
	c := x.(*claim)
	c.index = len(*h)
	*h = append(*h, c)
}

func (h *claims) Pop() any {
	last := len(*h) - 1
	c := (*h)[last]
	*h = slices.Delete(*h, last, last+1)
	return c
}

// keysOf yields the keys that commands name, each with the index of its command, from the last command to the first.
func keysOf(cmds []fsm.Command) iter.Seq2[int, key] {
	return func(yield func(int, key) bool) {
		for i := len(cmds) - 1; i >= 0; i-- {
			for _, k := range commandKeys(&cmds[i]) {
				if !yield(i, k) {
					return
				}
			}
		}
	}
}

// commandKeys returns the keys that a command names: for a script its KEYS, for a MULTI also the watched ones.
func commandKeys(cmd *fsm.Command) []key {
	if cmd.Exec == nil {
		return appendKeys(nil, cmd.DB, cmd.Args)
	}
	var keys []key
	for _, w := range cmd.Exec.Watched {
		keys = append(keys, key{w.DB, w.Key})
	}
	for _, c := range cmd.Exec.Commands {
		keys = appendKeys(keys, c.DB, c.Args)
	}
	return keys
}

func appendKeys(keys []key, db uint8, args []string) []key {
	if len(args) == 0 {
		return keys
	}
	if spec := fsm.Find(args[0]); spec != nil {
		names, _ := spec.Keys(args)
		for _, name := range names {
			keys = append(keys, key{db, name})
		}
	}
	return keys
}

// isBlocked returns true if an older request claims a key of r. If r names a claimed key, it claims its own first.
func (q *Queue) isBlocked(r *Request) bool {
	if q.Claims > 0 && len(r.claims) == 0 {
		for _, k := range keysOf(r.Rest) {
			if q.keys[k] != nil {
				q.claim(r)
				break
			}
		}
	}
	if r.behind > 0 && r.isPooled() {
		q.withdrawBlocked(r)
	}
	return r.behind > 0
}

// withdrawBlocked withdraws the commands of a pooled request from the first one that may have to wait long for a key, since the clients of
// all others would wait with it.
func (q *Queue) withdrawBlocked(r *Request) {
	from := len(r.Rest)
	for i, k := range keysOf(r.Rest) {
		if h := q.keys[k]; h != nil && (*h)[0].request.arrival < r.arrival && q.isSlow((*h)[0].request) {
			from = i
		}
	}
	if from == len(r.Rest) {
		return
	}
	q.release(r, 0)
	r.Rest = slices.Clone(r.Rest)
	r.Cmds = r.Rest[:len(r.Cmds)]
	for i := min(from, len(r.Cmds)-1); i < len(r.Rest); i++ {
		r.Rest[i] = fsm.Withdrawn(&r.Rest[i])
	}
	q.claim(r)
}

// isSlow returns true if a request may keep its claims for long.
func (q *Queue) isSlow(r *Request) bool {
	return !r.isPooled() && (r.flow.class == heavy || r.large || r.list == &q.blocked)
}

// claim claims the keys of the commands that a request has left, unless it has claims.
func (q *Queue) claim(r *Request) {
	if len(r.claims) > 0 {
		return
	}
	seen := map[key]bool{}
	for i, k := range keysOf(r.Rest) {
		if q.Claims >= schedule.ClaimsMax && len(r.claims) >= schedule.ClaimsEach {
			return
		}
		if !seen[k] {
			seen[k] = true
			q.addClaim(&claim{key: k, request: r, left: len(r.Rest) - i})
		}
	}
}

func (q *Queue) addClaim(c *claim) {
	r, h := c.request, q.keys[c.key]
	switch {
	case h == nil:
		if q.keys == nil {
			q.keys = map[key]*claims{}
		}
		h = new(claims)
		q.keys[c.key] = h
	case (*h)[0].request.arrival < r.arrival:
		r.behind++
	default:
		(*h)[0].request.behind++
	}
	heap.Push(h, c)
	r.claims = append(r.claims, c)
	q.Claims++
}

// release ends the claims of a request, except those of its last keep commands. Requests that waited only for them go to the front
// of their flow: they are older than those that have not been looked at.
func (q *Queue) release(r *Request, keep int) {
	for n := len(r.claims); n > 0 && r.claims[n-1].left > keep; n-- {
		q.removeClaim(r.claims[n-1])
		r.claims = slices.Delete(r.claims, n-1, n)
	}
}

func (q *Queue) removeClaim(c *claim) {
	h, wasFirst := q.keys[c.key], c.index == 0
	heap.Remove(h, c.index)
	q.Claims--
	switch {
	case q.Claims == 0:
		q.keys = nil // a map doesn't shrink
	case len(*h) == 0:
		delete(q.keys, c.key)
	case !wasFirst:
		c.request.behind--
	default:
		next := (*h)[0].request
		next.behind--
		if next.behind == 0 && next.list == &q.blocked {
			next.flow.waiting.pushFront(next)
			q.schedule(next.flow)
		}
	}
}

package producer

import (
	"container/heap"
	"iter"
	"slices"
	"time"

	"github.com/redfence/redfence/fsm"
)

// Requests that name the same key run in the order of their arrival. A client whose acquire has timed out sends the release on
// another connection; if that ran first, the lock would stay for its whole lease.
//
// Requests that are sent in the order of their arrival need nothing for this. Any other one claims its keys, and so does a
// request that names a claimed key. A request is sent only if it is the oldest one that claims each of its keys. The oldest of
// all never waits for a key, so there is no deadlock.
//
// The claims end when the request enters a batch, since batches run in their order. They last until its result if it is likely to
// return: the state machine may defer a new or expensive script, and a pipeline may have further commands. Any other request that is
// deferred claims its keys when its result arrives, so only requests that were sent by then overtake it. Those of its own batch
// can overtake a new script, too.
//
// On a seat, further calls of a new script don't wait for its result: they are usually the rival votes of a race, and the leader needs
// them all to choose a winner. But one script may both acquire and release, so they do wait if a deferral is to be expected. Entries
// defer commands only behind expensive ones, and each node sees the results of all entries.

const (
	// claimsMax bounds the memory of all claims, at about 50 MB. Beyond it a request claims only claimsEach keys, and the order of
	// its other keys is not kept.
	claimsMax  = 1 << 18
	claimsEach = 8

	// strictOrderFor is how long after an expensive or deferred command of any node further deferrals are expected. It spans the pauses
	// of a job that runs every minute.
	strictOrderFor = 2 * time.Minute
)

// key is a name in a database. It has no keyspace: a name is one lock on the shared port and on all seats.
type key struct {
	db   uint8
	name string
}

// claim is the place of a request among those that name a key.
type claim struct {
	key     key
	request *request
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

// areRivalsOf returns true if all claims are of votes in flight that run the same new script as r.
func (h claims) areRivalsOf(r *request) bool {
	script := r.voteScript()
	return script != "" && !slices.ContainsFunc(h, func(c *claim) bool { return c.request.newVote != script })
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
func (q *queue) isBlocked(r *request) bool {
	if q.claimed > 0 && len(r.claims) == 0 {
		for _, k := range keysOf(r.rest) {
			if h := q.keys[k]; h != nil && !h.areRivalsOf(r) {
				q.claim(r)
				break
			}
		}
	}
	return r.behind > 0
}

// claim claims the keys of the commands that a request has left, unless it has claims.
func (q *queue) claim(r *request) {
	if len(r.claims) > 0 {
		return
	}
	seen := map[key]bool{}
	for i, k := range keysOf(r.rest) {
		if q.claimed >= claimsMax && len(r.claims) >= claimsEach {
			return
		}
		if !seen[k] {
			seen[k] = true
			q.addClaim(&claim{key: k, request: r, left: len(r.rest) - i})
		}
	}
}

func (q *queue) addClaim(c *claim) {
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
	q.claimed++
}

// release ends the claims of a request, except those of its last keep commands. Requests that waited only for them go to the front
// of their flow: they are older than those that have not been looked at.
func (q *queue) release(r *request, keep int) {
	for n := len(r.claims); n > 0 && r.claims[n-1].left > keep; n-- {
		q.removeClaim(r.claims[n-1])
		r.claims = slices.Delete(r.claims, n-1, n)
	}
}

func (q *queue) removeClaim(c *claim) {
	h, wasFirst := q.keys[c.key], c.index == 0
	heap.Remove(h, c.index)
	q.claimed--
	switch {
	case q.claimed == 0:
		q.keys = nil // a map doesn't shrink
	case len(*h) == 0:
		delete(q.keys, c.key)
	case !wasFirst:
		c.request.behind--
	default:
		next := (*h)[0].request
		if next.behind--; next.behind == 0 && next.list == &q.blocked {
			next.flow.waiting.pushFront(next)
			q.schedule(next.flow)
		}
	}
}

// answered updates the claims of a request whose batch has a result. answers is nil if the outcome is unknown. The commands that
// were not executed keep their place until the caller submits them or leaves.
func (q *queue) answered(r *request, answers []fsm.Answer) {
	r.newVote = ""
	done := executed(answers)
	if answers == nil || r.abandoned || done == len(r.rest) {
		q.release(r, 0)
		return
	}
	r.rest = r.rest[done:]
	q.release(r, len(r.rest))
	q.claim(r)
}

// executed returns the number of answers before the first deferred one.
func executed(answers []fsm.Answer) int {
	for i := range answers {
		if fsm.Deferred(&answers[i]) {
			return i
		}
	}
	return len(answers)
}

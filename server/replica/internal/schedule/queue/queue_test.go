package queue

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/internal/memory"
	"github.com/redfence/redfence/server/replica/internal/schedule"
)

func push(q *Queue, r *Request) *Request {
	q.Costs.Weigh(r)
	q.Push(r, 1<<30, 1<<30)
	return r
}

func request(seat uint8, args ...string) *Request {
	cmds := []fsm.Command{{Space: seat, Args: args}}
	return &Request{Cmds: cmds, Rest: cmds}
}

// TestOrderOfAKey has these steps: a command whose last word is its label, "batch" with the labels of the next batch, and results. "costly"
// is a deferral for the command's own cost, and "behind" one before it has run.
func TestOrderOfAKey(t *testing.T) {
	results := map[string]fsm.Answer{"done": {Cost: 1}, "costly": fsm.DeferredAnswer(1), "behind": fsm.DeferredAnswer(0)}
	const three = "eval s 1 k a; del k b; del k c; batch a b c; "
	for name, steps := range map[string]string{
		"rivals follow a new script":  "eval s 1 k a; batch a; eval s 1 k b; batch b; done a b",
		"followers return together":   three + "costly a; behind b c; del k d; batch a; batch; done a; batch b c d; done b c d",
		"costly ones return alone":    three + "costly a b; behind c; batch a; done a; batch b; done b; batch c; done c",
		"other keys pass":             "del k a; batch a; costly a; batch a; del k b; del j c; batch c; done a c; batch b; done b",
		"results arrive out of order": "del k a; batch a; del k b; batch b; behind b; costly a; batch a; done a; batch b; done b",
	} {
		q, requests := New(), map[string]*Request{}
		for step := range strings.SplitSeq(steps, ";") {
			words := strings.Fields(step)
			if answer, ok := results[words[0]]; ok {
				for _, label := range words[1:] {
					q.Answered(requests[label], []fsm.Answer{answer})
					if fsm.Deferred(&answer) {
						push(q, requests[label])
					}
				}
			} else if words[0] != "batch" {
				requests[words[len(words)-1]] = push(q, request(1, words...))
			} else {
				got, _ := q.Gather(&Observation{Replies: memory.NewBudget(1 << 30)})
				if !slices.EqualFunc(got, words[1:], func(r *Request, label string) bool { return r == requests[label] }) {
					t.Fatalf("%s: %q has %d other requests", name, step, len(got))
				}
			}
		}
		if !q.IsIdle() {
			t.Errorf("%s: %+v is left", name, q.Usage)
		}
	}
}

func TestBatchesInFlight(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		batches      int
		waited, last time.Duration
		seat         uint8
		user         string
		full         bool
	}{
		"few":             {batches: 2, waited: time.Hour},
		"distant leader":  {batches: 10, waited: 30 * ms, last: 10 * ms},
		"overdue":         {batches: 3, waited: 40 * ms, last: 10 * ms, full: true},
		"after a stall":   {batches: 3, waited: time.Second, last: time.Hour, full: true},
		"seat":            {batches: 3, waited: time.Hour, seat: 1},
		"another user":    {batches: 3, waited: time.Hour, user: "quiet"},
		"the upper limit": {batches: schedule.BatchesMax, last: ms, seat: 1, full: true},
	} {
		q, o := New(), &Observation{Replies: memory.NewBudget(1 << 30), LastResult: c.last}
		for range c.batches {
			push(q, request(0, "del", "k"))
			_, load := q.Gather(o)
			o.InFlight = append(o.InFlight, load)
		}
		r := request(c.seat, "del", "k")
		r.Client.User, o.Now = c.user, o.Now.Add(c.waited)
		push(q, r)
		if q.IsFull(o, time.Second, 3) != c.full {
			t.Errorf("%s: want full = %v", name, c.full)
		}
	}
}

// TestCommandsInOrderClaimNothing checks that the order per key takes no work while no request is held back.
func TestCommandsInOrderClaimNothing(t *testing.T) {
	q := New()
	push(q, request(0, "del", "k"))
	r := push(q, request(0, "del", "k"))
	if n := testing.AllocsPerRun(10, func() { q.isBlocked(r) }); n != 0 || q.Claims != 0 {
		t.Errorf("%v allocations and %d claims", n, q.Claims)
	}
}

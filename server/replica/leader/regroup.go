package leader

import (
	"slices"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/producer"
)

// Group commit for busy clients. Clients that send the next command as soon as they have a reply split into groups, which wait for each
// other's entries. 2 to 16 such clients lose a third of their throughput.
//
// Such a closed loop has about the same number of open calls at every commit, and the next entry waits until that many are open again. If
// requests arrive at random, the number varies, and entries rarely wait.

const (
	// steadyCommits is how many commits are compared.
	steadyCommits = 8
	// steadyPercent is how many calls each of them must have had, compared with their mean.
	steadyPercent = 70
	// An entry waits as long as a commit takes, up to returnMax, and returnTime more for each call that was answered.
	returnTime = 100 * time.Microsecond
	returnMax  = 2 * time.Millisecond
)

// calls counts commands or pipelines whose clients wait for the reply. No entry waits for the shared port of a distant follower.
type calls struct{ shared, seats, distant int }

func (c calls) plus(o calls) calls {
	return calls{c.shared + o.shared, c.seats + o.seats, c.distant + o.distant}
}
func (c calls) minus(o calls) calls { return c.plus(calls{-o.shared, -o.seats, -o.distant}) }

func callsOf(b *fsm.Batch, distant bool) (c calls) {
	for i := range b.Commands {
		switch cmd := &b.Commands[i]; {
		case i > 0 && cmd.Client == b.Commands[i-1].Client:
		case cmd.Space != fsm.SharedSpace:
			c.seats++
		case distant:
			c.distant++
		default:
			c.shared++
		}
	}
	return c
}

// openCalls has the number of open calls at each of the last commits.
type openCalls [steadyCommits]int

func (o *openCalls) add(open int) {
	copy(o[1:], o[:])
	o[0] = open
}

// steady returns the lowest number and the median, or zeros if the numbers vary.
func (o *openCalls) steady() (least, median int) {
	sorted, sum := *o, 0
	slices.Sort(sorted[:])
	for _, n := range sorted {
		sum += n
	}
	if sorted[0]*len(o)*100 < sum*steadyPercent {
		return 0, 0
	}
	return sorted[0], sorted[len(o)/2]
}

// queued returns the calls that are in no entry yet. stalled says that a follower can send no more until it has results.
func (t *Term) queued() (c calls, stalled bool) {
	c.shared, c.seats = t.l.Producer.Queued()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.submitted {
		c, stalled = c.plus(s.calls), stalled || s.from.batches.Load() >= producer.SeatBatchesMax
	}
	return c, stalled
}

// BeforeReplies is called for each applied entry, before its clients can send their next commands.
func (t *Term) BeforeReplies(res *fsm.Result) {
	t.noteExhaustion(res)
	c, _ := t.queued()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.behind = c
}

// regroup waits for the expected calls after an applied entry. The shared port doesn't wait for seats.
func (t *Term) regroup(f *flight) {
	t.mu.Lock()
	others := t.behind.plus(t.window.calls)
	t.mu.Unlock()
	if !f.sharesBudget { // once a round trip: entries in flight together have nearly the same calls open
		t.openShared.add(f.calls.shared + others.shared)
		t.openSeats.add(f.calls.seats + others.seats)
	}
	shared, _ := t.openShared.steady()
	_, seats := t.openSeats.steady() // a round that spans two entries lowers the count at the second
	if shared+others.distant <= 1 && seats <= 1 {
		return
	}
	t.waitWhile(t.returnLimit(f.calls.shared+f.calls.seats, others.shared+others.seats), func() bool {
		c, stalled := t.queued()
		all := c.plus(t.window.calls)
		return !stalled && (all.shared < shared || c.shared == 0 && all.seats < seats)
	})
}

// returnLimit returns how long an entry waits for the answered calls. The others have arrived during the commit. Clients that react to
// their replies come at least twice as fast, and a steady stream of independent requests doesn't.
func (t *Term) returnLimit(answered, others int) time.Duration {
	limit := min(min(t.lastCommit, returnMax)+time.Duration(answered)*returnTime, delayMax)
	if others > 0 {
		limit = min(limit, t.lastCommit*time.Duration(answered)/time.Duration(2*others))
	}
	return limit
}

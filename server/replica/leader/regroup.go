package leader

import (
	"slices"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica/producer"
)

// Group commit for busy clients. With a window of 1, clients that send the next command as soon as they have a reply split into two groups
// that take turns. Each command then waits for two commits, and 2 to 16 clients lose a third of their throughput.
//
// Such a closed loop has about the same number of open calls at every commit, and the next entry waits until that many have arrived. If
// requests arrive at random, the number varies, and no entry waits.

const (
	// steadyCommits is how many commits are compared.
	steadyCommits = 8
	// steadyPercent is how many calls each of them must have had, compared with their mean.
	steadyPercent = 70
)

// calls counts commands or pipelines whose clients wait for the reply.
type calls struct{ shared, seats int }

func (c calls) plus(other calls) calls { return calls{c.shared + other.shared, c.seats + other.seats} }

func callsOf(b *fsm.Batch) (c calls) {
	for i := range b.Commands {
		switch cmd := &b.Commands[i]; {
		case i > 0 && cmd.Client == b.Commands[i-1].Client:
		case cmd.Space == fsm.SharedSpace:
			c.shared++
		default:
			c.seats++
		}
	}
	return c
}

// openCalls has the number of open calls at each of the last commits.
type openCalls [steadyCommits]int

// expected records a commit, and returns how many calls the next entry should wait for.
func (o *openCalls) expected(open int) int {
	copy(o[1:], o[:])
	o[0] = open
	sum := 0
	for _, n := range o {
		sum += n
	}
	if least := slices.Min(o[:]); least*len(o)*100 >= sum*steadyPercent {
		return least
	}
	return 0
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
func (t *Term) BeforeReplies() {
	c, _ := t.queued()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.behind = c
}

// regroup waits for the expected calls after an applied entry. The shared port doesn't wait for seats.
func (t *Term) regroup(f *flight) {
	t.mu.Lock()
	open := f.calls.plus(t.behind)
	t.mu.Unlock()
	shared, seats := t.openShared.expected(open.shared), t.openSeats.expected(open.seats)
	if t.window.size > 1 || shared <= 1 && seats <= 1 {
		return
	}
	t.waitWhile(t.delayLimit(), func() bool {
		c, stalled := t.queued()
		return !stalled && (c.shared < shared || c.shared == 0 && c.seats < seats)
	})
}

package readindex

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/server/replica/internal/wake"
)

// ErrNotLeader is returned for a read that this node can't confirm. The caller may ask another node. The text is part of
// the protocol between nodes.
var ErrNotLeader = errors.New("replica: not leading")

// roundMax is how long a round of heartbeats may go without the answers of a majority before another one may begin.
const roundMax = 5 * time.Millisecond

// Barrier holds reads until a majority has confirmed that this node was still the leader when they arrived.
//
// Raft's VerifyLeader only serves to send heartbeats at once. Its result also counts answers to heartbeats that were sent
// before: a leader that was stopped and continued would confirm itself with the answers that wait in its sockets.
type Barrier struct {
	sequence atomic.Uint64 // orders the arrivals of reads and the messages to members
	voters   func() (self bool, others []string)
	due      wake.Signal // a round of heartbeats should begin

	mu      sync.Mutex
	term    uint64            // in which this node leads and serves, else 0
	acked   map[string]uint64 // by member: the latest message that it has answered in this term
	waiting []*Read
	round   round
	delay   delay     // of the next round, so that it confirms more reads
	hold    hold      // of heartbeats to members that the reads don't need
	pool    sync.Pool // of reads: a new channel would take as much time as the answer to the read
}

// round is a round of heartbeats that a majority has yet to answer. It confirms the reads that arrived before it.
type round struct {
	number  uint64 // in the barrier's sequence, 0 if there is no such round
	began   time.Time
	pending time.Time // when the first of the unconfirmed rounds began
}

// Read is a read that waits for its confirmation.
type Read struct {
	number  uint64 // of its arrival, in the barrier's sequence
	ctx     context.Context
	arrived time.Time
	done    chan bool  // of capacity 1: whether it is confirmed
	pool    *sync.Pool // of its barrier: a channel can't be used in two bubbles of testing/synctest
}

// Confirmed waits for the result. It returns false if this node may not answer the read. It must be called once.
func (r *Read) Confirmed() bool {
	ok := <-r.done
	r.ctx = nil
	r.pool.Put(r)
	return ok
}

// New returns a closed barrier. voters returns whether this node has a vote, and the other voters. holdMax is how long a
// heartbeat may be held back: see HoldBack.
func New(voters func() (self bool, others []string), holdMax time.Duration) *Barrier {
	return &Barrier{voters: voters, due: wake.New(), hold: newHold(holdMax)}
}

// Next returns a number that is greater than all before it. Numbers of messages and those of reads can be compared.
func (b *Barrier) Next() uint64 { return b.sequence.Add(1) }

// Open begins to confirm reads in a term in which this node leads. The barrier must be closed.
func (b *Barrier) Open(term uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.term, b.acked, b.round = term, map[string]uint64{}, round{}
	b.hold.reset()
}

// Close refuses all reads until the next Open.
func (b *Barrier) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.term = 0
	for _, r := range b.waiting {
		r.done <- false
	}
	b.waiting = nil
}

// Enter registers a read that arrives now and returns the term. The Read is nil if no confirmation is needed, because
// this node is the only voter. The error is ErrNotLeader.
func (b *Barrier) Enter(ctx context.Context) (*Read, uint64, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.term == 0 {
		return nil, 0, ErrNotLeader
	}
	if len(b.waiting) == 0 { // where other reads wait, there are other voters
		if self, others := b.voters(); self && len(others) == 0 {
			return nil, b.term, nil
		}
	}
	r, _ := b.pool.Get().(*Read)
	if r == nil {
		r = &Read{done: make(chan bool, 1), pool: &b.pool}
	}
	r.number, r.ctx, r.arrived = b.Next(), ctx, time.Now()
	b.waiting = append(b.waiting, r)
	b.requestRound()
	return r, b.term, nil
}

// Acknowledge reports that a member has accepted a message in a term. The message's number must come from Next, before it was
// sent.
func (b *Barrier) Acknowledge(member string, term, number uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if term != b.term || number <= b.acked[member] {
		return
	}
	b.acked[member] = number
	if len(b.waiting) == 0 && b.round.number == 0 {
		return
	}
	self, others := b.voters()
	if b.round.number != 0 && b.isConfirmed(b.round.number, self, others) {
		b.endRound()
	}
	keep := b.waiting[:0]
	for _, r := range b.waiting {
		if b.isConfirmed(r.number, self, others) {
			r.done <- true
		} else {
			keep = append(keep, r)
		}
	}
	b.delay.confirmed(len(b.waiting)-len(keep), len(keep))
	clear(b.waiting[len(keep):])
	b.waiting = keep
	b.requestRound()
}

// isConfirmed returns true if a majority has answered messages that were sent after number.
func (b *Barrier) isConfirmed(number uint64, self bool, others []string) bool {
	count, size := 0, len(others)
	if self {
		count, size = 1, size+1
	}
	for _, id := range others {
		if b.acked[id] > number {
			count++
		}
	}
	return count > size/2
}

// HasAnswered returns true if a member has answered a message that was sent after number.
func (b *Barrier) HasAnswered(member string, number uint64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.acked[member] > number
}

// Waiting returns the number of reads that wait.
func (b *Barrier) Waiting() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.waiting)
}

// Expire refuses the reads that arrived before limit, and those whose context has ended. It confirms the reads for which
// the answers have become a majority by a change of the membership. It is to be called often.
func (b *Barrier) Expire(limit time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.waiting) == 0 {
		return
	}
	self, others := b.voters()
	b.waiting = slices.DeleteFunc(b.waiting, func(r *Read) bool {
		confirmed := b.isConfirmed(r.number, self, others)
		over := confirmed || r.arrived.Before(limit) || r.ctx.Err() != nil
		if over {
			r.done <- confirmed
		}
		return over
	})
}

// RoundDue returns a channel that receives when heartbeats should be sent to all members. The receiver calls BeginRound,
// then sends them.
func (b *Barrier) RoundDue() <-chan struct{} { return b.due }

// BeginRound waits for reads that are about to arrive, unless stop is closed, and begins a round of heartbeats.
func (b *Barrier) BeginRound(stop <-chan struct{}) {
	b.wait(stop)
	b.beginRound()
}

func (b *Barrier) beginRound() {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	pending := now
	if b.round.number != 0 {
		pending = b.round.pending
	}
	b.round = round{b.Next(), now, pending}
}

// requestRound requests a round if reads wait for one. There is one at a time, but one that takes longer than roundMax
// may be lost. While the next round is delayed, BeginRound waits for the reads and needs no request. The caller holds the lock.
func (b *Barrier) requestRound() {
	if len(b.waiting) == 0 || b.round.number != 0 && time.Since(b.round.began) < roundMax {
		return
	}
	if b.delay.isOver(len(b.waiting)) {
		b.due.Notify()
	}
}

package readindex

import (
	"time"

	"github.com/redfence/redfence/internal/sleep"
)

// Raft sends each round of heartbeats to all members, but a read needs the answers of a majority only. So a member that
// the last round did not need gets its heartbeat later. If a round takes long, it gets the heartbeat at once, since one
// of the others may have failed.

// hold records which members the rounds need. The barrier's lock guards it.
type hold struct {
	max    time.Duration
	needed map[string]bool      // the members that confirmed the last round
	sent   map[string]time.Time // the last heartbeat of each member
}

func newHold(limit time.Duration) hold {
	return hold{max: limit, needed: map[string]bool{}, sent: map[string]time.Time{}}
}

func (h *hold) reset() {
	clear(h.needed)
	clear(h.sent)
}

// HoldBack delays a heartbeat to a member that the reads don't need. It returns when the heartbeat is to be sent, or when
// stop is closed.
func (b *Barrier) HoldBack(member string, stop <-chan struct{}) {
	for {
		wait := b.holdFor(member)
		if wait <= 0 || !sleep.For(wait, stop) {
			return
		}
	}
}

// holdFor returns how long to wait before the next look at a heartbeat, 0 if it is to be sent now.
func (b *Barrier) holdFor(member string) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	now, next := time.Now(), roundMax
	if b.round.number != 0 {
		next -= now.Sub(b.round.pending)
	}
	wait := min(next, b.hold.max-now.Sub(b.hold.sent[member]))
	if b.term == 0 || len(b.hold.needed) == 0 || b.hold.needed[member] || wait <= 0 {
		b.hold.sent[member] = now
		return 0
	}
	return wait
}

// endRound records the members that confirmed the round. The caller holds the lock.
func (b *Barrier) endRound() {
	for id, acked := range b.acked {
		if acked > b.round.number {
			b.hold.needed[id] = true
		} else {
			delete(b.hold.needed, id)
		}
	}
	b.round.number = 0
}

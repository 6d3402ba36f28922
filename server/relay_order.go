package server

import (
	"context"
	"sync"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/internal/queued"
)

// A proxy's writes to one key come over different connections, and must run in the order in which it has read them. So a round names the
// attempts that it must follow, and waits until those are queued. It doesn't wait for their commit: the queue keeps the order.
// A round that is refused, or slow by itself, holds up no other: see yieldTurn and beat.

const (
	// turnWaitMax is how long a round waits for an earlier one. Then the proxy sends it again, with what it knows by then.
	turnWaitMax = 2 * time.Second
	// turnsKept and turnsMax bound the age and the size of a generation of turns.
	turnsKept = 30 * time.Second
	turnsMax  = 1 << 16
)

// turns has the last attempt that each lane of a proxy has queued on this node. It is safe for concurrent use.
type turns struct {
	mu          sync.Mutex
	recent, old map[laneID]*turn
	renewedAt   time.Time // when recent became empty
}

type laneID struct{ stream, lane uint64 }

type turn struct {
	attempt uint64
	passed  chan struct{} // if not nil, it is closed when attempt rises
}

// find returns the turn of a lane. The lock is held.
func (ts *turns) find(id laneID) *turn {
	if t := ts.recent[id]; t != nil {
		return t
	}
	t := ts.old[id]
	if t == nil {
		t = new(turn)
	}
	if ts.recent == nil || len(ts.recent) >= turnsMax || time.Since(ts.renewedAt) >= turnsKept {
		ts.recent, ts.old, ts.renewedAt = map[laneID]*turn{}, ts.recent, time.Now()
	}
	ts.recent[id] = t
	return t
}

// pass lets the rounds go on that follow an attempt.
func (ts *turns) pass(id laneID, attempt uint64) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t := ts.find(id)
	t.attempt = max(t.attempt, attempt)
	if t.passed != nil {
		close(t.passed)
		t.passed = nil
	}
}

// pending returns nil if an attempt has passed, and otherwise a channel that is closed when it may have.
func (ts *turns) pending(stream uint64, a relay.Attempt) <-chan struct{} {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	t := ts.find(laneID{stream, a.Lane})
	if t.attempt >= a.Number {
		return nil
	}
	if t.passed == nil {
		t.passed = make(chan struct{})
	}
	return t.passed
}

// awaitTurn waits for the attempts that the round must follow.
func (c *connection) awaitTurn() {
	r := &c.relay.round
	if len(r.After) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(c.server.ctx, turnWaitMax)
	defer cancel()
	for after := r.After; len(after) > 0; {
		switch passed := c.server.turns.pending(r.Tag.Stream, after[0]); {
		case passed == nil:
			after = after[1:]
		case !sleep.Until(passed, ctx.Done()):
			c.leaveToProxy()
			return
		}
	}
}

// passTurn lets the rounds go on that follow the one with a tag.
func (s *Server) passTurn(t *fsm.Tag) {
	if t.Lane != 0 {
		s.turns.pass(laneID{t.Stream, t.Lane}, t.Attempt)
	}
}

// yieldTurn passes the turn of a round whose writes are queued, or will not be: its client is refused, or closed.
func (c *connection) yieldTurn() {
	if why := c.closing.Reason(); !c.closing.Dropped() && (why == nil || endsClient(why)) {
		c.server.passTurn(&c.relay.round.Tag)
	}
}

// contextFor returns the context for commands of the batch. It passes the round's turn once its last write is queued.
func (c *connection) contextFor(cmds []fsm.Command) context.Context {
	for i := len(cmds) - 1; i >= 0 && c.relay.inRound; i-- {
		if t := cmds[i].Tag; t != nil && t.Number+1 == c.relay.round.Tagged {
			return queued.Notify(c.server.ctx, func() { c.server.passTurn(t) })
		}
	}
	return c.server.ctx
}

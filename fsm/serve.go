package fsm

import (
	"slices"

	"github.com/redfence/redfence/fsm/internal/cost"
	"github.com/redfence/redfence/fsm/reply"
)

// serveCosts are the costs of the blocking commands that the entry at hand has served.
type serveCosts struct {
	commands int
	steps    int64
	replies  int // bytes
}

// servesMore reports whether the entry at hand has room to serve another blocking command. Each entry has room for one.
func (s *State) servesMore() bool {
	x := &s.served
	return x.commands < ServedMax && x.steps < ServedStepsMax && x.replies < ServedRepliesMax
}

// countServed charges the entry for a blocking command that was served.
func (s *State) countServed(steps int64, reply int) {
	s.served.commands++
	s.served.steps += steps
	s.served.replies += reply
	s.spent += steps
	s.replied += reply
}

// serve runs the blocking commands that can be served now. The order is that of Redis: key by key as the keys got their values, and
// first come, first served for each key. Keys that get values by this come behind all others.
//
// What the entry has no room for is left for the next entry. A key with more waiters then goes behind the other keys, so that very
// many waiters for one key don't hold up the rest.
//
// The loop ends, because each waiter that is looked at leaves its queues.
func (s *State) serve() {
	ws, done := &s.waiters, 0
	for ; done < len(ws.ready) && s.servesMore(); done++ {
		p := ws.ready[done]
		if s.serveKey(p) {
			delete(ws.isReady, p)
		} else {
			ws.ready = append(ws.ready, p)
		}
	}
	ws.ready = slices.Delete(ws.ready, 0, done)
}

// serveKey serves the waiters of a key. It returns false if the entry has no room for all that the key could serve.
func (s *State) serveKey(p place) bool {
	for {
		r := s.get(s.databases[p.db], p.key)
		if r == nil {
			return true
		}
		q := s.waiters.queues[queueID{p, r.kind}]
		if q == nil {
			return true
		}
		if !s.servesMore() {
			return false
		}
		_, first, _ := q.Min()
		s.serveOne(first, p.key)
	}
}

// serveOne runs a waiter's command on a key that can serve it. If the command fails, its error is the reply, and it changes nothing.
func (s *State) serveOne(w *waiter, key string) {
	var c call
	c.reset(s, w.db, &w.client)
	c.spec, c.args = rowOf(w.args), w.args
	start := s.savepoint()
	v := c.runAtomic(func(c *call) reply.Value {
		if bad := c.refused(c.spec, c.args); bad.IsError() { // the right may be gone since the wait began
			return bad
		}
		return w.want.take(c.datatypeCall(), key)
	})
	if v.Size() > ReplyMax {
		s.rollback(start)
		v = errReplyTooLong
	}
	size := v.Size()
	s.countServed(int64(c.Steps+size/cost.CopyBytes+callCost), size)
	s.commit()
	s.wake(w, Answer{Value: v})
}

// wake ends a wait with its reply, which is cached until the producer has acknowledged it.
func (s *State) wake(w *waiter, a Answer) {
	s.unwait(w)
	if lost := a.Value.IsError() && a.Value.Str == errWaitLost.Str; w.lane != nil && !lost && !IsReserved(&a) {
		a = s.keepAnswer(w.lane, a)
	}
	p := s.producersByID[w.producer]
	s.woken = append(s.woken, Woken{w.producer, p.node, w.requestID, a})
	p.cacheWoken(w.requestID, a)
}

// loseWaits ends all waits of a producer that is out of touch or closed.
func (s *State) loseWaits(p *producer) {
	for {
		_, w, ok := p.waiting.Min()
		if !ok {
			return
		}
		s.wake(w, Answer{Value: errWaitLost})
	}
}

// acknowledgeRequests removes requests that their producer has done with: it has the reply, or no client waits for the reply any
// more. A command that still waits leaves its queues.
func (s *State) acknowledgeRequests(p *producer, ids []uint64) {
	for _, id := range ids {
		if w, ok := p.waiting.Get(id); ok {
			s.unwait(w)
		}
		if a, ok := p.woken.Delete(id); ok {
			p.wokenSize -= a.Value.Size()
		}
	}
}

// cacheWoken caches the reply to a command that waited, within the same bounds as other cached replies.
func (p *producer) cacheWoken(id uint64, a Answer) {
	if a.Value.Size() > CachedReplyMax {
		a = Answer{Value: ErrUnknownOutcome}
	}
	p.woken.Set(id, a)
	p.wokenSize += a.Value.Size()
	for p.woken.Len() > CachedWoken || p.wokenSize > CachedBytes {
		_, old, _ := p.woken.PopMin()
		p.wokenSize -= old.Value.Size()
	}
}

// Fate is the state of a command that began to wait.
type Fate uint8

const (
	// FateUnknown: the command was served and its reply is no longer cached, or it never waited.
	FateUnknown Fate = iota
	// FateAhead: the batch with the command is not executed yet.
	FateAhead
	// FateWaits: the command waits.
	FateWaits
	// FateWoken: the command was answered.
	FateWoken
)

// Fate returns the state of a command by its producer, the sequence number of its batch and its request id. The Answer is that of
// FateWoken.
func (s *State) Fate(producer, sequence, requestID uint64) (Fate, Answer) {
	p := s.producersByID[producer]
	switch {
	case p == nil:
		return FateUnknown, Answer{}
	case p.lastNumber < sequence:
		return FateAhead, Answer{}
	}
	if _, ok := p.waiting.Get(requestID); ok {
		return FateWaits, Answer{}
	}
	if a, ok := p.woken.Get(requestID); ok {
		return FateWoken, a
	}
	return FateUnknown, Answer{}
}

// CachedReplies returns the number of cached replies to commands that waited.
func (s *State) CachedReplies() int {
	n := 0
	for _, p := range s.producersByID {
		n += p.woken.Len()
	}
	return n
}

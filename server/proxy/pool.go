package proxy

import (
	"cmp"
	"slices"
	"time"

	"github.com/redfence/redfence/internal/regroup"
)

// pool gathers the short rounds of clients that a node can't tell apart but by name: they have the same user, database and protocol. It
// decides which of those jobs travel together as a flight, and when. It has no link and no goroutine: the session of one job carries the
// flight. The order's lock guards it.
//
// A job is sent only when all earlier writes to its keys have ended, or are in the same flight. So no flight waits at the node, and one that
// is stopped is overtaken by nothing.
type pool struct {
	p       *Proxy
	name    poolName
	members int
	queue   []*group          // not sent yet, by arrival
	groups  map[uint64]*group // the latest one with a hash, until it has landed

	flying int     // flights that have not landed
	last   *flight // the latest of them, unless it has landed or was full
	// usual is how long the faster of the recent flights took.
	usual time.Duration
	// The next flight waits until so many jobs are queued, at most until regroupUntil.
	queued, expected int
	regroupUntil     time.Time
	open             regroup.Open

	timer *time.Timer
	due   time.Time // of the timer; zero if it isn't set
}

// poolName has the name from a Pool frame. The shared port has pools of its own, since only a link of a seat has checked --seats.
type poolName struct {
	name  string
	seats bool
}

// admits reports whether a job may wait in the pool for the earlier writes to its keys. Otherwise it goes alone, and the node keeps its
// order. So a write waits for three commits at most: of rounds on their own links, of one pool, and of rounds on their own links again.
func (p *pool) admits(j *job) bool {
	for _, key := range j.turn.keys {
		switch q := p.p.order.queues[key]; {
		case q == nil:
		case q.long > 0, p.isFar() && !j.member.sendsCopies: // only a whole vote is worth a long round trip
			return false
		case q.pooled > 0:
			if last := q.Back().Value.(*turn).job; last == nil || last.pool != p {
				return false
			}
		}
	}
	return true
}

// advance begins the flights that are due.
func (p *pool) advance(now time.Time) {
	for len(p.queue) > 0 {
		if due := p.nextFlightAt(); now.Before(due) {
			p.wakeAt(due, now)
			return
		}
		f := p.gather(now)
		if f == nil {
			return
		}
		p.flying++
		p.queued, p.expected = p.queued-len(f.jobs), 0
		p.last = f
		if f.isFull() {
			p.last = nil
		}
		f.start()
	}
}

// isFar reports whether the network takes much of a flight's time. Only then do more flights at once help: busy CPUs or disks need fewer.
func (p *pool) isFar() bool {
	distance := time.Duration(p.p.router.distance.Load())
	return distance > nearMax && p.usual < farFactor*distance
}

// nextFlightAt returns when the next flight may begin, unless another lands before.
func (p *pool) nextFlightAt() time.Time {
	switch far := p.isFar(); {
	case p.last == nil && !far && p.queued < p.expected:
		return p.regroupUntil
	case p.last == nil, far && p.flying < unpacedMax:
		return time.Time{}
	case far:
		return p.last.began.Add(farPace)
	}
	return p.last.began.Add(p.patience())
}

// patience returns how long a job waits for the flight before its own, or for its copies. Where the CPUs are busy both come late, and
// not waiting would make more work.
func (p *pool) patience() time.Duration {
	if p.isFar() {
		return patienceMin
	}
	return min(max(patienceFactor*p.usual, patienceMin), patienceMax)
}

// gather takes the groups that can go now out of the queue, and returns their flight or nil.
func (p *pool) gather(now time.Time) *flight {
	var f *flight
	p.queue = slices.DeleteFunc(p.queue, func(g *group) bool {
		if g.awaitsCopies(now) {
			p.wakeAt(g.waitsUntil, now)
			return false
		}
		if f != nil && f.isFull() || !g.mayTravelIn(f) {
			return false
		}
		if f == nil {
			f = &flight{pool: p, began: now}
		}
		f.add(g, now)
		return true
	})
	return f
}

// land records that a flight has its outcome.
func (p *pool) land(f *flight, now time.Time) {
	p.flying--
	took := now.Sub(f.began)
	p.usual = min(took, cmp.Or(p.usual+p.usual/8, took))
	p.open.Add(len(f.jobs) + p.queued)
	if p.last == f {
		p.last = nil
		p.expected, _ = p.open.Steady()
		p.regroupUntil = now.Add(regroup.Limit(took, len(f.jobs), p.queued))
	}
	for _, g := range f.groups {
		if p.groups[g.hash] == g {
			delete(p.groups, g.hash)
		}
	}
}

// wakeAt makes sure that advance is called at some time, or earlier.
func (p *pool) wakeAt(due, now time.Time) {
	if !p.due.IsZero() && !due.Before(p.due) {
		return
	}
	p.due = due
	if p.timer != nil {
		p.timer.Reset(due.Sub(now))
		return
	}
	p.timer = time.AfterFunc(due.Sub(now), func() {
		p.p.order.mu.Lock()
		defer p.p.order.mu.Unlock()
		p.due = time.Time{}
		p.advance(time.Now())
	})
}

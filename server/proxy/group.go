package proxy

import (
	"cmp"
	"hash/maphash"
	"math/bits"
	"slices"
	"time"

	"github.com/redfence/redfence/server/internal/resp"
)

// group is equal jobs for different seats, or one job. Each of their commands goes to the node once, and runs on those seats in one step.
// The order's lock guards it.
//
// The proxy reads its sockets in no fixed order. So a copy takes the place of the first one in the order of writes, even if that has been
// sent. Then all seats run the commands in the same order, and clients can't split the votes for a lock. The client has sent its copies
// together, so none of its earlier commands is overtaken. After copyDelayMax an equal command may be a retry, and overtakes nothing.
//
// A command waits for its copies only if its client has shown that it asks the seats at the same time: it has sent a command while an
// equal one for another seat was unanswered.
type group struct {
	jobs       []*job
	hash       uint64    // of their commands
	seats      uint16    // bit i stands for a copy for seat i, in this group or an earlier one
	arrival    uint64    // of the first copy
	arrivedAt  time.Time // likewise
	waitsUntil time.Time // for further copies; zero if it doesn't
	flight     *flight   // nil while it is queued
}

// add queues a job, with its copies if it can.
func (p *pool) add(j *job, now time.Time) {
	g := p.groupFor(j, now)
	if len(g.jobs) == 0 {
		at, _ := slices.BinarySearchFunc(p.queue, g.arrival, func(x *group, arrival uint64) int { return cmp.Compare(x.arrival, arrival) })
		p.queue = slices.Insert(p.queue, at, g)
	}
	if p.name.seats {
		p.groups[g.hash] = g
	}
	p.p.order.insert(j.turn, g.arrival)
	p.queued++
	j.group, g.jobs, g.seats = g, append(g.jobs, j), g.seats|1<<j.seat
	if len(j.reqs) > 1 { // the pipelines for other seats may end at other commands
		j.member.patientFrom = now.Add(impatientTime)
	}
	if bits.OnesCount16(g.seats) >= p.p.cfg.Seats {
		g.waitsUntil = time.Time{}
	} else if g.waitsUntil.IsZero() && j.member.sendsCopies && !now.Before(j.member.patientFrom) {
		g.waitsUntil = now.Add(p.patience())
	}
}

// groupFor returns the queued group that a job joins, or else a new one.
func (p *pool) groupFor(j *job, now time.Time) *group {
	var hash uint64
	if p.name.seats {
		hash = hashOf(j.reqs)
	}
	o, twin, seat := &p.p.order, p.groups[hash], uint16(1)<<j.seat
	if twin == nil || twin.seats&seat != 0 || !areEqual(twin.jobs[0].reqs, j.reqs) {
		return &group{hash: hash, arrival: o.arrive(), arrivedAt: now}
	}
	j.member.sendsCopies = true
	twin.noteCopy(bits.OnesCount16(twin.seats|seat) >= p.p.cfg.Seats)
	switch {
	case !twin.hasRoomFor(j, now):
		return &group{hash: hash, seats: twin.seats, arrival: o.arrive(), arrivedAt: now}
	case twin.flight != nil:
		return &group{hash: hash, seats: twin.seats, arrival: twin.arrival, arrivedAt: twin.arrivedAt}
	}
	return twin
}

// noteCopy records that a copy has come before the group's reply. If it is the last, the group has not waited in vain, only too briefly.
func (g *group) noteCopy(isLast bool) {
	for _, j := range g.jobs {
		j.member.sendsCopies = true
		if isLast && !g.waitsUntil.IsZero() {
			j.member.patientFrom = time.Time{}
		}
	}
}

// hasRoomFor reports whether a copy may take the group's place in the order. It can overtake only writes that are still queued in the pool.
func (g *group) hasRoomFor(j *job, now time.Time) bool {
	for _, key := range j.turn.keys {
		q := j.p.order.queues[key]
		if q == nil {
			continue
		}
		for place := q.Back(); place != nil && place.Value.(*turn).arrival > g.arrival; place = place.Prev() {
			if other := place.Value.(*turn).job; other == nil || other.group.flight != nil || now.Sub(g.arrivedAt) > copyDelayMax {
				return false
			}
		}
	}
	return true
}

func areEqual(a, b []resp.Request) bool {
	return slices.EqualFunc(a, b, func(x, y resp.Request) bool { return slices.Equal(x.Args, y.Args) })
}

func hashOf(reqs []resp.Request) (hash uint64) {
	for i := range reqs {
		for _, arg := range reqs[i].Args {
			hash = 31*hash + maphash.String(keySeed, arg)
		}
	}
	return hash
}

func (g *group) awaitsCopies(now time.Time) bool { return now.Before(g.waitsUntil) }

// mayTravelIn reports whether all earlier writes to the group's keys are in a flight, which may be nil.
func (g *group) mayTravelIn(f *flight) bool {
	for _, j := range g.jobs {
		for _, place := range j.turn.places {
			if place.Prev() == nil {
				continue
			}
			if earlier := place.Prev().Value.(*turn).job; f == nil || earlier == nil || earlier.group.flight != f {
				return false
			}
		}
	}
	return true
}

// depart records that the group is sent.
func (g *group) depart(f *flight, now time.Time) {
	g.flight = f
	if g.waitsUntil.IsZero() {
		return
	}
	for _, j := range g.jobs { // they have waited in vain
		j.member.sendsCopies, j.member.patientFrom = false, now.Add(impatientTime)
	}
}

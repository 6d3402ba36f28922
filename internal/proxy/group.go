package proxy

import (
	"hash/maphash"
	"math/bits"
	"slices"
	"time"

	"github.com/redfence/redfence/server/resp"
)

// group is equal jobs for different seats, or one job. Each of their commands goes to the node once, and runs on those seats in one step.
// So two clients can't split the votes for a lock. The order's lock guards it.
//
// A command waits for its copies only if its client has shown that it asks the seats at the same time: it has sent a command while an
// equal one for another seat was unanswered.
type group struct {
	jobs       []*job
	hash       uint64    // of their commands
	seats      uint16    // bit i stands for a copy for seat i, in this group or an earlier one
	waitsUntil time.Time // for further copies; zero if it doesn't
	flight     *flight   // nil while it is queued
}

// add queues a job, with its copies if it can.
func (p *pool) add(j *job, now time.Time) {
	o, seat := &p.p.order, uint16(1)<<j.seat
	g := &group{}
	if p.name.seats {
		g.hash = hashOf(j.reqs)
	}
	if twin := p.groups[g.hash]; twin != nil && twin.seats&seat == 0 && areEqual(twin.jobs[0].reqs, j.reqs) {
		j.member.sendsCopies = true
		twin.noteCopy(bits.OnesCount16(twin.seats|seat) >= p.p.cfg.Seats)
		if g.seats = twin.seats; twin.flight == nil && mayPass(o, j, twin.jobs[0].turn.arrival) {
			g = twin
		}
	}
	if len(g.jobs) == 0 {
		o.insert(j.turn, o.arrive())
		p.queue = append(p.queue, g)
	} else {
		o.insert(j.turn, g.jobs[0].turn.arrival)
	}
	if p.name.seats {
		p.groups[g.hash] = g
	}
	p.queued++
	j.group, g.jobs, g.seats = g, append(g.jobs, j), g.seats|seat
	if len(j.reqs) > 1 { // the pipelines for other seats may end at other commands
		j.member.patientFrom = now.Add(impatientTime)
	}
	if bits.OnesCount16(g.seats) >= p.p.cfg.Seats {
		g.waitsUntil = time.Time{}
	} else if g.waitsUntil.IsZero() && j.member.sendsCopies && !now.Before(j.member.patientFrom) {
		g.waitsUntil = now.Add(p.patience())
	}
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

// mayPass reports whether a job may go ahead of all writes to its keys that came after some arrival. It passes only rivals that are still
// queued. Nodes make the same exception to the order: see package schedule.
func mayPass(o *order, j *job, arrival uint64) bool {
	for _, key := range j.turn.keys {
		q := o.queues[key]
		if q == nil {
			continue
		}
		for place := q.Back(); place != nil && place.Value.(*turn).arrival > arrival; place = place.Prev() {
			if other := place.Value.(*turn).job; other == nil || other.group.flight != nil || !areRivals(j, other) {
				return false
			}
		}
	}
	return true
}

// areRivals reports whether two jobs are the same command or script for the same keys.
func areRivals(a, b *job) bool {
	x, y := a.reqs[0].Args, b.reqs[0].Args
	return len(a.reqs) == 1 && len(b.reqs) == 1 && slices.Equal(x[:min(2, len(x))], y[:min(2, len(y))]) && slices.Equal(a.turn.keys, b.turn.keys)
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

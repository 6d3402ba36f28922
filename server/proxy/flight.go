package proxy

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/server/internal/resp"
)

var (
	errNoCarrier  = errors.New("the node has closed all connections that could carry the commands")
	errReplyCount = errors.New("the node has sent a wrong number of replies")
)

// flight is a round with the jobs of a pool. It has one tag, so it moves and is resent as any other round. Once it has started, it belongs
// to the session that carries it.
type flight struct {
	round
	pool   *pool
	began  time.Time
	groups []*group
	jobs   []*job // of all groups

	commands, replies, bytes int

	got result // the replies of the last attempt
	err error  // why it was given up
}

// add appends a group. The order's lock is held, as for start.
func (f *flight) add(g *group, now time.Time) {
	g.depart(f, now)
	f.groups, f.jobs = append(f.groups, g), append(f.jobs, g.jobs...)
	reqs := g.jobs[0].reqs
	f.commands += len(reqs)
	f.replies += len(reqs) * len(g.jobs)
	f.bytes += sizeOf(reqs)
}

func (f *flight) isFull() bool {
	return f.commands >= flightCommandsMax || f.replies >= flightRepliesMax || f.bytes >= flightBytesMax
}

// start calls the first carrier. A single job goes as an ordinary round, which can't be left out.
func (f *flight) start() {
	first := f.jobs[0]
	if len(f.jobs) > 1 {
		first.call(f)
		return
	}
	f.pool.p.order.unpool(first.turn)
	first.turn.flight = f
	first.call(nil)
}

// compose makes the requests of the flight.
func (f *flight) compose() {
	f.round = round{reqs: make([]resp.Request, 0, f.commands), traits: writes, flight: f}
	f.header = relay.Round{Tag: f.pool.p.borrowTag(), Commands: uint64(f.commands), Tagged: uint64(f.commands)}
	var senders []string
	for _, g := range f.groups {
		senders = senders[:0]
		for _, j := range g.jobs {
			senders = append(senders, j.sender)
		}
		prefix := []string{relay.Name, relay.For, strings.Join(senders, "\n")}
		for _, req := range g.jobs[0].reqs {
			f.reqs = append(f.reqs, resp.Request{Args: slices.Concat(prefix, req.Args)})
		}
	}
}

// carry sends a flight on the session's link, until it has an outcome or another session should try.
func (s *session) carry(f *flight) {
	if f.reqs == nil {
		f.compose()
	}
	res, err := s.persist(&f.round, func(to *attempt) (result, error) { return s.send(&f.round, to) })
	var next *job
	switch {
	case err != nil:
		next = f.nextCarrier((*session).isLinked)
	case res.kind == relay.End: // that concerns only this client
		s.end()
		next, err = f.nextCarrier(func(other *session) bool { return !other.ended.Load() }), errNoCarrier
	case len(f.got.ends) != f.replies:
		err = errReplyCount
	}
	if next != nil {
		next.call(f)
		return
	}
	s.p.returnTag(f.header.Tag)
	f.err = err
	if err == nil {
		f.distribute()
	}
	f.finish()
}

// nextCarrier returns a job whose session fits and has not carried the flight, or nil.
func (f *flight) nextCarrier(fits func(*session) bool) *job {
	for _, j := range f.jobs {
		if !j.carried && fits(j.session) {
			return j
		}
	}
	return nil
}

// collect exchanges an attempt of a flight for its replies.
func (s *session) collect(f *flight) (result, error) {
	s.link.foreign.Store(true)
	defer s.link.foreign.Store(false)
	f.got = result{}
	return s.exchange(false, func(part *result) {
		for _, end := range part.ends {
			f.got.ends = append(f.got.ends, len(f.got.replies)+end)
		}
		f.got.replies = append(f.got.replies, part.replies...)
	})
}

// distribute gives each job its replies, up to the first that was left out.
func (f *flight) distribute() {
	from, ends, answered := 0, f.got.ends, 0
	for _, g := range f.groups {
		for command := range g.jobs[0].reqs {
			for _, j := range g.jobs {
				reply := f.got.replies[from:ends[0]]
				from, ends = ends[0], ends[1:]
				if len(reply) > 0 && j.answered == command {
					j.replies = append(j.replies, reply...)
					j.answered++
					answered++
				}
			}
		}
	}
	f.pool.p.counters.flights.Add(1)
	f.pool.p.counters.pooled.Add(int64(answered))
}

// finish ends the flight, and calls the sessions of its jobs. Those that it has not answered keep their places in the order.
func (f *flight) finish() {
	o, now := &f.pool.p.order, time.Now()
	pools, stopped := []*pool{f.pool}, false
	o.mu.Lock()
	for _, j := range f.jobs {
		switch {
		case j.answered == len(j.reqs):
			pools = o.remove(j.turn, pools)
			continue
		case f.err != nil && !f.sentAt.IsZero():
			j.lost = f
		case f.err == nil && !stopped:
			j.member.excludedUntil, stopped = now.Add(excludedTime), true
		}
		o.unpool(j.turn)
	}
	f.pool.land(f, now)
	for _, p := range pools {
		p.advance(now)
	}
	o.mu.Unlock()
	for _, j := range f.jobs {
		j.dismiss()
	}
}

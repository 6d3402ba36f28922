package proxy

import (
	"strings"
	"time"

	"github.com/redfence/redfence/server/internal/resp"
)

// member is the part of a session that belongs to a pool. The order's lock guards it.
type member struct {
	pool *pool // nil before the first job
	// calls has a flight for the session to carry, or nil once its job has left the pool.
	calls chan *flight
	// excludedUntil is when the client may use a pool again, after a command that was too expensive for one.
	excludedUntil time.Time
	// sendsCopies says that the client asks the seats at the same time. Its commands wait for their copies, but not before patientFrom.
	sendsCopies bool
	patientFrom time.Time
}

// job is a short round in a pool. Its session does nothing but carry a flight until it is called with nil, so the pool and the carrier
// may use the session's link and round meanwhile.
type job struct {
	*session
	reqs   []resp.Request
	turn   *turn
	sender string // see relay.Pool
	pool   *pool
	group  *group

	carried  bool    // the session has tried to carry the job's flight
	answered int     // commands that the flight has answered; the session sends the rest alone
	replies  []byte  // the part of their replies that is not written yet
	lost     *flight // if not nil, it was given up
}

// enter gives a round its place in the order, and lets a pool answer it if it can. If it isn't done then, the rest of the round must go on
// the session's own link.
func (s *session) enter(r *round) (next sequel, done bool) {
	j := s.join(r)
	if j == nil {
		return goOn, false
	}
	for f := s.awaitCall(r); f != nil; f = s.awaitCall(r) {
		j.carried = true
		s.carry(f)
	}
	if f := j.lost; f != nil {
		r.sentAt, r.header.Tag = f.sentAt, f.header.Tag
		return s.giveUp(r, f.err), true
	}
	r.pooled, r.reqs = j.replies, r.reqs[j.answered:]
	r.header.Commands, r.header.Tagged = uint64(len(r.reqs)), uint64(len(r.reqs))
	if len(r.reqs) > 0 {
		return goOn, false
	}
	s.reply(r, nil)
	if s.client.Err() != nil {
		return closeConnection, true
	}
	return goOn, true
}

// awaitCall returns the next call of the session. The carrier usually writes the reply, so the session waits at its client's socket, and
// wakes only once for each command. That of a pipeline doesn't, since it would keep the requests while its client is idle.
func (s *session) awaitCall(r *round) *flight {
	if r.lone && s.client.CanTryWrite() && len(s.member.calls) == 0 {
		s.client.AwaitInput()
	}
	return <-s.member.calls
}

// call wakes the session of a job, to carry a flight or with nil to go on by itself.
func (j *job) call(f *flight) {
	j.member.calls <- f
	j.client.Interrupt()
}

// dismiss ends a job after its flight. It writes the replies without blocking, and wakes the session if replies or commands are left.
func (j *job) dismiss() {
	if j.answered == len(j.reqs) {
		j.replies = j.replies[j.client.TryWrite(j.replies):]
	}
	if len(j.replies) > 0 || j.answered < len(j.reqs) {
		j.call(nil)
		return
	}
	j.replies, j.group = nil, nil // the session keeps the job until its client's next command
	j.member.calls <- nil
}

// join puts a round into the order, and returns its job if it has also joined a pool.
//
// A client uses a pool only while its own link lives, so that CLIENT KILL and the limits of connections reach it. One that doesn't read
// its messages could hold up a flight.
func (s *session) join(r *round) *job {
	o, m, now := &s.p.order, &s.member, time.Now()
	var name, sender string
	if r.short && s.isLinked() && !s.stale && s.client.Unread() == 0 {
		name, sender, _ = strings.Cut(s.link.offer, "\n")
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	r.turn.long = !r.short || now.Before(m.excludedUntil)
	if name != "" && !r.turn.long {
		s.setPool(poolName{name, s.seat != 0})
		j := &job{session: s, reqs: r.reqs, turn: r.turn, sender: sender, pool: m.pool}
		if m.pool.admits(j) {
			r.turn.job = j
			m.pool.add(j, now)
			m.pool.advance(now)
			return j
		}
	}
	o.insert(r.turn, o.arrive())
	return nil
}

// setPool makes the session a member of a pool, or with the zero name of none. A pool ends with its last member. The order's lock is held.
func (s *session) setPool(name poolName) {
	m, pools := &s.member, s.p.pools
	if m.pool != nil {
		if m.pool.name == name {
			return
		}
		m.pool.members--
		if m.pool.members == 0 {
			delete(pools, m.pool.name)
		}
		m.pool = nil
	}
	if name == (poolName{}) {
		return
	}
	if pools[name] == nil {
		pools[name] = &pool{p: s.p, name: name, groups: map[uint64]*group{}}
	}
	m.pool = pools[name]
	m.pool.members++
}

func (s *session) leavePool() {
	s.p.order.mu.Lock()
	defer s.p.order.mu.Unlock()
	s.setPool(poolName{})
}

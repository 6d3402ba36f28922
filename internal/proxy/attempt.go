package proxy

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/relay"
)

var (
	errSilent = errors.New("the node does not answer a command")
	errGone   = errors.New("the client has left")
)

// run answers each command of a round. It returns false if the connection ends.
func (s *session) run(r *round) bool {
	if r.header.Tagged > 0 {
		lane := s.p.borrowLane()
		defer s.p.returnLane(lane)
		r.header.Tag = fsm.Tag{Stream: s.p.stream, Lane: lane, Round: randomID()}
		defer s.beginWrite(r)()
	}
	res, err := s.persist(r, func(to *attempt) (result, error) { return s.send(r, to) })
	switch {
	case err != nil:
		return s.giveUp(r, err)
	case res.kind == relay.End && res.text != "":
		s.refuse(r, reply.Err(res.text))
		return false
	case res.kind == relay.End:
		return false
	}
	if res.state != "" {
		s.state = res.state
	}
	s.multi.update(res.text, r.reqs)
	return s.client.Err() == nil
}

// beginWrite waits for the abandoned rounds that r must follow. The caller calls end after r is answered or fenced.
func (s *session) beginWrite(r *round) (end func()) {
	r.continues = len(s.multi.queued) > 0
	earlier := s.p.abandoned.before(r)
	s.writing = r
	s.abandon()
	for _, other := range earlier {
		for other.Err() == nil {
			s.sleep(other, giveUpAfter)
		}
	}
	return func() {
		if s.writing = nil; r.unblock != nil {
			r.unblock()
		}
	}
}

// persist calls try until it succeeds, or the round must be given up. try may use the link, which is closed after an error.
func (s *session) persist(r *round, try func(*attempt) (result, error)) (result, error) {
	router := s.p.router
	router.enter()
	defer router.leave()
	for pause := pauseMin; ; pause = min(2*pause, pauseMax) {
		to, err := s.awaitNode(r)
		if err != nil {
			return result{}, err
		}
		if s.stale {
			return result{kind: relay.End}, nil
		}
		began := time.Now()
		res, err := try(&to)
		if err == nil {
			return res, nil
		}
		s.disconnect()
		if r.failedAt.IsZero() || r.traits&waits != 0 && time.Since(began) >= suspectAfter { // a wait may outlast any number of nodes
			r.failedAt, pause = time.Now(), pauseMin
		}
		stuck := !r.stuck && (errors.Is(err, errSilent) || time.Since(r.failedAt) >= stuckAfter)
		r.stuck = r.stuck || stuck
		router.failed(to.route, stuck)
		// An attempt could run a command whose refusal the client has got already.
		if s.gone || r.cut || r.answered > 0 && r.header.Tagged > 0 || time.Since(r.failedAt) >= giveUpAfter {
			return result{}, err
		}
		s.sleep(to.route.ctx, pause/2+rand.N(pause))
	}
}

// awaitNode waits until a node can take an attempt. A client that has left gets none after a failure: it may have sent a release through
// another connection by then.
func (s *session) awaitNode(r *round) (attempt, error) {
	for troubled := !r.failedAt.IsZero(); ; {
		if s.p.closed.Err() != nil || troubled && s.gone {
			return attempt{}, errGone
		}
		to, wait := s.p.router.next()
		if wait.changed == nil {
			return to, wait.outage
		}
		troubled = troubled || wait.troubled
		s.sleep(wait.changed, giveUpAfter)
	}
}

// connect makes sure of a link to the node of an attempt. It returns an End if the node refuses the connection. Without
// confirm and a state to resume, it doesn't wait for the node's answer.
func (s *session) connect(to *attempt, confirm bool) (result, error) {
	if s.link != nil && s.link.route == to.route && s.link.ctx.Err() == nil && !s.link.halfClosed.Load() {
		return result{}, nil
	}
	if s.disconnect(); s.ended.Load() {
		return result{kind: relay.End}, nil
	}
	l, err := dial(s, to.route)
	if err != nil {
		return result{}, err
	}
	s.link = l
	l.add(relay.Name, relay.Hello, to.route.cluster, strconv.Itoa(s.seat), strconv.Itoa(s.p.cfg.Seats), s.state)
	if !confirm && s.state == "" {
		return result{}, nil // the handshake travels with the round
	}
	l.add(relay.Name, relay.Begin, (&relay.Round{Commands: uint64(len(s.multi.queued)), Discover: to.discover}).Encode())
	for _, request := range s.multi.queued {
		l.addRaw(request)
	}
	return s.exchange(false, func(*result) {})
}

// send makes one attempt of a round, and passes its replies on.
func (s *session) send(r *round, to *attempt) (result, error) {
	began := time.Now()
	if res, err := s.connect(to, false); err != nil || res.kind == relay.End {
		return res, err
	}
	if !r.failedAt.IsZero() || time.Since(began) >= lateAfter { // as in awaitNode
		if s.sleep(to.route.ctx, time.Millisecond); s.gone {
			return result{}, errGone
		}
	}
	h := &r.header
	if h.Tag.Resent = !r.sentAt.IsZero(); h.Tag.Resent {
		h.Age = uint64(time.Since(r.sentAt).Milliseconds())
		s.p.counters.resends.Add(int64(len(r.reqs)))
	} else {
		r.sentAt, h.Tag.Since = time.Now(), to.since
	}
	h.Tag.Attempt, h.Tag.Fence, h.Discover = to.number, to.fence, to.discover
	s.link.patience = r.patience()
	s.link.add(relay.Name, relay.Begin, h.Encode())
	for i := range r.reqs {
		s.link.add(r.reqs[i].Args...)
	}
	skip := r.answered
	res, err := s.exchange(r.traits&waits != 0, func(part *result) {
		skip -= part.skip(skip)
		if len(part.replies) > 0 {
			r.answered, r.cut = r.answered+len(part.ends), part.isCut()
			s.client.WriteRaw(part.replies)
			_ = s.client.Flush() // the next read or write fails too
		}
	})
	if res.kind == relay.End && !h.Tag.Resent { // its error says what became of this attempt
		r.sentAt = time.Time{}
	}
	return res, err
}

// exchange writes the link's requests, and gives the replies to pass until their round has ended.
func (s *session) exchange(waits bool, pass func(*result)) (result, error) {
	l := s.link
	for l.flush(); ; l.expect() {
		res := s.receive(waits)
		l.relax()
		if res.kind == failed {
			return res, context.Cause(l.ctx)
		}
		pass(&res)
		if l.release(&res); res.kind != part {
			return res, nil
		}
	}
}

// giveUp answers the rest of a round with an error. Closing the connection instead would make drivers resend. It returns false if the
// client can't know the state of its connection any more.
func (s *session) giveUp(r *round, why error) bool {
	if !r.sentAt.IsZero() && r.header.Tagged > 0 {
		s.p.router.giveUp(r.header.Tag.Attempt)
	}
	if !s.gone {
		s.p.log.WarnLimited("giving up on commands", "reason", why)
	}
	s.refuse(r, reply.Err("CLUSTERDOWN "+why.Error()+": not executed"))
	// Drivers ignore an error to HELLO or CLIENT SETINFO, so the application learns the reason only from that of its own command.
	s.stale = s.stale || r.traits&sets != 0 && r.sentAt.IsZero()
	return !s.gone && !r.cut && r.answered == 0 && (r.traits&sets == 0 || s.stale) && !s.multi.open && s.client.Err() == nil
}

// refuse answers the rest of a round: with notRun if no node may have run it.
func (s *session) refuse(r *round, notRun reply.Value) {
	if r.cut {
		return
	}
	v, left := notRun, len(r.reqs)-r.answered
	if !r.sentAt.IsZero() && (r.header.Tagged > 0 || r.traits&slow != 0) {
		v = fsm.ErrUnknownOutcome
	}
	if v.Str == fsm.ErrUnknownOutcome.Str && !s.gone {
		s.p.counters.unknown.Add(int64(left))
	}
	for range left {
		s.client.Write(v)
	}
	_ = s.client.Flush() // the next read or write fails too
}

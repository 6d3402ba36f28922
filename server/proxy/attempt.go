package proxy

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/server/internal/resp"
)

var errGone = errors.New("the client has left")

// sequel says how a session goes on after a round.
type sequel uint8

const (
	goOn            sequel = iota
	closeConnection        // the client can't know the state of its connection, or is gone
)

// run answers each command of a round.
func (s *session) run(r *round) sequel {
	if r.traits&counts != 0 {
		s.p.noteCount()
	}
	if r.header.Tagged > 0 {
		r.turn = newTurn(appendKeys(slices.Clone(s.multi.keys), s.seat, r.reqs[:r.header.Tagged]))
		defer s.reply(r, nil)
		if next, done := s.enter(r); done {
			return next
		}
		r.header.Tag = s.p.borrowTag()
		defer s.p.returnTag(r.header.Tag)
	}
	res, err := s.persist(r, func(to *attempt) (result, error) { return s.send(r, to) })
	switch {
	case err != nil:
		return s.giveUp(r, err)
	case res.kind == relay.End && res.text != "":
		s.refuse(r, reply.Err(res.text))
		return closeConnection
	case res.kind == relay.End, s.client.Err() != nil:
		return closeConnection
	}
	s.multi.update(res.text, s.seat, r.reqs)
	return goOn
}

// persist calls try until it succeeds, or the round must be given up. try may use the link, which is ended after an error.
func (s *session) persist(r *round, try func(*attempt) (result, error)) (result, error) {
	router := s.p.router
	router.addWaiting(1)
	defer router.addWaiting(-1)
	var failing *route // where the round has been failing since failedAt
	var failedAt time.Time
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
		givesWay := s.noteFailure(r, to.route, err)
		if to.route != failing || r.traits&waits != 0 && time.Since(began) >= failedAfter { // a wait may outlast any number of links
			failing, failedAt, pause = to.route, time.Now(), pauseMin
		}
		if !s.canResend(r) || givesWay || to.route.ctx.Err() == nil && time.Since(failedAt) >= giveUpAfter {
			return result{}, err
		}
		s.sleep(to.route.ctx, pause/2+rand.N(pause))
	}
}

// noteFailure ends the link of an attempt that has failed, and has the router ask its node. It reports whether the round must give way
// to later ones, or to another carrier.
func (s *session) noteFailure(r *round, on *route, err error) (givesWay bool) {
	isNew := s.link == nil || !s.link.heard.Load()
	if isNew && on.ctx.Err() == nil && !errors.Is(err, errGone) {
		givesWay = s.p.noteFailedDial(on.node, r)
	}
	s.p.order.fail(r.turn)
	s.disconnect()
	s.p.router.suspect(on.node)
	r.failed = true
	if errors.Is(err, errSilent) {
		r.silences++
	}
	return givesWay || r.flight != nil && r.flight.nextCarrier((*session).isLinked) != nil
}

// canResend reports whether another attempt of a round can continue what the client has received.
func (s *session) canResend(r *round) bool {
	refusedWrite := r.answered > 0 && r.header.Tagged > 0 // an attempt could run a command whose refusal the client has received
	return !s.isCut(r) && !refusedWrite
}

// isCut reports whether the client has received a part of a reply or of a message.
func (s *session) isCut(r *round) bool {
	_, whole := s.position()
	return r.cut || !whole
}

// awaitNode waits until a node can take an attempt of a round.
func (s *session) awaitNode(r *round) (attempt, error) {
	for delayed := r.failed; ; delayed = true {
		if s.p.closed.Err() != nil || delayed && r.traits&waits != 0 && s.hasLeft() {
			return attempt{}, errGone
		}
		var stay *route
		if l := s.link; l != nil && l.unpin != nil && l.ctx.Err() == nil {
			stay = l.route
		}
		to, changed, err := s.p.router.next(stay)
		if changed == nil {
			return to, err
		}
		s.sleep(changed, refreshInterval)
	}
}

// connect makes sure of a link to the node of an attempt. It returns an End if the node refuses the connection. Without
// confirm and a state to resume, it doesn't wait for the node's answer.
func (s *session) connect(r *round, to *attempt, confirm bool) (result, error) {
	if s.isLinked() && s.link.route == to.route {
		return result{}, nil
	}
	s.disconnect()
	cursor, whole := s.position()
	if s.ended.Load() || !whole {
		return result{kind: relay.End}, nil
	}
	socket, err := s.p.takeSocket(to, r)
	if err != nil {
		return result{}, err
	}
	l := newLink(s, to, socket)
	s.link = l
	l.begin(to, s.multi.bytes, 0)
	l.add(relay.Name, relay.Hello, to.route.cluster, strconv.Itoa(s.seat), strconv.Itoa(s.p.cfg.Seats), s.state, cursor, s.origin)
	if !confirm && s.state == "" && !s.subscribed {
		return result{}, nil // the handshake travels with the round
	}
	l.foreign.Store(true)
	defer l.foreign.Store(false)
	l.add(relay.Name, relay.Begin, (&relay.Round{Commands: uint64(len(s.multi.queued)), Discover: to.discover}).Encode())
	for _, request := range s.multi.queued {
		l.addRaw(request)
	}
	res, err := s.exchange(false, func(*result) {})
	if err == nil {
		s.closeFormer()
	}
	return res, err
}

// send makes one attempt of a round, and passes its replies on.
func (s *session) send(r *round, to *attempt) (result, error) {
	if res, err := s.connect(r, to, to.dialFailed); err != nil || res.kind == relay.End { // no round should follow one on a dead link
		return res, err
	}
	if err := s.awaitTurn(r, to); err != nil {
		return result{}, err
	}
	h, l := &r.header, s.link
	h.Tag.Resent = !r.sentAt.IsZero()
	if h.Tag.Resent {
		h.Age = uint64(time.Since(r.sentAt).Milliseconds())
		s.p.counters.resends.Add(int64(len(r.reqs)))
	} else {
		r.sentAt, h.Tag.Since = time.Now(), to.since
	}
	h.Tag.Attempt, h.Tag.Fence, h.Discover = to.number, to.fence, to.discover
	size := sizeOf(r.reqs)
	l.begin(to, size, r.silences)
	l.out = slices.Grow(l.out, min(2*size, writeChunk))
	l.confirms.Store(r.traits&subscribes != 0)
	l.turn.Store(r.turn)
	if r.traits&(opaque|waits) == opaque { // another node could not say whether it has run
		s.setStay(true)
	}
	l.add(relay.Name, relay.Begin, h.Encode())
	for i := range r.reqs {
		l.add(r.reqs[i].Args...)
	}
	if r.flight != nil {
		return s.collect(r.flight)
	}
	skip := r.answered
	res, err := s.exchange(r.traits&waits != 0, func(part *result) {
		skip -= part.skip(skip)
		if len(part.replies) > 0 {
			r.answered, r.cut = r.answered+len(part.ends), part.isCut()
		}
		s.reply(r, part.replies)
	})
	l.confirms.Store(false)
	if res.kind == relay.End && !h.Tag.Resent { // its error says what became of this attempt
		r.sentAt = time.Time{}
	}
	return res, err
}

// reply writes replies to the client, behind those from the pool. Every blocking write of a round must use it. It first takes the round out
// of the order, so that a client that doesn't read can't block later writes to its keys.
func (s *session) reply(r *round, replies []byte) {
	s.p.order.leave(r.turn)
	if len(r.pooled)+len(replies) == 0 {
		return
	}
	s.client.WriteRaw(r.pooled)
	s.client.WriteRaw(replies)
	r.pooled = nil
	_ = s.client.Flush() // the next read or write fails too
}

// exchange writes the link's requests, and gives the replies to pass until their round has ended.
func (s *session) exchange(waits bool, pass func(*result)) (result, error) {
	l := s.link
	for l.flush(); ; l.expect() {
		res := s.receive(waits)
		l.silence.relax()
		if res.kind == failed {
			return res, context.Cause(l.ctx)
		}
		s.setStay(res.stay || res.kind == part) // another node may be unable to continue the replies
		pass(&res)
		s.advance(&res)
		l.release()
		if res.state != "" {
			s.state = res.state
		}
		if res.offer != nil {
			l.offer = *res.offer
		}
		if res.kind != part {
			return res, nil
		}
	}
}

// giveUp answers the rest of a round with an error. Closing the connection instead would make drivers resend.
func (s *session) giveUp(r *round, why error) sequel {
	if !r.sentAt.IsZero() && r.header.Tagged > 0 {
		s.p.router.giveUp(r.header.Tag.Attempt)
	}
	if !s.hasLeft() {
		s.p.log.WarnLimited("giving up on commands", "reason", why)
	}
	s.refuse(r, reply.Err("CLUSTERDOWN "+why.Error()+": not executed"))
	// Drivers ignore an error to HELLO or CLIENT SETINFO, so the application learns the reason only from that of its own command.
	s.stale = s.stale || r.traits&sets != 0 && r.sentAt.IsZero()
	clientLost := s.hasLeft() || s.client.Err() != nil
	repliesBroken := s.isCut(r) || r.answered > 0
	stateInDoubt := r.traits&sets != 0 && !s.stale || s.multi.open || s.subscribed
	if clientLost || repliesBroken || stateInDoubt {
		return closeConnection
	}
	return goOn
}

// refuse answers the rest of a round: with notRun if no node may have run it. A proxy that shuts down just closes, as Redis does.
func (s *session) refuse(r *round, notRun reply.Value) {
	if s.isCut(r) || s.p.closing.Err() != nil {
		return
	}
	v, left := notRun, len(r.reqs)-r.answered
	if !r.sentAt.IsZero() && (r.header.Tagged > 0 || r.traits&opaque != 0) {
		v = fsm.ErrUnknownOutcome
	}
	if v.Str == fsm.ErrUnknownOutcome.Str && !s.gone {
		s.p.counters.unknown.Add(int64(left))
	}
	s.reply(r, bytes.Repeat(resp.Append(nil, 2, v), left))
}

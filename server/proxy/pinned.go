package proxy

import (
	"context"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/internal/resp"
)

// setStay says whether the link stays on its node when the proxy moves, until that node has clearly failed.
func (s *session) setStay(stay bool) {
	switch l := s.link; {
	case stay && l.unpin == nil:
		var life context.Context
		life, l.unpin = s.p.router.pin(l.route.node)
		l.tie(life)
	case !stay && l.unpin != nil:
		l.unpin()
		l.unpin = nil
		l.tie(l.route.ctx)
	}
}

// pin passes requests and replies on as they come, beginning with reqs, until the connection ends. It ends when its node fails, and the
// driver recovers as it does without a proxy. But a suspicion may be wrong, so it never ends a connection with an ephemeral lock.
func (s *session) pin(reqs []resp.Request) {
	r := round{reqs: reqs}
	res, err := s.persist(&r, func(to *attempt) (result, error) {
		res, err := s.connect(&r, to, true)
		if err == nil && res.kind != relay.End {
			s.setStay(true)
			err = context.Cause(s.link.ctx)
		}
		return res, err
	})
	switch {
	case err != nil:
		s.giveUp(&r, err)
		return
	case res.kind == relay.End:
		if res.text != "" {
			s.refuse(&r, reply.Err(res.text))
		}
		return
	}
	s.pipe(reqs)
}

// pipe serves a pinned connection over its link.
func (s *session) pipe(reqs []resp.Request) {
	s.multi.forget()
	s.unsubscribe() // its subscriptions follow no move any more
	s.p.counters.pinned.Add(1)
	defer s.p.counters.pinned.Add(-1)
	l := s.link
	defer context.AfterFunc(s.p.closed, func() { l.cancel(errGone) })()
	defer context.AfterFunc(l.ctx, s.end)()
	s.client.StartPushes()
	l.late = 0
	l.pinned.Store(true)
	l.add(relay.Name, relay.Pin)
	bound := false
	for ok := true; ok; reqs, ok = s.read(reqs) {
		for i := range reqs {
			if t := classify(&reqs[i]); t&binding != 0 {
				bound = true
				l.untie()
			} else if t&redirected != 0 && !bound {
				l.tie(l.route.ctx)
			}
			l.add(reqs[i].Args...)
		}
		l.flush()
	}
	if s.p.closing.Err() != nil { // at the end of its input the node would answer a wait with an error
		sleep.For(finishTime/2, l.ctx.Done())
		return
	}
	l.closeWrite(bound && !s.isOver())
	sleep.For(lingerTime, l.ctx.Done())
}

// end makes the session read no further requests. It may be called from any goroutine.
func (s *session) end() {
	s.ended.Store(true)
	s.client.Interrupt()
}

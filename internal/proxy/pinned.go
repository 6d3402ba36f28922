package proxy

import (
	"context"
	"errors"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/resp"
)

var errNodeFailed = errors.New("the node has failed")

// pin passes requests and replies on as they come, beginning with reqs, until the connection ends. It ends when its node fails, and the
// driver recovers as it does without a proxy. But a suspicion may be wrong, so it never ends a connection with an ephemeral lock.
func (s *session) pin(reqs []resp.Request) {
	r := round{reqs: reqs}
	res, err := s.persist(&r, func(to *attempt) (result, error) {
		res, err := s.connect(to, true)
		if err == nil && res.kind != relay.End && !s.link.leaveRoute() {
			err = context.Cause(to.route.ctx)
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
	s.p.counters.pinned.Add(1)
	defer s.p.counters.pinned.Add(-1)
	l := s.link
	life, unpin := s.p.router.pin(l.route)
	defer unpin()
	spare := context.AfterFunc(life, func() { l.close(errNodeFailed) })
	defer spare()
	defer context.AfterFunc(s.p.closed, func() { l.close(errGone) })()
	defer context.AfterFunc(l.ctx, s.end)()
	s.client.StartPushes()
	l.patience = 0
	l.pinned.Store(true)
	l.add(relay.Name, relay.Pin)
	untie := func() bool { return false }
	for ok, bound := true, false; ok; reqs, ok = s.read(reqs) {
		for i := range reqs {
			if t := classify(&reqs[i]); t&binding != 0 {
				bound = true
				spare()
				untie()
			} else if t&redirected != 0 && !bound {
				untie()
				untie = context.AfterFunc(l.route.ctx, func() { l.close(errNodeFailed) })
			}
			l.add(reqs[i].Args...)
		}
		l.flush()
	}
	untie()
	l.closeWrite()
	sleep.For(stuckAfter, l.ctx.Done()) // for the replies to a client that has only ended its input
}

// end makes the session read no further requests. It may be called from any goroutine.
func (s *session) end() {
	s.ended.Store(true)
	s.client.Interrupt()
}

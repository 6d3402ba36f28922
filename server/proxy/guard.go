package proxy

import (
	"context"
	"time"

	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/sleep"
)

// guard closes a subscriber before a count can miss it, since its subscription may be a lock. Counts include it while its node shows a
// quorum, and for a moment after the socket of its link has closed. The guard doesn't depend on the session, which may be waiting for a node.
type guard struct {
	link   *link // the last one that has the subscriptions; nil without any
	cancel func()
}

func (g *guard) stop() {
	if g.link != nil {
		g.cancel()
		g.link = nil
	}
}

// guardLink replaces the guard by one for the present link. It begins with the proxy's first count.
func (s *session) guardLink() {
	s.guard.stop()
	l := s.link
	ctx, cancel := context.WithCancel(context.Background())
	forget := context.AfterFunc(s.p.counted, func() {
		if s.p.awaitUncounted(ctx, l) {
			s.p.log.WarnLimited("closing a subscriber that a count could miss", "address", l.route.node.addr, "connected", l.open.Err() == nil)
			s.client.Close()
		}
	})
	s.guard = guard{l, func() {
		forget()
		cancel()
	}}
}

// awaitUncounted returns true just before a count can miss the subscriptions of a link, or false when ctx ends.
func (p *Proxy) awaitUncounted(ctx context.Context, l *link) bool {
	left := func() time.Duration { return relay.CountedTime - time.Since(p.router.shownAt(l.route.node)) }
	linked, cancel := context.WithCancel(l.open)
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	for linked.Err() == nil && left() > 0 {
		sleep.For(left(), linked.Done())
	}
	sleep.For(min(left(), countedResumeMax), ctx.Done())
	return ctx.Err() == nil
}

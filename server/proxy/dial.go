package proxy

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/redfence/redfence/internal/sleep"
)

// A node may serve its old connections and no new ones, as when its certificate has expired, or it is out of file descriptors. A new
// connection has worked once the node has sent something on it. The proxy leaves a blocked node for one that answers a probe on a new
// connection. If none does, the clients that have links keep them, and the other clients must not hold them up.

var errBlocked = errors.New("no node accepts new connections")

// dial connects to the node of an attempt. It returns errBlocked if the round must give way to later ones.
func (p *Proxy) dial(to *attempt, r *round) (net.Conn, error) {
	n := to.route.node
	ctx, cancel := context.WithCancelCause(to.route.ctx)
	defer cancel(nil)
	defer time.AfterFunc(to.lateAfter, func() {
		p.router.suspect(n)
		for range sleep.Every(silenceMin+to.grace, ctx.Done()) {
			if p.noteFailedDial(n, r) {
				cancel(errBlocked)
			}
		}
	}).Stop()
	select {
	case p.dials <- struct{}{}:
		defer func() { <-p.dials }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	limit, stop := context.WithTimeout(ctx, dialTimeout)
	defer stop()
	socket, err := p.cfg.Dial(limit, n.name, n.addr)
	if err != nil && ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return socket, err
}

// noteFailedDial records that a new connection has failed or is overdue. It reports whether the round must give way.
func (p *Proxy) noteFailedDial(n *node, r *round) bool {
	p.router.mu.Lock()
	n.dialFailed = true
	blocked := n.isBlocked(time.Now(), blockedMax)
	p.router.mu.Unlock()
	return blocked && (r.flight != nil || p.order.isFollowed(r.turn))
}

// noteDial records that a new connection has worked.
func (r *router) noteDial(n *node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n.connect(time.Now())
}

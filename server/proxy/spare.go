package proxy

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/redfence/redfence/internal/relay"
)

// Programs such as PHP's connect for each request. A new socket for each would cost a round trip, a TLS handshake, and a local port for a
// minute. So the socket of a client that has left is a spare for the next one. The node ends the connection on it and begins a new one,
// so no login or setting passes from one client to another.

var errKept = errors.New("the node keeps the socket for another connection")

// socket is a connection to a node.
type socket struct {
	net.Conn
	dialedAt time.Time
	used     bool // by an earlier link
}

// takeSocket returns a spare, or else dials. The node may have closed a spare, so it carries only a round that can be sent again. After a
// failed dial, only a new socket shows that the node accepts them.
func (p *Proxy) takeSocket(to *attempt, r *round) (socket, error) {
	if !to.dialFailed && !r.failed && r.traits&opaque == 0 {
		select {
		case spare := <-to.route.spares:
			return spare, nil
		default:
		}
	}
	conn, err := p.dial(to, r)
	return socket{Conn: conn, dialedAt: time.Now()}, err
}

// retire gives up the link of a client that has left, and asks the node to keep its socket. It does so only if the connection is in a pool,
// since that has nothing to finish.
func (s *session) retire() {
	l := s.link
	if !s.isLinked() || l.offer == "" || l.pinned.Load() || s.isOver() || time.Since(l.socket.dialedAt) >= socketAgeMax {
		return
	}
	s.link, l.late = nil, 0
	_ = l.conn.SetDeadline(time.Now().Add(silenceMax)) // if that fails, so does the read
	l.add(relay.Name, relay.Next)
	l.flush()
	context.AfterFunc(l.open, l.offerSocket)
}

// offerSocket passes the socket of a retired link to the next session that needs one, or closes it.
func (l *link) offerSocket() {
	l.end()
	if errors.Is(context.Cause(l.ctx), errKept) && l.conn.SetDeadline(time.Time{}) == nil {
		select {
		case l.route.spares <- socket{l.socket.Conn, l.socket.dialedAt, true}:
			return
		case <-time.After(spareTime):
		case <-l.route.ctx.Done():
		}
	}
	l.close()
}

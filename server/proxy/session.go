package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/server/internal/resp"
)

// session serves one client. It belongs to one goroutine. Those of its link only interrupt that, push messages, and use the fields that are
// safe for concurrent use.
type session struct {
	p        *Proxy
	client   *resp.Conn
	seat     int
	origin   string // encoded
	link     *link  // nil before the first command and after a failure
	state    string // the node's last State frame
	multi    transaction
	farewell []byte // the protocol error that follows all replies
	gone     bool   // the client has ended its input
	stale    bool   // a setting was given up, so no later command may run: the connection ends once a node is ready
	subscription
	member member

	ended     atomic.Bool // the node has ended the connection
	linkEnded atomic.Bool // a link has ended since the session last looked
}

func newSession(p *Proxy, conn net.Conn, seat int, from origin.Origin, config *tls.Config) *session {
	s := &session{p: p, seat: seat, origin: from.Encode(), member: member{calls: make(chan *flight, 1)}}
	s.client = resp.NewConn(conn, resp.Config{
		Totals: &p.totals, TLS: config, IdleTimeout: func() time.Duration { return 0 }, Warn: p.log.WarnLimited,
		Closing:     func() bool { return s.isOver() || s.linkEnded.Load() || len(s.member.calls) > 0 },
		RepliesFull: func() bool { return len(p.large) == cap(p.large) },
	})
	s.client.SetAuthenticated(true) // the node applies its limits before a login
	s.multi.memory = s.client
	return s
}

// serve passes the client's commands on until either side ends the connection.
func (s *session) serve() {
	defer s.client.Release()
	defer s.multi.forget()
	defer s.leavePool()
	defer context.AfterFunc(s.p.closed, s.client.Close)()
	defer context.AfterFunc(s.p.closing, s.client.Interrupt)()
	if err := s.client.Handshake(); err != nil {
		s.p.log.WarnLimited("TLS handshake with a client failed", "reason", err)
		return
	}
	defer func() {
		if s.subscribed && s.isLinked() { // it will not resume, so counts need not wait for it
			s.link.sayBye()
		}
		s.unsubscribe()
		s.retire()
		s.disconnect()
		s.client.WriteRaw(s.farewell)
		_ = s.client.FlushAll() // the connection ends in any case
	}()
	for reqs, ok := s.read(nil); ok; reqs, ok = s.read(reqs) {
		for rest := reqs; len(rest) > 0; {
			r := nextRound(rest)
			r.lone = len(reqs) == 1
			taken := len(r.reqs)
			if taken == 0 { // the next request pins the connection
				s.pin(rest)
				return
			}
			if s.run(&r) != goOn {
				return
			}
			rest = rest[taken:]
		}
	}
}

// isOver reports whether the session reads no further requests.
func (s *session) isOver() bool { return s.ended.Load() || s.p.closing.Err() != nil }

// read returns the client's next requests in the memory of reqs, or false at the end of its input.
func (s *session) read(reqs []resp.Request) ([]resp.Request, bool) {
	clear(reqs)
	reqs, err := s.client.ReadRequests(reqs[:0])
	for errors.Is(err, resp.ErrClosing) && !s.isOver() && s.followMove() {
		reqs, err = s.client.ReadRequests(nil)
	}
	if wrong, ok := errors.AsType[resp.ProtocolError](err); ok {
		s.farewell = resp.Append(nil, 2, reply.Err("ERR "+wrong.Error()))
	}
	return reqs, err == nil
}

// listen waits until the session is interrupted, unless done is true by then. Meanwhile it notices the end of the client's input.
func (s *session) listen(done func() bool) {
	s.client.ClearInterrupt()
	if !done() && s.client.ReadAhead() != nil {
		s.gone = true
	}
}

// sleep waits until ctx ends or the client is gone, at most for d.
func (s *session) sleep(ctx context.Context, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	if s.gone {
		<-ctx.Done()
	}
	defer context.AfterFunc(ctx, s.client.Interrupt)()
	for ctx.Err() == nil && !s.gone {
		s.listen(func() bool { return ctx.Err() != nil })
	}
}

// receive returns the next result of the link. If the client leaves a wait, or the proxy shuts down, it ends the node's input: the node
// then ends the wait, as it does for a direct client.
func (s *session) receive(waits bool) result {
	l := s.link
	done := func() bool { return s.gone || len(l.results) > 0 || l.ctx.Err() != nil || s.p.closing.Err() != nil }
	for waits && !done() {
		s.listen(done)
	}
	if waits && len(l.results) == 0 && s.hasLeft() {
		l.closeWrite(true)
	}
	return l.receive()
}

// isLinked reports whether the session has a link that can take a round.
func (s *session) isLinked() bool {
	return s.link != nil && s.link.ctx.Err() == nil && !s.link.halfClosed.Load()
}

// hasLeft reports whether the client's waits must end.
func (s *session) hasLeft() bool { return s.gone || s.p.closing.Err() != nil }

// disconnect ends the link. That of a subscriber stays open until it has the next, so that the nodes keep counting it.
func (s *session) disconnect() {
	if s.link != nil && s.subscribed && s.former == nil {
		s.former = s.link
		s.former.end()
	} else {
		s.link.close()
	}
	s.link = nil
}

package proxy

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/resp"
)

// session serves one client. It belongs to one goroutine; the goroutine of its link only interrupts that, and sets ended.
type session struct {
	p        *Proxy
	client   *resp.Conn
	seat     int
	link     *link  // nil before the first command and after a failure
	state    string // the node's last State frame
	multi    transaction
	farewell []byte      // the protocol error that follows all replies
	writing  *round      // the round at hand, if it writes
	gone     bool        // the client has ended its input
	stale    bool        // a setting was given up, so no later command may run: the connection ends once a node is ready
	ended    atomic.Bool // the node has ended the connection
}

func newSession(p *Proxy, conn net.Conn, seat int, config *tls.Config) *session {
	s := &session{p: p, seat: seat}
	s.client = resp.NewConn(conn, resp.Config{
		Totals: &p.totals, TLS: config, IdleTimeout: func() time.Duration { return 0 }, Warn: p.log.WarnLimited,
		Closing:     func() bool { return s.ended.Load() || p.closing.Err() != nil },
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
	defer context.AfterFunc(s.p.closed, s.client.Close)()
	defer context.AfterFunc(s.p.closing, s.client.Interrupt)()
	if err := s.client.Handshake(); err != nil {
		s.p.log.WarnLimited("TLS handshake with a client failed", "reason", err)
		return
	}
	defer func() {
		s.disconnect()
		s.client.WriteRaw(s.farewell)
		_ = s.client.FlushAll() // the connection ends in any case
	}()
	for reqs, ok := s.read(nil); ok; reqs, ok = s.read(reqs) {
		for rest := reqs; len(rest) > 0; {
			r := nextRound(rest)
			if len(r.reqs) == 0 {
				s.pin(rest)
				return
			}
			if !s.run(&r) {
				return
			}
			rest = rest[len(r.reqs):]
		}
	}
}

// read returns the client's next requests in the memory of reqs, or false at the end of its input.
func (s *session) read(reqs []resp.Request) ([]resp.Request, bool) {
	clear(reqs)
	reqs, err := s.client.ReadRequests(reqs[:0])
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
		s.abandon()
	}
}

// abandon keeps later rounds from overtaking the one at hand, once the client is gone.
func (s *session) abandon() {
	if r := s.writing; s.gone && r != nil && r.unblock == nil {
		r.unblock = s.p.abandoned.add(r)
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
	leaves := func() bool { return waits && s.p.closing.Err() != nil }
	for !s.gone && len(l.results) == 0 {
		s.listen(func() bool { return len(l.results) > 0 || l.ctx.Err() != nil || leaves() })
		if s.gone = s.gone || leaves(); l.ctx.Err() != nil {
			break
		}
	}
	if s.gone && waits {
		l.closeWrite()
	}
	return l.receive()
}

func (s *session) disconnect() {
	if s.link != nil {
		s.link.close(net.ErrClosed)
		s.link = nil
	}
}

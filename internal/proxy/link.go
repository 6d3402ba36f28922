package proxy

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/server/direct"
)

// link is a session's connection to a node. The session writes to it. A goroutine of its own reads it, also while the session is idle: the
// node may end the connection at any time.
type link struct {
	route      *route
	socket     net.Conn
	conn       net.Conn        // the socket, with cheaper system calls
	ctx        context.Context // ends with the link, for a cause
	cancel     context.CancelCauseFunc
	leaveRoute func() bool // keeps a move from closing the link; false if one has
	out        []byte
	patience   time.Duration // for how long the node may neither read nor answer the round at hand; 0 is for ever
	silence    *time.Timer
	timeouts   atomic.Int32 // how often silence may still expire
	halfClosed atomic.Bool
	pinned     atomic.Bool // all that the node writes goes to the client

	results  chan result
	released chan struct{} // see release
}

// The kinds of results, beside relay.Done and relay.End.
const (
	failed = iota // the link has ended
	part          // the round has more replies
)

// result is what a link has read of a round.
type result struct {
	kind    byte
	text    string // the payload of the frame
	state   string // the payload of a State frame before it
	replies []byte
	ends    []int // where each reply ends; the first may have begun in an earlier result
	large   bool  // the link has one of Proxy.large until release
}

// isCut reports whether the result ends inside a reply.
func (r *result) isCut() bool { return len(r.ends) == 0 || r.ends[len(r.ends)-1] < len(r.replies) }

// skip drops the first n replies as far as the result has them, and returns how many have ended in it.
func (r *result) skip(n int) int {
	switch {
	case n > len(r.ends):
		n, r.replies = len(r.ends), nil
	case n > 0:
		from := r.ends[n-1]
		r.replies, r.ends = r.replies[from:], r.ends[n:]
		for i := range r.ends {
			r.ends[i] -= from
		}
	}
	return n
}

// dial returns a link that ends with a route.
func dial(s *session, to *route) (*link, error) {
	ctx, cancel := context.WithTimeout(to.ctx, probeTimeout)
	defer cancel()
	socket, err := s.p.cfg.Dial(ctx, to.node.name, to.node.addr)
	if err != nil {
		return nil, err
	}
	l := &link{route: to, socket: socket, conn: direct.Conn(socket), patience: stuckAfter}
	l.results, l.released = make(chan result, 1), make(chan struct{}, 1)
	l.ctx, l.cancel = context.WithCancelCause(context.Background())
	l.leaveRoute = context.AfterFunc(to.ctx, func() {
		l.cancel(context.Cause(to.ctx))
		socket.Close()
	})
	l.silence = time.AfterFunc(time.Hour, l.expire)
	l.silence.Stop()
	go func() {
		err := newReader(s, l).run()
		l.cancel(fmt.Errorf("the connection to %s has failed: %w", to.node.addr, err))
		l.close(nil)
		s.client.Interrupt()
	}()
	return l, nil
}

// close ends the link. It may be called from any goroutine, and more than once.
func (l *link) close(cause error) {
	l.cancel(cause)
	l.leaveRoute()
	l.socket.Close()
}

// closeWrite ends the node's input.
func (l *link) closeWrite() {
	if l.halfClosed.Swap(true) {
		return
	}
	if half, ok := l.socket.(interface{ CloseWrite() error }); !ok || half.CloseWrite() != nil {
		l.close(errGone)
	}
}

// expect closes the link after its patience, unless it is called again or relax is.
func (l *link) expect() {
	if l.patience > 0 {
		l.timeouts.Store(2)
		l.silence.Reset(l.patience)
	}
}

func (l *link) relax() {
	l.timeouts.Store(0)
	l.silence.Stop()
}

// expire gives the reader a moment first: if the proxy was stopped, the answer may have arrived long ago.
func (l *link) expire() {
	switch l.timeouts.Add(-1) {
	case 1:
		l.silence.Reset(probeInterval)
	case 0:
		l.close(errSilent)
	}
}

// add and addRaw append a request to those that flush writes. Long rounds are written earlier, in pieces.
func (l *link) add(args ...string) {
	if l.out = appendRequest(l.out, args...); len(l.out) >= writeChunk {
		l.flush()
	}
}

func (l *link) addRaw(request []byte) {
	if l.out = append(l.out, request...); len(l.out) >= writeChunk {
		l.flush()
	}
}

// flush writes the requests. It ignores an error: the reader gets one too, after an End frame that the node may have sent.
func (l *link) flush() {
	for piece := range slices.Chunk(l.out, 2*writeChunk) {
		l.expect()
		_, _ = l.conn.Write(piece)
	}
	if l.out = l.out[:0]; cap(l.out) > readBuffer {
		l.out = nil
	}
}

// receive waits for the next result.
func (l *link) receive() result {
	select {
	case res := <-l.results:
		return res
	case <-l.ctx.Done():
	}
	select {
	case res := <-l.results: // it came before the end
		return res
	default:
		return result{kind: failed}
	}
}

// release tells the reader that the session has done with a result.
func (l *link) release(res *result) {
	if res.large {
		l.released <- struct{}{}
	}
}

package proxy

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/internal/direct"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/respio"
)

// link is a session's connection to a node. The session writes to it. A goroutine of its own reads it, also while the session is idle: the
// node may end the connection at any time.
type link struct {
	route  *route
	socket socket
	conn   net.Conn // the socket, with cheaper system calls
	// ctx ends with the link, for a cause. The socket stays open until the session closes it.
	ctx     context.Context
	cancel  context.CancelCauseFunc
	open    context.Context // ends when the socket has failed, is a spare, or either side has closed it
	closing atomic.Bool     // the session has closed the socket
	untie   func() bool     // see tie
	unpin   func()          // not nil while the link stays on its node: see setStay
	out     []byte
	late    time.Duration // after which the node's answer is late; 0 if none is awaited
	silence silence
	offer   string // the payload of the last Pool frame

	heard      atomic.Bool // the node has sent something
	halfClosed atomic.Bool
	pinned     atomic.Bool          // all that the node writes goes to the client
	confirms   atomic.Bool          // the round at hand changes subscriptions, so its replies may be pushes
	foreign    atomic.Bool          // the replies of the round at hand don't go to the client, but messages do
	turn       atomic.Pointer[turn] // of the round at hand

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
	text    string  // the payload of the frame
	state   string  // the payload of a State frame before it
	cursor  *string // of the last Cursor or Message frame, if there was one
	offer   *string // of the last Pool frame, if there was one
	stay    bool    // a Stay frame came before it
	replies []byte  // with the messages between them
	ends    []int   // where each reply ends; the first may have begun in an earlier result, and one that was left out is empty
	large   bool    // the link has one of Proxy.large until release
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

// newLink returns a link that ends with the route of an attempt.
func newLink(s *session, to *attempt, socket socket) *link {
	l := &link{route: to.route, socket: socket, conn: direct.Conn(socket.Conn), untie: func() bool { return false }}
	l.results, l.released = make(chan result, 1), make(chan struct{}, 1)
	l.ctx, l.cancel = context.WithCancelCause(context.Background())
	l.silence = silence{link: l, router: s.p.router, timer: time.AfterFunc(time.Hour, l.silence.check)}
	l.tie(l.route.ctx)
	l.heard.Store(socket.used)
	unwatch := context.AfterFunc(l.ctx, func() {
		_ = l.conn.SetWriteDeadline(time.Unix(1, 0)) // a closed socket blocks no write either
		s.linkEnded.Store(true)
		s.client.Interrupt()
	})
	open, closed := context.WithCancel(context.Background())
	l.open = open
	go func() {
		defer closed()
		r := newReader(s, l)
		err := r.run()
		if errors.Is(err, errKept) && r.in.Buffered() == 0 && unwatch() {
			l.cancel(errKept)
			return
		}
		l.cancel(fmt.Errorf("the connection to %s has failed: %v", l.route.node.addr, err))
		if r.drain() && !l.closing.Load() && !l.halfClosed.Load() { // the node also answers BYE by End
			s.closeSubscriber()
		}
	}()
	return l
}

// tie makes the link end with ctx, and no longer with what it was tied to.
func (l *link) tie(ctx context.Context) {
	l.untie()
	l.untie = context.AfterFunc(ctx, func() { l.cancel(context.Cause(ctx)) })
}

// Read reads from the node.
func (l *link) Read(b []byte) (int, error) {
	l.silence.listen()
	n, err := l.conn.Read(b)
	l.silence.hear()
	if n > 0 && !l.heard.Swap(true) {
		l.silence.router.noteDial(l.route.node)
	}
	return n, err
}

// end ends the link, and frees all but its socket. It may be called more than once.
func (l *link) end() {
	l.cancel(net.ErrClosed)
	l.untie()
	l.silence.relax()
	if l.unpin != nil {
		l.unpin()
		l.unpin = nil
	}
}

// close ends the link and closes its socket. l may be nil.
func (l *link) close() {
	if l != nil {
		l.end()
		l.closing.Store(true)
		go l.socket.Close() // TLS may wait for room for its last record
	}
}

// sayBye tells the node that the client has left. Without that, it takes the end of its input for a failed link.
func (l *link) sayBye() {
	l.add(relay.Name, relay.Bye)
	l.flush()
}

// closeWrite ends the node's input, with sayBye if bye is true. Further calls do nothing.
func (l *link) closeWrite(bye bool) {
	if l.halfClosed.Swap(true) {
		return
	}
	if bye {
		l.sayBye()
	}
	if half, ok := l.socket.Conn.(interface{ CloseWrite() error }); !ok || half.CloseWrite() != nil {
		l.cancel(errGone)
	}
}

// begin prepares the link for an attempt that sends some bytes, after so many silent ones.
func (l *link) begin(to *attempt, bytes, silences int) {
	l.late = to.lateAfter
	l.silence.begin(to, bytes, silences)
}

// expect begins to wait for the node, if an answer is due.
func (l *link) expect() {
	if l.late > 0 {
		l.silence.expect(l.late)
	}
}

// add and addRaw append a request to those that flush writes. Long rounds are written earlier, in pieces.
func (l *link) add(args ...string) {
	l.out = respio.AppendCommand(l.out, args...)
	if len(l.out) >= writeChunk {
		l.flush()
	}
}

func (l *link) addRaw(request []byte) {
	l.out = append(l.out, request...)
	if len(l.out) >= writeChunk {
		l.flush()
	}
}

// flush writes the requests. It ignores an error: the reader gets one too, after an End frame that the node may have sent.
func (l *link) flush() {
	for piece := range slices.Chunk(l.out, 2*writeChunk) {
		l.expect()
		_, _ = l.conn.Write(piece)
	}
	l.out = l.out[:0]
	if cap(l.out) > readBuffer {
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
func (l *link) release() { l.released <- struct{}{} }

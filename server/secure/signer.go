package secure

import (
	"container/list"
	"context"
	"crypto"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/redfence/redfence/server/internal/hangup"
)

var errAbandoned = errors.New("the connection ended while its handshake waited for CPU time")

// signingQueue limits the signatures that are made at once to half of the CPUs. A signature is most of what a handshake costs, so a
// reconnect storm would otherwise delay the log, heartbeats and connected clients for seconds.
//
// The queue is LIFO. Under overload the oldest handshake is the one whose client is about to time out, and its retry would wait as long
// again. The zero value is ready for use, and safe for concurrent use.
type signingQueue struct {
	mu      sync.Mutex
	running int
	waiting list.List // of chan struct{}, which is closed to hand over a slot; the newest last
}

// enter takes a slot and returns nil, or adds the caller to the queue and returns its element.
func (q *signingQueue) enter() *list.Element {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.running < max(1, runtime.GOMAXPROCS(0)/2) {
		q.running++
		return nil
	}
	return q.waiting.PushBack(make(chan struct{}))
}

// wait returns true when e has a slot. It removes e and returns false if abandoned is closed first.
func (q *signingQueue) wait(e *list.Element, abandoned <-chan struct{}) bool {
	turn := e.Value.(chan struct{})
	select {
	case <-turn:
		return true
	case <-abandoned:
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	select {
	case <-turn:
		return true
	default:
		q.waiting.Remove(e)
		return false
	}
}

// leave hands the caller's slot to the newest waiter.
func (q *signingQueue) leave() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if newest := q.waiting.Back(); newest != nil {
		close(q.waiting.Remove(newest).(chan struct{}))
	} else {
		q.running--
	}
}

// certificate returns cert with a key that signs through the queue, for the handshake of ctx. conn may be nil.
func (q *signingQueue) certificate(ctx context.Context, cert tls.Certificate, conn net.Conn) *tls.Certificate {
	if key, ok := cert.PrivateKey.(crypto.Signer); ok {
		cert.PrivateKey = &queuedSigner{Signer: key, queue: q, ctx: ctx, socket: socketOf(conn)}
	}
	return &cert
}

// queuedSigner is the private key of one handshake.
type queuedSigner struct {
	crypto.Signer
	queue  *signingQueue
	ctx    context.Context
	socket syscall.RawConn // nil if it can't be watched
}

// Sign waits for a slot. It gives up when the peer disconnects, the read deadline passes, or the connection is closed.
func (s *queuedSigner) Sign(random io.Reader, digest []byte, opts crypto.SignerOpts) ([]byte, error) {
	if e := s.queue.enter(); e != nil && !s.wait(e) {
		return nil, errAbandoned
	}
	defer s.queue.leave()
	// With one CPU, handshakes would otherwise run to their end in the FIFO order of Go's run queue, and never meet in this queue.
	runtime.Gosched()
	if hasHungUp(s.socket) {
		return nil, errAbandoned
	}
	return s.Signer.Sign(random, digest, opts)
}

// wait is signingQueue.wait while the socket is watched.
func (s *queuedSigner) wait(e *list.Element) bool {
	ctx, abandon := context.WithCancel(s.ctx)
	defer abandon()
	var over atomic.Bool
	defer over.Store(true)
	if s.socket != nil {
		// This reads nothing. After the wait it returns with the peer's next message, which the handshake must wait for anyway.
		go func() {
			_ = s.socket.Read(func(fd uintptr) bool { return over.Load() || hangup.Received(fd) })
			abandon()
		}()
	}
	return s.queue.wait(e, ctx.Done())
}

// hasHungUp reports whether the peer has closed socket, which may be nil.
func hasHungUp(socket syscall.RawConn) (closed bool) {
	if socket != nil {
		_ = socket.Control(func(fd uintptr) { closed = hangup.Received(fd) }) // after an error the next write fails
	}
	return closed
}

package secure

import (
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/redfence/redfence/server/internal/hangup"
)

var errAbandoned = errors.New("the connection ended or timed out while its handshake waited for CPU time")

// lifoTurns is the number of slots that go to the newest handshakes after a waiting one was abandoned. The queue is thus LIFO throughout
// while more than one handshake is abandoned for every lifoTurns that are served.
const lifoTurns = 16

// handshakeQueue limits the handshakes that compute their key exchange and signature at once to half of the CPUs, so that a reconnect
// storm leaves CPU time for heartbeats and connected clients.
//
// The queue is FIFO while clients wait for their turn, and LIFO while they give up. The oldest handshake is then the one whose client is
// about to time out, and its retry would wait as long again. If it were always LIFO, clients that reconnect as soon as they are served would
// starve the others. The zero value is ready for use, and safe for concurrent use.
type handshakeQueue struct {
	mu      sync.Mutex
	running int
	waiting list.List // of chan struct{}, which is closed to hand over a slot; the newest last
	lifo    int       // the slots that still go to the newest
}

// admit waits for a slot, which a connection of Server keeps until it next writes. It fails if the client disconnects, the read
// deadline passes, or the connection is closed. A handshake that has a slot doesn't wait, nor do other connections, such as the few of HTTP.
func (q *handshakeQueue) admit(hello *tls.ClientHelloInfo) error {
	if hello == nil {
		return nil
	}
	u, ok := hello.Conn.(*underneath)
	if !ok || u.slot.Load() != nil {
		return nil
	}
	if e := q.enter(); e == nil {
		runtime.Gosched() // on one CPU, handshakes would otherwise run in the FIFO order of Go's run queue, and never meet in this queue
	} else if !q.waitWatching(hello.Context(), e, u.socket) {
		return errAbandoned
	}
	u.slot.Store(q)
	context.AfterFunc(hello.Context(), u.leaveQueue) // the handshake may fail without a write
	if hasHungUp(u.socket) {
		return errAbandoned
	}
	return nil
}

// leaveQueue gives up the connection's slot, if it has one.
func (u *underneath) leaveQueue() {
	if q := u.slot.Load(); q != nil && u.slot.CompareAndSwap(q, nil) {
		q.leave()
	}
}

// enter takes a slot and returns nil, or adds the caller to the queue and returns its element.
func (q *handshakeQueue) enter() *list.Element {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.running < max(1, runtime.GOMAXPROCS(0)/2) {
		q.running++
		return nil
	}
	return q.waiting.PushBack(make(chan struct{}))
}

// leave hands the caller's slot to the next waiter.
func (q *handshakeQueue) leave() {
	q.mu.Lock()
	defer q.mu.Unlock()
	next := q.waiting.Front()
	if q.lifo > 0 {
		next = q.waiting.Back()
		q.lifo--
	}
	if next == nil {
		q.running--
		return
	}
	close(q.waiting.Remove(next).(chan struct{}))
}

// waitWatching is wait that also ends with the connection of socket, which may be nil.
func (q *handshakeQueue) waitWatching(ctx context.Context, e *list.Element, socket syscall.RawConn) bool {
	ctx, abandon := context.WithCancel(ctx)
	defer abandon()
	var over atomic.Bool
	defer over.Store(true)
	if socket != nil {
		// This reads nothing. After the wait it returns with the client's next message, which the handshake must wait for anyway.
		go func() {
			_ = socket.Read(func(fd uintptr) bool { return over.Load() || hangup.Received(fd) })
			abandon()
		}()
	}
	return q.wait(ctx, e)
}

// wait returns true when e has a slot. It removes e and returns false if ctx ends first.
func (q *handshakeQueue) wait(ctx context.Context, e *list.Element) bool {
	turn := e.Value.(chan struct{})
	select {
	case <-turn:
		return true
	case <-ctx.Done():
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	select {
	case <-turn:
		return true
	default:
		q.waiting.Remove(e)
		q.lifo = lifoTurns
		return false
	}
}

// hasHungUp reports whether the client has closed socket, which may be nil.
func hasHungUp(socket syscall.RawConn) (closed bool) {
	if socket != nil {
		_ = socket.Control(func(fd uintptr) { closed = hangup.Received(fd) }) // after an error the next write fails
	}
	return closed
}

package resp

import (
	"errors"
	"net"
	"sync"
	"time"
)

// errTooSlow ends a connection whose client doesn't read what is pushed to it.
var errTooSlow = errors.New("the client reads its replies too slowly")

// replyWriter writes to a connection: it puts the replies of the owner and the messages that
// others push into one order. It is safe for concurrent use.
//
// Replies wait for the client: write blocks until they are written, so that no further
// requests are read from a client that doesn't read. Pushes never wait: beyond UnreadMax the
// connection is closed.
type replyWriter struct {
	mu       sync.Mutex
	changed  sync.Cond // pending, writing, err or stalledReading has changed
	pending  []byte
	partial  bool   // the last reply may be written in part only
	deferred []byte // messages that were pushed since: they follow that reply
	queued   int64  // bytes that were ever queued
	written  int64  // bytes of those that are written
	writing  bool
	err      error
	softAt   time.Time // since when more than UnreadSoftMax is pending
	pushing  bool      // pushPending runs

	// ownerWrites says that the connection's owner is in write. It stays there while
	// stalledReading is set, which says that a stalledReader uses the requestReader.
	ownerWrites    bool
	stalledReading bool

	conn   net.Conn
	totals *Totals
	held   holding // of Totals.OutputHeld
}

func (w *replyWriter) init(conn net.Conn, totals *Totals, user *userTotals) {
	w.conn, w.totals, w.held = conn, totals, holding{node: &totals.OutputHeld, user: &user.output}
	w.changed.L = &w.mu
}

// write writes b behind all that is pending, and returns when it is written or the
// connection has failed. It does not keep b. partial says that b may end inside a reply:
// pushed messages then wait for the end. Only the owner may call it.
func (w *replyWriter) write(b []byte, partial bool) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.partial, w.ownerWrites = partial, true
	defer func() {
		for w.stalledReading {
			w.changed.Wait()
		}
		w.ownerWrites = false
	}()
	if len(w.pending) == 0 && !w.writing {
		w.queued += int64(len(b))
		w.queueDeferred()
		w.writeConn(b)
		return w.err
	}
	w.queue(b)
	end := w.queued
	w.queueDeferred()
	for w.err == nil && w.written < end {
		w.step()
	}
	return w.err
}

// tryWrite does what Conn.TryWrite promises. Messages wait for the rest of a reply.
func (w *replyWriter) tryWrite(socket tryWriter, b []byte) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil || w.writing || w.partial || len(w.pending) > 0 {
		return 0
	}
	n := socket.TryWrite(b)
	w.totals.BytesWritten.Add(int64(n))
	w.partial = n < len(b)
	return n
}

// lendReader keeps the owner in write until returnReader, so that a stalledReader can use
// its requestReader. It returns false if the owner isn't in write.
func (w *replyWriter) lendReader() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stalledReading = w.ownerWrites
	return w.stalledReading
}

// returnReader lets the owner use its requestReader again.
func (w *replyWriter) returnReader() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stalledReading = false
	w.changed.Broadcast()
}

// queueDeferred queues the messages that waited for the end of a reply, if it has come. The
// lock is held.
func (w *replyWriter) queueDeferred() {
	if w.partial || len(w.deferred) == 0 {
		return
	}
	w.queue(w.deferred)
	w.held.add(-int64(cap(w.deferred)))
	w.deferred = nil
	w.changed.Broadcast()
}

// push does what Conn.Push promises.
func (w *replyWriter) push(b []byte) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil {
		return false
	}
	if w.tooSlow(len(b)) {
		w.fail(errTooSlow)
		return false
	}
	if w.partial {
		before := cap(w.deferred)
		w.deferred = append(w.deferred, b...)
		w.held.add(int64(cap(w.deferred) - before))
		return true
	}
	w.queue(b)
	w.changed.Broadcast()
	return true
}

// queue appends b to what is pending. The lock is held.
func (w *replyWriter) queue(b []byte) {
	if w.err == nil {
		before := cap(w.pending)
		w.pending = append(w.pending, b...)
		w.queued += int64(len(b))
		w.held.add(int64(cap(w.pending) - before))
	}
}

// tooSlow reports whether n more bytes must not be queued. When all clients together are
// too far behind, those are closed that have more pending than one write takes, unless their user holds little.
func (w *replyWriter) tooSlow(n int) bool {
	total := len(w.pending) + len(w.deferred) + n
	if total > writeChunk && !w.held.fits(int64(n), w.totals.outputMax()) {
		return true
	}
	if total <= UnreadSoftMax {
		w.softAt = time.Time{}
		return false
	}
	if w.softAt.IsZero() {
		w.softAt = time.Now()
	}
	return total > UnreadMax || time.Since(w.softAt) > UnreadSoftTime
}

// startPushes starts pushPending once.
func (w *replyWriter) startPushes() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.pushing {
		w.pushing = true
		go w.pushPending()
	}
}

// pushPending writes what is pushed until the connection ends. Each connection that listens
// to channels has one goroutine in it.
func (w *replyWriter) pushPending() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.err == nil {
		w.step()
	}
}

// step writes what is pending, or waits until something is or another goroutine has
// written. The lock is held.
func (w *replyWriter) step() {
	if w.writing || len(w.pending) == 0 {
		w.changed.Wait()
		return
	}
	b := w.pending
	w.pending = nil
	w.writeConn(b)
	w.held.add(-int64(cap(b)))
}

// writeConn writes b without the lock, which is held before and after.
func (w *replyWriter) writeConn(b []byte) {
	if w.err != nil || len(b) == 0 {
		return
	}
	w.writing = true
	w.mu.Unlock()
	_, err := w.conn.Write(b)
	w.totals.BytesWritten.Add(int64(len(b)))
	w.mu.Lock()
	w.writing = false
	w.written += int64(len(b))
	if err != nil {
		w.fail(err)
	}
	w.changed.Broadcast()
}

// fail closes the connection. The lock is held.
func (w *replyWriter) fail(err error) {
	if w.err == nil {
		w.err = err
		w.conn.Close()
	}
	w.held.add(-int64(cap(w.pending) + cap(w.deferred)))
	w.pending, w.deferred = nil, nil
	w.changed.Broadcast()
}

// unread returns how many bytes wait for the client.
func (w *replyWriter) unread() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.pending) + len(w.deferred)
}

func (w *replyWriter) closed() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err != nil
}

func (w *replyWriter) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fail(net.ErrClosed)
}

package wire

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/redfence/redfence/server/replica/internal/wake"
)

const (
	// pendingMax is how many bytes may wait for a slow node before its connection is closed.
	pendingMax = 512 << 20
	// writeTimeout is how long one write may take.
	writeTimeout = 10 * time.Second
	// bufferKept is the largest buffer that is used again.
	bufferKept = 1 << 20
)

// Writer writes messages to a connection, in the order of the calls of Send. A sender never waits for the network. All
// methods may be called from any goroutine.
type Writer struct {
	conn    net.Conn
	version Version
	due     wake.Signal

	mu      sync.Mutex
	pending []byte
	closed  bool
	taken   chan struct{} // closed when pending is taken to be written; nil if no goroutine waits for that
}

// NewWriter returns a writer to a node with a version. Run must be started.
func NewWriter(conn net.Conn, version Version) *Writer {
	return &Writer{conn: conn, version: version, due: wake.New()}
}

// Send puts a message into the queue. After Close it does nothing.
func (w *Writer) Send(m Message) {
	w.mu.Lock()
	if !w.closed {
		w.pending = appendMessage(w.pending, m, w.version)
	}
	full := len(w.pending) > pendingMax
	w.mu.Unlock()
	if full {
		w.Close()
		return
	}
	w.due.Notify()
}

// WaitBelow waits until at most size bytes are in the queue. It returns false if ctx ends first.
func (w *Writer) WaitBelow(ctx context.Context, size int) bool {
	for {
		w.mu.Lock()
		if w.closed || len(w.pending) <= size {
			w.mu.Unlock()
			return true
		}
		if w.taken == nil {
			w.taken = make(chan struct{})
		}
		taken := w.taken
		w.mu.Unlock()
		select {
		case <-taken:
		case <-ctx.Done():
			return false
		}
	}
}

// take empties the queue and makes next its buffer. The caller holds the lock.
func (w *Writer) take(next []byte) []byte {
	b := w.pending
	w.pending = next
	if w.taken != nil {
		close(w.taken)
		w.taken = nil
	}
	return b
}

// Close closes the connection and ends Run.
func (w *Writer) Close() {
	w.mu.Lock()
	w.closed = true
	w.take(nil)
	w.mu.Unlock()
	w.conn.Close()
	w.due.Notify()
}

// Run writes until the connection or the writer is closed.
func (w *Writer) Run() {
	var buf []byte
	for range w.due {
		w.mu.Lock()
		buf = w.take(buf[:0])
		closed := w.closed
		w.mu.Unlock()
		if closed {
			return
		}
		if len(buf) == 0 {
			continue
		}
		w.conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		if _, err := w.conn.Write(buf); err != nil {
			w.Close()
			return
		}
		if cap(buf) > bufferKept {
			buf = nil
		}
	}
}

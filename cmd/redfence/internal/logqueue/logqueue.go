// Package logqueue writes lines in the background, so that a slow reader blocks nothing. Otherwise a terminal that was stopped by Ctrl-S,
// or a log collector that hangs, would stop a new leader from serving, and a node with a failed disk from exiting.
package logqueue

import (
	"io"
	"sync"
	"time"
)

const (
	// PendingMax is the number of bytes that may wait for the reader.
	PendingMax = 1 << 20
	// flushTimeout is how long Close waits for the reader.
	flushTimeout = 300 * time.Millisecond
)

// Queue is a writer that never blocks. It is safe for concurrent use.
type Queue struct {
	mu      sync.Mutex // guards the fields below
	pending []byte
	dropped int // lines that were dropped after pending
	closed  bool

	to        io.Writer
	onDropped func(dropped int)
	wake      chan struct{} // of capacity 1
	done      chan struct{} // closed when everything is written after Close
}

// New returns a queue that writes to to. After lines were dropped it calls onDropped, which may write to to directly.
func New(to io.Writer, onDropped func(dropped int)) *Queue {
	q := &Queue{to: to, onDropped: onDropped, wake: make(chan struct{}, 1), done: make(chan struct{})}
	go q.run()
	return q
}

// Write queues one line, or drops and counts it if the queue is full.
func (q *Queue) Write(line []byte) (int, error) {
	q.mu.Lock()
	if q.dropped > 0 || len(q.pending) > 0 && len(q.pending)+len(line) > PendingMax {
		q.dropped++
	} else {
		q.pending = append(q.pending, line...)
	}
	q.mu.Unlock()
	q.notify()
	return len(line), nil
}

func (q *Queue) notify() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

func (q *Queue) run() {
	defer close(q.done)
	for range q.wake {
		q.mu.Lock()
		lines, dropped, closed := q.pending, q.dropped, q.closed
		q.pending, q.dropped = nil, 0
		q.mu.Unlock()
		if len(lines) > 0 { // with `stty tostop` even an empty write stops a background process
			_, _ = q.to.Write(lines) // there is no other place to report an error
		}
		if dropped > 0 {
			q.onDropped(dropped)
		}
		if closed {
			return
		}
	}
}

// Close waits until everything is written, for at most 300 ms. Later lines may be lost.
func (q *Queue) Close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.notify()
	select {
	case <-q.done:
	case <-time.After(flushTimeout):
	}
}

package main

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/redfence/redfence/server/printable"
)

const (
	// logHeldMax is the number of bytes of the log that wait for its reader.
	logHeldMax = 1 << 20
	// lastWordMax is how long a process that ends waits until its last lines are read.
	lastWordMax = 300 * time.Millisecond
)

// logQueue writes the log in the background, so that a slow reader doesn't block the node. Otherwise a terminal
// that was stopped by Ctrl-S, or a log collector that hangs, would stop a new leader from serving, and a node with a
// failed disk from ending. It is safe for concurrent use.
type logQueue struct {
	mu      sync.Mutex // guards the fields below
	pending []byte
	missing int // lines that were dropped after pending
	ended   bool

	to   io.Writer
	tell func(missing int) // writes to to, in the log's own form
	wake chan struct{}     // of capacity 1
	done chan struct{}     // closed when everything is written after end
}

func newLogQueue(to io.Writer, tell func(missing int)) *logQueue {
	q := &logQueue{to: to, tell: tell, wake: make(chan struct{}, 1), done: make(chan struct{})}
	go q.run()
	return q
}

// Write queues one line, or drops and counts it if the queue is full.
func (q *logQueue) Write(line []byte) (int, error) {
	q.mu.Lock()
	if q.missing > 0 || len(q.pending)+len(line) > logHeldMax {
		q.missing++
	} else {
		q.pending = append(q.pending, line...)
	}
	q.mu.Unlock()
	q.notify()
	return len(line), nil
}

func (q *logQueue) notify() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

func (q *logQueue) run() {
	defer close(q.done)
	for range q.wake {
		q.mu.Lock()
		lines, missing, ended := q.pending, q.missing, q.ended
		q.pending, q.missing = nil, 0
		q.mu.Unlock()
		if len(lines) > 0 { // with `stty tostop` even an empty write stops a background process
			_, _ = q.to.Write(lines) // there is no other place to report an error
		}
		if missing > 0 {
			q.tell(missing)
		}
		if ended {
			return
		}
	}
}

// end waits until everything is written, at most lastWordMax.
func (q *logQueue) end() {
	q.mu.Lock()
	q.ended = true
	q.mu.Unlock()
	q.notify()
	select {
	case <-q.done:
	case <-time.After(lastWordMax):
	}
}

// sayLast writes the last line of a process, and gives up if it isn't read in time.
func sayLast(w io.Writer, err error) {
	said := make(chan struct{})
	go func() {
		defer close(said)
		fmt.Fprintf(w, "redfence: %s\n", printable.Lines(err.Error()))
	}()
	select {
	case <-said:
	case <-time.After(lastWordMax):
	}
}

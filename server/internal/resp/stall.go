package resp

import (
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redfence/redfence/internal/sleep"
)

// stallConn bounds how long a client may take to read what is written to it. It lies
// beneath TLS, which can't go on after a write that was cut short.
type stallConn struct {
	net.Conn
	deadline  time.Time // of writes; only the writing goroutine uses it
	client    *Conn
	discarded int // bytes of replies that were discarded, since the client has closed
}

// Write writes all of b. It fails if the client neither reads nor sends anything for
// writeTimeout, or reads nothing for PressedTimeout while its replies keep other clients from
// being answered or no more of its requests can be kept.
func (s *stallConn) Write(b []byte) (written int, err error) {
	progress := time.Now() // when the client last read anything
	heard := progress      // when it last read or sent anything
	var reader *stalledReader
	defer func() { reader.stop(err) }()
	for now := progress; ; {
		// Setting a deadline costs about as much as a short write: one is good for many.
		if s.deadline.Sub(now) < stallTime*3/4 {
			s.deadline = now.Add(stallTime)
			s.SetWriteDeadline(s.deadline)
		}
		n, err := s.Conn.Write(b)
		written += n
		if err == nil {
			return written, nil
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return s.discard(written, len(b)-n, err)
		}
		now = time.Now()
		if n > 0 {
			progress, heard = now, now
		}
		if reader == nil {
			reader = s.client.readWhileStalled()
		}
		if reader != nil && reader.received.Swap(false) {
			heard = now
		}
		pressed := func() bool { return s.client.cfg.RepliesFull() || reader != nil && reader.mustClose(now) }
		if now.Sub(heard) >= writeTimeout || now.Sub(progress) >= PressedTimeout && pressed() {
			return written, err
		}
		b = b[n:]
	}
}

// discard returns the result of a write that has failed with some bytes left. If the client has closed, the write counts as
// done, up to discardedMax: commands that the client sent before are still executed, and one of them may release a lock. The
// connection then ends with its input.
func (s *stallConn) discard(written, left int, err error) (int, error) {
	s.discarded += left
	if s.discarded <= discardedMax && (errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET)) {
		return written + left, nil
	}
	return written, err
}

// stalledReader reads further requests of a client while a write to it is stalled: many
// clients write a whole pipeline before they read the first reply. The requests are kept, up
// to PipelinesMax for all clients, and executed in their turn.
type stalledReader struct {
	client    *Conn
	received  atomic.Bool  // set by each read, cleared by stallConn.Write
	fullSince atomic.Int64 // when no more could be kept, as UnixNano; 0 while there is room
	quit      chan struct{}
	done      chan struct{}
}

// readWhileStalled starts a stalledReader. It returns nil while the owner of the connection
// uses its requestReader itself.
func (c *Conn) readWhileStalled() *stalledReader {
	if !c.replies.lendReader() {
		return nil
	}
	r := &stalledReader{client: c, quit: make(chan struct{}), done: make(chan struct{})}
	c.conn.SetReadDeadline(time.Time{})
	go r.run()
	return r
}

func (r *stalledReader) run() {
	defer close(r.done)
	for {
		full := !r.client.requests.held.fits(0, r.client.cfg.Totals.InputMax()/2)
		if !full {
			var err error
			full, err = r.client.requests.readAhead(PipelinesMax)
			if err != nil { // the next read returns the end of the input again
				return
			}
		}
		if !full {
			r.fullSince.Store(0)
			r.received.Store(true)
			continue
		}
		r.fullSince.CompareAndSwap(0, time.Now().UnixNano())
		if !sleep.For(stallTime, r.quit) {
			return
		}
	}
}

// mustClose reports whether the connection has to be closed, since it has kept the room for
// pipelines full for PressedTimeout. Other connections that did so get as long again, since
// closing one may be enough.
func (r *stalledReader) mustClose(now time.Time) bool {
	since := r.fullSince.Load()
	if since == 0 {
		return false
	}
	closed := &r.client.cfg.Totals.pipelineClosed
	last := closed.Load()
	return now.UnixNano()-max(since, last) >= int64(PressedTimeout) && closed.CompareAndSwap(last, now.UnixNano())
}

// stop ends r, which may be nil, and gives the requestReader back to the owner. err is that
// of the write.
func (r *stalledReader) stop(err error) {
	if r == nil {
		return
	}
	close(r.quit)
	c := r.client
	c.conn.SetReadDeadline(longAgo)
	<-r.done
	c.requests.deadlineSet = true
	defer c.replies.returnReader()
	if err != nil && r.fullSince.Load() != 0 {
		c.cfg.Warn("closed a client connection: its input buffer is full and it is not reading replies",
			"unread commands, bytes", c.requests.end-c.requests.start)
	}
}

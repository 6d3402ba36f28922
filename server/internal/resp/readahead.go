package resp

import (
	"errors"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/redfence/redfence/server/internal/hangup"
)

// ReadAhead reads once behind the requests that ReadRequests returned last, so that the end
// of the connection is seen while a command waits. It keeps the bytes for ReadRequests. Once
// ReadAheadMax bytes are kept it waits for Interrupt instead, and checks now and then
// whether the client has closed the connection. It returns nil after it has read something
// and after Interrupt, and an error if the client is gone.
func (c *Conn) ReadAhead() error {
	full, err := c.requests.readAhead(ReadAheadMax)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	if !full {
		return err
	}
	check := time.NewTicker(endCheckPeriod)
	defer check.Stop()
	for {
		select {
		case <-c.interrupted:
			return nil
		case <-check.C:
			if c.socket != nil && hasEnded(c.socket) {
				return io.EOF
			}
		}
	}
}

// AwaitInput waits as ReadRequests does, but only until it has read anything. It keeps the bytes or the error for ReadRequests.
func (c *Conn) AwaitInput() {
	r := &c.requests
	if c.HasInput() || r.err != nil {
		return
	}
	if err := r.read(); !errors.Is(err, ErrClosing) {
		r.err = err
	}
}

// hasEnded reports whether either end has closed a connection.
func hasEnded(socket syscall.Conn) (ended bool) {
	raw, err := socket.SyscallConn()
	return err != nil || raw.Control(func(fd uintptr) { ended = hangup.Received(fd) }) != nil || ended
}

// HasInput reports whether bytes have been read behind the requests that ReadRequests returned last.
func (c *Conn) HasInput() bool { return c.requests.end > c.requests.start }

// Interrupt ends a read that is under way. ReadAhead returns; ReadRequests calls
// Config.Closing and Config.IdleTimeout again and goes on.
func (c *Conn) Interrupt() {
	c.conn.SetReadDeadline(longAgo)
	select {
	case c.interrupted <- struct{}{}:
	default:
	}
}

// ClearInterrupt lets ReadAhead wait again after Interrupt. The caller must check
// afterwards what Interrupt may have told it of.
func (c *Conn) ClearInterrupt() {
	c.conn.SetReadDeadline(time.Time{})
	c.requests.deadlineSet = true
	select {
	case <-c.interrupted:
	default:
	}
}

// longAgo is a deadline that ends a read at once.
var longAgo = time.Unix(1, 0)

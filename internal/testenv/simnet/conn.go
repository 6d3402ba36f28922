package simnet

import (
	"cmp"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// conn is one end of a connection.
type conn struct {
	tries         atomic.Uint32 // calls of TryWrite
	net           *Network
	local, remote string
	addr          net.Addr
	port          int
	in, out       *stream
}

func (c *conn) Read(p []byte) (int, error)  { return c.in.read(p) }
func (c *conn) Write(p []byte) (int, error) { return c.out.write(p) }

// TryWrite is that of package direct. In turn it takes all of p twice, half of it, and nothing, as a socket may that is nearly full.
func (c *conn) TryWrite(p []byte) int {
	part := []int{len(p), len(p), len(p) / 2, 0}[c.tries.Add(1)%4]
	if part == 0 || c.net.unbuffered {
		return 0
	}
	n, _ := c.out.write(p[:part]) // the next Write gets the error
	return n
}

func (c *conn) Close() error {
	c.in.shut(net.ErrClosed, io.ErrClosedPipe)
	c.out.shut(io.EOF, net.ErrClosed)
	c.net.mu.Lock()
	delete(c.net.conns, c)
	c.net.mu.Unlock()
	return nil
}

// CloseWrite ends the input of the other end, which can go on writing.
func (c *conn) CloseWrite() error {
	c.out.shut(io.EOF, net.ErrClosed)
	return nil
}

func (c *conn) reset() {
	broken := syscall.ECONNRESET
	c.in.shut(broken, broken)
	c.out.shut(broken, broken)
	c.net.mu.Lock()
	delete(c.net.conns, c)
	c.net.mu.Unlock()
}

func (c *conn) LocalAddr() net.Addr                { return address(c.local + ":0") }
func (c *conn) RemoteAddr() net.Addr               { return c.addr }
func (c *conn) SetReadDeadline(t time.Time) error  { return c.in.setDeadline(&c.in.readBy, t) }
func (c *conn) SetWriteDeadline(t time.Time) error { return c.out.setDeadline(&c.out.writeBy, t) }
func (c *conn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

// stream is one direction of a connection.
type stream struct {
	net    *Network
	link   link
	dialed link // of its connection
	flow   Flow

	mu       sync.Mutex
	chunks   []chunk
	readErr  error // after the chunks
	writeErr error
	readBy   time.Time
	writeBy  time.Time
	changed  chan struct{} // closed at the next change
}

type chunk struct {
	at time.Time
	b  []byte
}

func newStream(n *Network, l, dialed link, flow Flow) *stream {
	return &stream{net: n, link: l, dialed: dialed, flow: flow, changed: make(chan struct{})}
}

func (s *stream) wake() {
	s.mu.Lock()
	s.broadcast()
	s.mu.Unlock()
}

func (s *stream) broadcast() {
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *stream) shut(readErr, writeErr error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// The end that the other side has announced may still wait behind a cut link;
	// whoever closes his own side waits for nothing.
	if s.readErr == nil || s.readErr == io.EOF {
		s.readErr = readErr
	}
	if s.writeErr == nil {
		s.writeErr = writeErr
	}
	s.broadcast()
}

func (s *stream) setDeadline(deadline *time.Time, t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	*deadline = t
	s.broadcast()
	return nil
}

func (s *stream) write(p []byte) (int, error) {
	state := s.net.stateOf(s.link)
	at := time.Now().Add(state.delay)
	if state.jitter != nil {
		at = at.Add(state.jitter())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.writeErr != nil {
		return 0, s.writeErr
	}
	s.chunks = append(s.chunks, chunk{at, append([]byte(nil), p...)})
	s.broadcast()
	for s.net.unbuffered && len(s.chunks) > 0 {
		wait, changed := time.Until(s.writeBy), s.changed // negative without a deadline
		if s.writeErr != nil || !s.writeBy.IsZero() && wait <= 0 {
			s.chunks = nil
			return 0, cmp.Or(s.writeErr, os.ErrDeadlineExceeded)
		}
		s.mu.Unlock()
		await(changed, wait)
		s.mu.Lock()
	}
	return len(p), nil
}

func (s *stream) read(p []byte) (int, error) {
	for {
		n, err, wait, changed := s.poll(p)
		if n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
		await(changed, wait)
	}
}

// await waits for a change, at most for wait unless that is negative.
func await(changed <-chan struct{}, wait time.Duration) {
	var timeout <-chan time.Time
	if wait >= 0 {
		timeout = time.After(wait)
	}
	select {
	case <-changed:
	case <-timeout:
	}
}

// poll reads what has arrived, or says how long to wait (negative: until changed).
func (s *stream) poll(p []byte) (int, error, time.Duration, chan struct{}) {
	s.mu.Lock() // first, or the wake-up for a change of the link could be lost
	defer s.mu.Unlock()
	state, dialed := s.net.stateOf(s.link), s.net.stateOf(s.dialed)
	cut := state.cut || dialed.blocked || dialed.held&s.flow != 0
	now := time.Now()
	wait := time.Duration(-1)
	if len(s.chunks) > 0 && !cut && (state.mtu == 0 || len(s.chunks[0].b) <= state.mtu) {
		c := &s.chunks[0]
		if !now.Before(c.at) {
			n := copy(p, c.b)
			c.b = c.b[n:]
			if len(c.b) == 0 {
				s.chunks = s.chunks[1:]
				s.broadcast()
			}
			return n, nil, 0, nil
		}
		wait = c.at.Sub(now)
	} else if len(s.chunks) == 0 && s.readErr != nil {
		return 0, s.readErr, 0, nil
	} else if s.readErr != nil && s.readErr != io.EOF {
		return 0, s.readErr, 0, nil
	}
	if !s.readBy.IsZero() {
		left := s.readBy.Sub(now)
		if left <= 0 {
			return 0, os.ErrDeadlineExceeded, 0, nil
		}
		if wait < 0 || left < wait {
			wait = left
		}
	}
	return 0, nil, wait, s.changed
}

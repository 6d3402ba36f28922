//go:build !386 && !s390x && !race

package direct

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"
)

// callMax is how many bytes one call takes at most: the garbage collector waits for it to end.
const callMax = 256 << 10

// Conn is c with other reads and writes, which do and answer what c's do. A connection that is no socket
// of the system's is returned as it is.
func Conn(c net.Conn) net.Conn {
	s, ok := c.(syscall.Conn)
	if !ok {
		return c
	}
	raw, err := s.SyscallConn()
	if err != nil {
		return c
	}
	d := &conn{Conn: c, raw: raw}
	d.reading.once, d.writing.once = d.readOnce, d.writeOnce
	d.try = func(fd uintptr) { d.writeOnce(fd) }
	return d
}

type conn struct {
	net.Conn
	raw     syscall.RawConn
	reading transfer
	writing transfer
	try     func(fd uintptr) // for TryWrite
}

// transfer is a Read or a Write under way. It is a part of the connection, since
// one made for each would be garbage after it.
type transfer struct {
	mu   sync.Mutex // held for as long as a call takes, as net's own connections do
	once func(fd uintptr) bool
	rest []byte
	done int
	err  error
}

// Read reads once, as soon as there is something.
func (c *conn) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	n, err := c.reading.run(c.raw.Read, b)
	if err != nil {
		return n, c.named("read", err)
	}
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

// Write writes all of b, unless it fails before.
func (c *conn) Write(b []byte) (int, error) {
	n, err := c.writing.run(c.raw.Write, b)
	if err != nil {
		return n, c.named("write", err)
	}
	return n, nil
}

// TryWrite writes as much of b as the socket takes at once, whatever the deadline, and returns how much that is. The next Write gets any
// error.
func (c *conn) TryWrite(b []byte) int {
	n, _ := c.writing.run(func(func(uintptr) bool) error { return c.raw.Control(c.try) }, b)
	return n
}

// run calls once, which says whether it is through, each time that the socket is ready.
func (t *transfer) run(whenReady func(func(uintptr) bool) error, b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rest, t.done, t.err = b, 0, nil
	err := whenReady(t.once)
	t.rest = nil
	if err == nil {
		err = t.err
	}
	return t.done, err
}

func (c *conn) readOnce(fd uintptr) bool {
	return c.reading.call(syscall.SYS_RECVFROM, "recv", fd)
}

func (c *conn) writeOnce(fd uintptr) bool {
	t := &c.writing
	for len(t.rest) > 0 && t.err == nil {
		if !t.call(syscall.SYS_SENDTO, "send", fd) {
			return false
		}
	}
	return true
}

// call does one system call, and answers false if the socket was not ready for it.
func (t *transfer) call(number uintptr, name string, fd uintptr) bool {
	b := t.rest[:min(len(t.rest), callMax)]
	for {
		n, _, errno := syscall.RawSyscall6(number, fd, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), syscall.MSG_NOSIGNAL, 0, 0)
		switch errno {
		case 0:
			t.done, t.rest = t.done+int(n), t.rest[n:]
			return true
		case syscall.EINTR:
			continue
		case syscall.EAGAIN:
			return false
		}
		t.err = os.NewSyscallError(name, errno)
		return true
	}
}

// named words an error as net does.
func (c *conn) named(op string, err error) error {
	var known *net.OpError
	if errors.As(err, &known) {
		err = known.Err
	}
	local := c.LocalAddr()
	return &net.OpError{Op: op, Net: local.Network(), Source: local, Addr: c.RemoteAddr(), Err: err}
}

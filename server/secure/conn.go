package secure

import (
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
)

// Server is the accepting end of a connection. The handshake comes with the first Read or
// Write, or with HandshakeContext. Through carries the bytes of TLS: it is conn, or
// something around it.
func Server(conn, through net.Conn, config *tls.Config) *Conn {
	u := under(conn, through)
	return &Conn{Conn: tls.Server(u, config), under: u}
}

// Client is the dialling end of a connection.
func Client(conn, through net.Conn, config *tls.Config) *Conn {
	u := under(conn, through)
	return &Conn{Conn: tls.Client(u, config), under: u}
}

// Conn is a TLS connection whose Close never blocks, since the caller may hold a mutex. Close sends close_notify only if the socket's
// buffer has room.
type Conn struct {
	*tls.Conn
	under *underneath
}

// Close may be called more than once, and while others read and write.
func (c *Conn) Close() error {
	c.under.closing.Store(true)
	if !c.under.writing.TryLock() {
		// Skip close_notify, which would wait for the write in progress. A Read also writes when it answers a TLS KeyUpdate.
		return c.under.Conn.Close()
	}
	c.under.writing.Unlock()
	return c.Conn.Close()
}

// underneath carries the bytes of TLS.
type underneath struct {
	net.Conn
	socket  syscall.RawConn // nil if it is none of the system's
	closing atomic.Bool
	writing sync.Mutex // held by a Write, which waits for nobody once closing is set

	slot atomic.Pointer[handshakeQueue] // nil unless the handshake has a slot there
}

func under(conn, through net.Conn) *underneath {
	u := &underneath{Conn: through}
	if s, ok := conn.(syscall.Conn); ok {
		u.socket, _ = s.SyscallConn()
	}
	return u
}

var (
	errNoRoom = errors.New("send buffer is full while closing the TLS connection")
	errUnread = errors.New("an accepted connection must be read before it is written")
)

// Write writes all of b, but tries only once when the connection closes.
func (u *underneath) Write(b []byte) (n int, err error) {
	u.leaveQueue()
	u.writing.Lock()
	defer u.writing.Unlock()
	if !u.closing.Load() {
		return u.Conn.Write(b)
	}
	if u.socket == nil {
		return 0, errNoRoom
	}
	if refused := u.socket.Write(func(fd uintptr) bool {
		n, err = syscall.Write(int(fd), b)
		return true
	}); refused != nil {
		return 0, refused
	}
	return max(n, 0), err
}

package resp

import (
	"crypto/tls"
	"net"
	"syscall"

	"github.com/redfence/redfence/internal/direct"
	"github.com/redfence/redfence/server/secure"
)

// transport is the layers beneath a Conn.
type transport struct {
	conn   net.Conn // stall, with TLS if there is any
	stall  *stallConn
	socket syscall.Conn // nil if the connection isn't one of the system's
	try    tryWriter    // nil with TLS, and if the socket is none
}

// tryWriter is a socket that can write without waiting, as those of package direct can.
type tryWriter interface {
	TryWrite(b []byte) int
}

func newTransport(nc net.Conn, config *tls.Config) *transport {
	t := &transport{stall: &stallConn{Conn: direct.Conn(nc)}} // direct.Conn makes system calls at less cost
	t.socket, _ = nc.(syscall.Conn)
	t.conn = t.stall
	if config != nil {
		t.conn = secure.Server(nc, t.stall, config)
	} else {
		t.try, _ = t.stall.Conn.(tryWriter)
	}
	return t
}

// detached is a transport between two Conns.
type detached struct {
	net.Conn
	transport *transport
}

// Detach ends the Conn but not its socket, and returns that for NewConn, with its TLS session. It returns nil and does nothing if the
// Conn has failed, or has bytes left in either direction. Only the owner may call it, before Release.
func (c *Conn) Detach() net.Conn {
	w := &c.replies
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil || w.writing || len(w.pending)+len(w.deferred) > 0 || c.HasInput() {
		return nil
	}
	w.err = net.ErrClosed
	w.changed.Broadcast()
	return detached{c.conn, c.transport}
}

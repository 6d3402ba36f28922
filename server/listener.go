package server

import (
	"crypto/tls"
	"errors"
	"io/fs"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/internal/closing"
	"github.com/redfence/redfence/server/internal/resp"
)

// Listen returns a listener for Serve on an address: "host:port", "[v6]:port", ":port", or
// "unix:/path/to/socket". It replaces the file of a unix socket that no process serves any more.
func Listen(addr string) (net.Listener, error) {
	path, unix := strings.CutPrefix(addr, "unix:")
	if !unix {
		return net.Listen("tcp", addr)
	}
	ln, err := net.Listen("unix", path)
	if !errors.Is(err, syscall.EADDRINUSE) {
		return ln, err
	}
	if conn, dialErr := net.Dial("unix", path); dialErr == nil {
		conn.Close()
		return nil, err
	}
	if info, statErr := os.Lstat(path); statErr != nil || info.Mode()&fs.ModeSocket == 0 {
		return nil, err
	}
	if err := os.Remove(path); err != nil {
		return nil, err
	}
	return net.Listen("unix", path)
}

// Serve accepts connections for a keyspace (fsm.SharedSpace or a seat's number) until the
// listener fails. It returns nil after Shutdown. It closes ln.
func (s *Server) Serve(ln net.Listener, space uint8) error {
	return s.acceptLoop(ln, endpoint{space: space})
}

// ServeTLS is Serve for clients that speak TLS.
func (s *Server) ServeTLS(ln net.Listener, space uint8, config *tls.Config) error {
	return s.acceptLoop(ln, endpoint{space: space, tls: config})
}

// ServeSentinel is Serve for clients that look for the master by Redis Sentinel. config is nil for no TLS.
func (s *Server) ServeSentinel(ln net.Listener, config *tls.Config) error {
	return s.acceptLoop(ln, endpoint{tls: config, sentinel: true})
}

// acceptLoop accepts until the listener is closed.
func (s *Server) acceptLoop(ln net.Listener, to endpoint) error {
	defer ln.Close()
	defer s.conns.removeListener(ln)
	s.notifier.Begin()
	if !s.conns.addListener(ln, to) {
		return nil
	}
	for {
		conn, err := retryListener{ln, s}.Accept()
		switch {
		case err == nil:
			s.acceptClient(conn, to)
		case s.conns.closed.Load():
			return nil
		default:
			return err
		}
	}
}

// retryListener retries with backoff after an error such as a lack of file descriptors, which must not stop the node.
type retryListener struct {
	net.Listener
	server *Server
}

func (l retryListener) Accept() (net.Conn, error) {
	for pause := AcceptBackoffMin; ; pause = min(2*pause, AcceptBackoffMax) {
		conn, err := l.Listener.Accept()
		if err == nil || errors.Is(err, net.ErrClosed) {
			return conn, err
		}
		l.server.stats.AcceptErrors.Add(1)
		l.server.log.Warn("failed to accept a connection, retrying", "address", l.Addr().String(), "error", err, "pause", pause)
		if !sleep.For(pause, l.server.ctx.Done()) {
			return nil, err
		}
	}
}

// acceptClient starts to serve a client, or refuses a Sentinel client for which there is no room.
func (s *Server) acceptClient(conn net.Conn, to endpoint) {
	s.stats.Accepted.Add(1)
	if tcp, ok := conn.(*net.TCPConn); ok {
		tcp.SetNoDelay(true)
		tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: KeepAlive, Interval: KeepAlive / 3, Count: 3})
	}
	c := newConnection(s, conn, to)
	c.ticket = s.admission.Enter(c, c.id, c.addr, c.sentinel)
	switch {
	case c.ticket.Refusal != nil:
		if !c.tls { // a handshake would hold up the listener
			conn.SetWriteDeadline(time.Now().Add(time.Second))
			conn.Write(resp.Append(nil, 2, *c.ticket.Refusal))
		}
		c.Close(closing.MaxClients, closing.Now)
		c.release()
	case !s.conns.insert(c):
		c.Close(closing.Shutdown, closing.Now)
		c.release()
	default:
		go c.serve()
		s.admission.EvictSurplus(s.ctx)
	}
}

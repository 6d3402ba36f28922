package server

import (
	"cmp"
	"errors"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/redfence/redfence/server/internal/errs"
	"github.com/redfence/redfence/server/resp"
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

// acceptLoop accepts until the listener is closed.
func (s *Server) acceptLoop(ln net.Listener, to endpoint) error {
	for {
		conn, err := s.acceptFrom(ln)
		switch {
		case err == nil:
			s.acceptClient(conn, to)
		case s.closing.Load():
			return nil
		default:
			return err
		}
	}
}

// acceptFrom waits for a connection, or until the listener is closed. No other error ends a node:
// without a file descriptor or memory it tries again, after a longer pause each time.
func (s *Server) acceptFrom(ln net.Listener) (net.Conn, error) {
	for pause := AcceptBackoffMin; ; pause = min(2*pause, AcceptBackoffMax) {
		conn, err := ln.Accept()
		if err == nil || errors.Is(err, net.ErrClosed) {
			return conn, err
		}
		s.stats.acceptErrors.Add(1)
		s.log.Warn("can't accept a connection", "address", ln.Addr().String(), "error", err, "pause", pause)
		timer := time.NewTimer(pause)
		select {
		case <-timer.C:
		case <-s.ctx.Done():
			timer.Stop()
			return nil, err
		}
	}
}

// acceptClient starts a connection, or refuses a Sentinel client for which there is no slot.
func (s *Server) acceptClient(conn net.Conn, to endpoint) {
	s.stats.connections.Add(1)
	if tcp, ok := conn.(*net.TCPConn); ok {
		tcp.SetNoDelay(true)
		tcp.SetKeepAliveConfig(net.KeepAliveConfig{
			Enable: true, Idle: KeepAlive, Interval: KeepAlive / 3, Count: 3,
		})
	}
	if s.startConnection(conn, to) {
		s.evictSurplus()
		return
	}
	s.stats.rejected.Add(1)
	s.log.WarnLimited("connections of Sentinel clients are refused: they have their part of maxclients, or it is reached", "maxclients", s.settings.maxClients())
	if to.tls == nil {
		conn.SetWriteDeadline(time.Now().Add(time.Second))
		conn.Write(resp.Append(nil, 2, errs.MaxClients))
	}
	conn.Close()
}

// httpWarning is what Redis logs when a client speaks HTTP to its port.
const httpWarning = "Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host: commands to Redfence. " +
	"This is likely due to an attacker attempting to use Cross Protocol Scripting to compromise your Redfence instance. " +
	"Connection aborted."

func sortedConnections(all map[int64]*connection) []*connection {
	out := make([]*connection, 0, len(all))
	for _, c := range all {
		if !c.conn.Closed() {
			out = append(out, c)
		}
	}
	slices.SortFunc(out, func(a, b *connection) int { return cmp.Compare(a.id, b.id) })
	return out
}

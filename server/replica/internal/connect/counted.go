package connect

import (
	"errors"
	"net"
)

var errNotCounted = errors.New("this node's raft log records another disk for that member")

// counted is a connection for raft's calls. It carries data only while Hooks.Counts accepts the disk at its other end.
type counted struct {
	net.Conn
	counts func() bool
}

// whileCounted returns a connection to a member as a counted one.
func (p *Port) whileCounted(conn net.Conn) net.Conn {
	if p.Counts == nil {
		return conn
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	at := p.conns[conn]
	return &counted{conn, func() bool { return p.Counts(at.node, at.disk) }}
}

func (c *counted) Write(b []byte) (int, error) {
	if !c.counts() {
		return 0, errNotCounted
	}
	return c.Conn.Write(b)
}

func (c *counted) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && !c.counts() {
		return 0, errNotCounted
	}
	return n, err
}

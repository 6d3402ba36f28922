package transport

import (
	"net"
	"sync/atomic"
)

// longMessage is the size from which a message counts for Inflow. A padded poll is shorter.
const longMessage = 16 << 10

// Inflow returns a number that rises while a long message arrives. On a slow network that is progress, although nothing is committed.
func (t *Transport) Inflow() uint64 { return t.inflow.Load() }

// Accept returns the next connection of another node.
func (s stream) Accept() (net.Conn, error) {
	conn, err := s.StreamLayer.Accept()
	if err != nil {
		return nil, err
	}
	return &accepted{Conn: conn, inflow: s.inflow}, nil
}

// accepted is a connection on which calls arrive.
type accepted struct {
	net.Conn
	inflow     *atomic.Uint64
	unanswered atomic.Int64 // bytes since the last answer
}

func (c *accepted) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && c.unanswered.Add(int64(n)) > longMessage {
		c.inflow.Add(1)
	}
	return n, err
}

func (c *accepted) Write(b []byte) (int, error) {
	c.unanswered.Store(0)
	return c.Conn.Write(b)
}

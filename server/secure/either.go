package secure

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
)

// recordHandshake is the first byte of a client that speaks TLS.
const recordHandshake = 0x16

// Either is the accepting end of a connection whose client speaks TLS or doesn't, which its
// first byte tells. Whoever accepts it reads before anybody writes.
func Either(conn net.Conn, config *tls.Config) net.Conn { return &either{Conn: conn, config: config} }

type either struct {
	net.Conn
	config *tls.Config
	inner  io.ReadWriter // nil before the first Read
}

func (e *either) Read(b []byte) (int, error) {
	if e.inner == nil {
		first := make([]byte, 1)
		if _, err := io.ReadFull(e.Conn, first); err != nil {
			return 0, err
		}
		again := &begun{Conn: e.Conn, rest: bytes.NewReader(first)}
		e.inner = again
		if first[0] == recordHandshake {
			e.inner = tls.Server(again, e.config)
		}
	}
	return e.inner.Read(b)
}

func (e *either) Write(b []byte) (int, error) {
	if e.inner == nil {
		return 0, errUnread
	}
	return e.inner.Write(b)
}

// ConnectionState returns the state of the TLS session, or the zero value if there is none.
func (e *either) ConnectionState() tls.ConnectionState {
	if secured, ok := e.inner.(*tls.Conn); ok {
		return secured.ConnectionState()
	}
	return tls.ConnectionState{}
}

// begun is a connection of which a part was read already.
type begun struct {
	net.Conn
	rest *bytes.Reader
}

func (c *begun) Read(b []byte) (int, error) {
	if c.rest.Len() > 0 {
		return c.rest.Read(b)
	}
	return c.Conn.Read(b)
}

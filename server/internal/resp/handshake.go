package resp

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/secure"
)

// Handshake completes the TLS handshake within HandshakeTimeout. It returns nil at once for
// a connection in the clear. A client that doesn't speak TLS is told why it is refused.
func (c *Conn) Handshake() error {
	conn, ok := c.conn.(*secure.Conn)
	if !ok {
		return nil
	}
	conn.SetReadDeadline(time.Now().Add(HandshakeTimeout))
	// Checked after the deadline was set, as in requestReader.read.
	if c.cfg.Closing() {
		return ErrClosing
	}
	err := conn.Handshake()
	if err == nil {
		c.requests.deadlineSet = true
		return nil
	}
	var plain tls.RecordHeaderError
	if errors.As(err, &plain) && plain.Conn != nil {
		if isProxyRecord(plain.RecordHeader) {
			return errProxyHeader
		}
		plain.Conn.Write(Append(nil, 2, reply.Err("ERR Protocol error: this port speaks TLS alone")))
		// What is unread when a connection is closed takes what was written with it.
		plain.Conn.SetReadDeadline(time.Now().Add(plainErrorTime))
		_, _ = io.CopyN(io.Discard, plain.Conn, readBufferKept)
	}
	return err
}

// Certificate returns the verified certificate of the client, nil for none.
func (c *Conn) Certificate() *x509.Certificate {
	conn, ok := c.conn.(*secure.Conn)
	if !ok {
		return nil
	}
	if shown := conn.ConnectionState().VerifiedChains; len(shown) > 0 {
		return shown[0][0]
	}
	return nil
}

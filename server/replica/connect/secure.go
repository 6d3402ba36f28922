package connect

import (
	"context"
	"errors"
	"net"
	"strings"

	"github.com/redfence/redfence/server/direct"
	"github.com/redfence/redfence/server/replica/logging"
	"github.com/redfence/redfence/server/secure"
)

// secured returns a connection to the port with TLS, if that is set. The TLS handshake comes with the first read, within the
// time for the node's own handshake.
func (p *Port) secured(conn net.Conn) net.Conn {
	through := direct.Conn(conn)
	switch {
	case p.TLS == nil:
		return through
	case p.TLSOptional:
		return secure.Either(through, p.TLS.ForServer(false))
	}
	return secure.Server(conn, through, p.TLS.ForServer(false))
}

// open connects to a node at an address, with TLS if id is set.
func (p *Port) open(ctx context.Context, node, addr string, id *secure.Identity) (net.Conn, error) {
	conn, err := p.DialAddr(ctx, addr)
	if err != nil {
		return nil, err
	}
	if id == nil {
		return direct.Conn(conn), nil
	}
	host, _, err := net.SplitHostPort(p.Peers.CertifiedAddress(node, addr))
	if err == nil {
		secured := secure.Client(conn, direct.Conn(conn), id.ForClient(host))
		ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
		defer cancel()
		if err = secured.HandshakeContext(ctx); err == nil {
			return secured, nil
		}
	}
	conn.Close()
	return nil, err
}

// logTLSError logs a connection that failed because of its certificates, or because one end has no TLS. Other failures
// before the handshake don't come from a node.
func (p *Port) logTLSError(text, addr string, err error) {
	// Package crypto/tls has no type for its errors, but all of them begin alike.
	if strings.Contains(err.Error(), "tls: ") && p.Limiter.Allow(text, logging.RepeatMax) {
		p.Log.Warn(text, "address", addr, "error", err)
	}
}

// mayBeTLS returns true if a connection may have failed because one end has no TLS or refuses the other's certificate. In TLS
// 1.3 the dialer learns of the latter only when it reads the answer to its handshake.
func mayBeTLS(err error) bool {
	var refused *Refusal
	var failed *net.OpError
	return err != nil && !errors.As(err, &refused) && !errors.Is(err, errClosed) && !(errors.As(err, &failed) && failed.Op == "dial")
}

// watchCertificate renews the certificate and the CAs until the node closes. New ones are tried with the other members first.
func (p *Port) watchCertificate() {
	p.TLS.Watch(p.Context, &secure.Peers{Dial: p.DialAddr, Addresses: func() map[string][]string {
		addrs := map[string][]string{}
		for node := range p.Peers.All() {
			if node != p.Self.Get().Node {
				addrs[node] = p.Peers.Addresses(node)
			}
		}
		return addrs
	}})
}

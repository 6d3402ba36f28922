package connect

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"

	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/direct"
	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/server/secure"
)

// mode is a way to protect a connection that this node dials.
type mode int

const (
	// certified is mTLS with the operator's certificates.
	certified mode = iota
	// standard is anonymous TLS. Without a cluster secret it is plain text on loopback, where no bit flips.
	standard
	// legacy is plain text, to a node that is too old for anonymous TLS. See isOutdated for what such a node is allowed.
	legacy
)

// handshakeError is the failure of an anonymous TLS handshake.
type handshakeError struct{ error }

func (e *handshakeError) Unwrap() error { return e.error }

var errNotLegacy = errors.New("the other node is not too old for TLS")

// isOutdated returns true if a dialer has proved the cluster secret in plain text, although the log shows that all members speak TLS. Such a
// node is a stranger. It may have an old or an empty disk of a member, and halts only if the two ends can compare their data.
func (p *Port) isOutdated(conn net.Conn, theirs *wire.Handshake) bool {
	return isPlain(conn) && theirs.Nonce != "" && len(p.Secrets) > 0 && p.EntryVersion() >= wire.AnonymousTLS.EntryVersion()
}

// dialAddress connects to a node at one address, in the best mode that both have.
func (p *Port) dialAddress(ctx context.Context, purpose byte, node, addr string) (net.Conn, *wire.Handshake, error) {
	if p.TLS != nil {
		conn, theirs, err := p.dialWith(ctx, purpose, node, addr, certified)
		p.logTLSError("TLS connection to peer failed", addr, err)
		if !p.TLSOptional || !mayBeTLS(err) {
			return conn, theirs, err
		}
	}
	conn, theirs, err := p.dialWith(ctx, purpose, node, addr, standard)
	// An older node closes the connection at once.
	if _, failed := errors.AsType[*handshakeError](err); failed && !errors.Is(err, context.DeadlineExceeded) {
		if conn, theirs, err := p.dialWith(ctx, purpose, node, addr, legacy); !mayBeTLS(err) {
			return conn, theirs, err
		}
	}
	p.logTLSError("TLS connection to peer failed", addr, err)
	return conn, theirs, err
}

// secured returns an accepted connection with its TLS, if it has any. The TLS handshake comes with the first read, within the
// time for the node's own handshake.
func (p *Port) secured(conn net.Conn) net.Conn {
	through := direct.Conn(conn)
	switch {
	case p.TLS != nil && !p.TLSOptional:
		return secure.Server(conn, through, p.TLS.ForServer(false))
	case p.Version < wire.AnonymousTLS:
		return through
	}
	return secure.Either(through, &tls.Config{GetConfigForClient: p.configFor})
}

// open connects to a node at an address.
func (p *Port) open(ctx context.Context, node, addr string, m mode) (net.Conn, error) {
	conn, err := p.DialAddr(ctx, addr)
	if err != nil {
		return nil, err
	}
	through := direct.Conn(conn)
	if m == legacy || m == standard && !p.needsTLS(conn) {
		return through, nil
	}
	config := anonymousConfig()
	if m == certified {
		config = p.TLS.ForClient(address.Host(p.Peers.CertifiedAddress(node, addr)))
	}
	secured := secure.Client(conn, through, config)
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	err = secured.HandshakeContext(ctx)
	if err == nil && m == standard && secured.ConnectionState().NegotiatedProtocol != anonymousProtocol {
		err = errNeedsCertificate
	}
	if err != nil {
		conn.Close()
		return nil, &handshakeError{err}
	}
	return secured, nil
}

// needsTLS returns true if a dialed connection must be authenticated by the cluster secret, or leaves the machine.
func (p *Port) needsTLS(conn net.Conn) bool {
	remote, isTCP := conn.RemoteAddr().(*net.TCPAddr)
	return p.Version >= wire.AnonymousTLS && (len(p.Secrets) > 0 || isTCP && !remote.IP.IsLoopback())
}

// logTLSError logs a connection that failed because of its certificates, or because one end has no TLS. Other failures
// before the handshake don't come from a node.
func (p *Port) logTLSError(text, addr string, err error) {
	// Package crypto/tls has no type for its errors, but all of them begin alike.
	if err != nil && strings.Contains(err.Error(), "tls: ") && p.Limiter.Allow(text, ratelog.RepeatMax) {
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

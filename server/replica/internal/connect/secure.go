package connect

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"runtime"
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
)

// handshakeError is the failure of an anonymous TLS handshake.
type handshakeError struct{ error }

func (e *handshakeError) Unwrap() error { return e.error }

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
	if _, failed := errors.AsType[*handshakeError](err); failed && !errors.Is(err, context.DeadlineExceeded) && p.isTooOld(ctx, addr) {
		refusal := &Refusal{Node: node, Addr: addr, Verdict: wire.TooOld, ByUs: true}
		p.Refused(refusal, purpose)
		return nil, nil, refusal
	}
	p.logTLSError("TLS connection to peer failed", addr, err)
	return conn, theirs, err
}

// isTooOld reports whether the node at an address has a version before wire.Oldest. Such a node may close a TLS connection without a reason,
// but it names its version when it refuses a handshake in plain text. The answer only decides the error message.
func (p *Port) isTooOld(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	conn, err := p.DialAddr(ctx, addr)
	if err != nil {
		return false
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	mine := wire.Handshake{Version: p.Version, Code: wire.ForControl, Arch: runtime.GOARCH}
	if len(p.Secrets) > 0 {
		mine.Nonce = wire.NewNonce() // or a current node would log that this one has no secret
	}
	if _, err := conn.Write(mine.Append(nil)); err != nil {
		return false
	}
	theirs, err := wire.ReadHandshake(conn)
	return err == nil && theirs.Version < wire.Oldest
}

// secured returns an accepted connection with its TLS, if it has any. The TLS handshake comes with the first read, within the
// time for the node's own handshake.
func (p *Port) secured(conn net.Conn) net.Conn {
	through := direct.Conn(conn)
	if p.TLS != nil && !p.TLSOptional {
		return secure.Server(conn, through, p.TLS.ForServer(false))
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
	if m == standard && !p.needsTLS(conn) {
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
	leavesMachine := isTCP && !remote.IP.IsLoopback()
	return len(p.Secrets) > 0 || leavesMachine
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

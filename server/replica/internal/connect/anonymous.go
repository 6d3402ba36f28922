package connect

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"sync"
)

// Nodes without certificates speak anonymous TLS. The acceptor's certificate is random, and the dialer doesn't verify it, so no clock matters
// and nothing follows from the cluster secret. The proofs of that secret then cover the channel binding of RFC 9266. A process between the
// nodes has one TLS session with each, and so can't pass their proofs on.

// anonymousProtocol is the ALPN name by which a dialer asks for anonymous TLS.
const anonymousProtocol = "redfence-peer"

var (
	errNeedsCertificate = errors.New("tls: the other node requires a certificate: set --raft-tls-cert-file")
	errHasNoCertificate = errors.New("tls: the other node has a certificate, and this one has no --raft-tls-cert-file")
)

// anonymousConfig returns the configuration of both ends.
var anonymousConfig = sync.OnceValue(func() *tls.Config {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(err)
	}
	cert, err := x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), key.Public(), key)
	if err != nil {
		panic(err)
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{anonymousProtocol}, InsecureSkipVerify: true,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return &tls.Certificate{Certificate: [][]byte{cert}, PrivateKey: key}, nil
		},
		// Each control request has a handshake. Its messages are small, so that a link which drops large packets can be diagnosed.
		// FIPS 140 mode forbids X25519, and a node of 0.8.0 has nothing else.
		CurvePreferences:       []tls.CurveID{tls.X25519, tls.CurveP256},
		SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
	}
})

// configFor returns the configuration for a dialer on a port that requires no certificate.
func (p *Port) configFor(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	switch {
	case slices.Contains(hello.SupportedProtos, anonymousProtocol):
		return anonymousConfig(), nil
	case p.TLS != nil:
		return p.TLS.ForServer(false).GetConfigForClient(hello)
	}
	hello.Conn.Close() // an alert would tell the dialer that its certificate was refused
	return nil, errHasNoCertificate
}

// stateOf returns the state of a connection's TLS session, or the zero value if it has none.
func stateOf(conn net.Conn) tls.ConnectionState {
	if t, ok := conn.(*tracked); ok {
		conn = t.Conn
	}
	if secured, ok := conn.(interface{ ConnectionState() tls.ConnectionState }); ok {
		return secured.ConnectionState()
	}
	return tls.ConnectionState{}
}

func isPlain(conn net.Conn) bool { return !stateOf(conn).HandshakeComplete }

// bindingOf returns the channel binding of a connection with anonymous TLS, and "" for any other.
func bindingOf(conn net.Conn) (string, error) {
	state := stateOf(conn)
	if state.NegotiatedProtocol != anonymousProtocol {
		return "", nil
	}
	binding, err := state.ExportKeyingMaterial("EXPORTER-Channel-Binding", nil, 32)
	return string(binding), err
}

package secure

import (
	"crypto/tls"
	"crypto/x509"
)

// ForVisitors is ForServer for a port that anybody may use, and on which a client may identify itself. With CAs in Files it asks for a
// certificate, but accepts a client with none or with a foreign one: Verifies tells them apart.
func (i *Identity) ForVisitors() *tls.Config {
	if i.files.CA == "" {
		return i.ForServer(true)
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			m := i.current()
			config := m.forAnybody.Clone()
			config.ClientAuth, config.ClientCAs = tls.RequestClientCert, m.roots // a browser offers only certificates of these CAs
			return config, nil
		},
	}
}

// Verifies reports whether a port of ForServer would accept the certificates that a client has presented, its own first.
func (i *Identity) Verifies(certs []*x509.Certificate) bool {
	if len(certs) == 0 || i.files.CA == "" {
		return false
	}
	_, err := certs[0].Verify(x509.VerifyOptions{
		Roots: i.current().roots, Intermediates: pool(certs[1:]), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	return err == nil
}

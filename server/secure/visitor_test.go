package secure_test

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/server/secure/securetest"
)

// TestVisitors checks that a port for visitors takes every client, and that only a certificate for clients of its CA counts.
func TestVisitors(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ca, err := securetest.New(t.TempDir(), "ca")
	check(err)
	foreign, err := securetest.New(t.TempDir(), "foreign")
	check(err)
	files, err := ca.Issue("node", time.Hour)
	check(err)
	id, err := secure.Open(files, slog.New(slog.DiscardHandler))
	check(err)
	for name, c := range map[string]struct {
		ca    *securetest.Authority
		valid time.Duration
		usage x509.ExtKeyUsage
	}{
		"good": {ca, time.Hour, x509.ExtKeyUsageClientAuth}, "foreign": {foreign, time.Hour, x509.ExtKeyUsageClientAuth},
		"expired": {ca, -time.Minute, x509.ExtKeyUsageClientAuth}, "server": {ca, time.Hour, x509.ExtKeyUsageServerAuth}, "none": {},
	} {
		var shown tls.Certificate
		if c.ca != nil {
			own, err := c.ca.Issue(name, c.valid, c.usage)
			check(err)
			shown, err = tls.LoadX509KeyPair(own.Cert, own.Key)
			check(err)
		}
		config := id.ForClient("localhost")
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &shown, nil }
		near, far := net.Pipe()
		go func() { _, _ = tls.Client(far, config).Read(make([]byte, 1)) }() // the server sees a failure, too
		server := tls.Server(near, id.ForVisitors())
		check(server.Handshake())
		if got := id.Verifies(server.ConnectionState().PeerCertificates); got != (name == "good") {
			t.Errorf("%s: Verifies returns %v", name, got)
		}
		near.Close()
	}
}

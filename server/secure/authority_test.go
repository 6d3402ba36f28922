package secure_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/tests/bubble"
)

var ofSecret = sync.OnceValue(func() *secure.Authority {
	ca, err := secure.NewAuthority("0123456789abcdef0123456789abcdef")
	if err != nil {
		panic(err)
	}
	return ca
})

// TestAuthorityNeverChanges pins the CA of a secret: clients keep it through upgrades of the nodes.
func TestAuthorityNeverChanges(t *testing.T) {
	const want = "5606d2eb5d72e6535583bb7d2319c9d2a8ffcca468dba8dc1e64549446e5a733"
	if got := fmt.Sprintf("%x", sha256.Sum256(ofSecret().PEM())); got != want {
		t.Errorf("the CA has the SHA-256 sum %s, want %s", got, want)
	}
}

func TestShortSecretHasNoAuthority(t *testing.T) {
	if _, err := secure.NewAuthority(strings.Repeat("ä", 31)); err == nil || !strings.Contains(err.Error(), "at least 32") {
		t.Error(err)
	}
}

func issuing(t *testing.T, log *bytes.Buffer) (*secure.Identity, *tls.Config) {
	t.Helper()
	policy := secure.Policy{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, Hosts: []string{"n1.example"}, Authority: ofSecret()}
	id, err := policy.Open(secure.Files{}, slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})))
	if err != nil {
		t.Fatal(err)
	}
	client := &tls.Config{ServerName: "n1.example", RootCAs: x509.NewCertPool()}
	client.RootCAs.AppendCertsFromPEM(ofSecret().PEM())
	return id, client
}

// TestIssuedCertificateIsRenewed connects every day for three years, from clients whose clocks are right, or off by 30 days.
func TestIssuedCertificateIsRenewed(t *testing.T) {
	ofSecret()
	bubble.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		time.Sleep(100 * day) // the CA is valid from the bubble's first moment
		var log bytes.Buffer
		id, client := issuing(t, &log)
		serials := map[string]bool{}
		for i := range 3 * 365 {
			client.Time = func() time.Time { return time.Now().Add(time.Duration(i%3-1) * 30 * day) }
			near, far := net.Pipe()
			go tls.Server(far, id.ForServer(true)).HandshakeContext(context.Background())
			conn := tls.Client(near, client)
			if err := conn.Handshake(); err != nil {
				t.Fatalf("on day %d: %v", i, err)
			}
			serials[conn.ConnectionState().PeerCertificates[0].SerialNumber.String()] = true
			near.Close()
			time.Sleep(day)
		}
		if len(serials) < 35 || len(serials) > 37 || log.Len() > 0 {
			t.Errorf("%d certificates, and the warnings %q", len(serials), &log)
		}
	})
}

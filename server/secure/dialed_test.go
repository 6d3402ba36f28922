package secure_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/tests/bubble"
)

func TestIssuedCertificateNamesTheDialedHost(t *testing.T) {
	id, client := issuing(t, new(bytes.Buffer))
	for host, valid := range map[string]bool{
		"n1.example": true, "127.0.0.1": true, "locks.example": true, "N1.Zone-A.example.": true, "shop_locks_1": true,
		"192.0.2.1": false, // a client doesn't send the IP address that it has dialed
	} {
		client.ServerName = host
		if _, err := meet(t, id.ForServer(true), client); (err == nil) != valid {
			t.Errorf("%s: %v", host, err)
		}
	}
}

// arrivedAt is a connection to one of a node's IP addresses.
type arrivedAt struct {
	net.Conn
	ip string
}

func (c arrivedAt) LocalAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(c.ip)} }

// presented returns the certificate for a client that sends name, or none if that is "", and arrives at ip.
func presented(t *testing.T, id *secure.Identity, name, ip string) *x509.Certificate {
	t.Helper()
	near, far := net.Pipe()
	defer near.Close()
	go tls.Server(arrivedAt{far, ip}, id.ForServer(true)).Handshake()
	conn := tls.Client(near, &tls.Config{ServerName: name, InsecureSkipVerify: true})
	if err := conn.Handshake(); err != nil {
		t.Fatalf("%q at %s: %v", name, ip, err)
	}
	return conn.ConnectionState().PeerCertificates[0]
}

// TestCertificateOfAHostLastsUntilTheRenewal matters to a browser, whose exception holds for one certificate.
func TestCertificateOfAHostLastsUntilTheRenewal(t *testing.T) {
	ofSecret()
	bubble.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		id, _ := issuing(t, new(bytes.Buffer))
		all := func(ipOfName string) []*x509.Certificate {
			return []*x509.Certificate{
				presented(t, id, "n1.example", ipOfName), presented(t, id, "locks.example", ipOfName),
				presented(t, id, "", "192.0.2.1"), presented(t, id, "", "2001:db8::1"),
			}
		}
		first := all("192.0.2.1")
		time.Sleep(29 * day)
		if !slices.EqualFunc(first, all("2001:db8::1"), (*x509.Certificate).Equal) {
			t.Error("a certificate has changed before its renewal")
		}
		time.Sleep(2 * day)
		serials := map[string]bool{}
		for _, cert := range append(first, all("192.0.2.1")...) {
			serials[cert.SerialNumber.String()] = true
		}
		if len(serials) != 2*len(first) {
			t.Errorf("%d serial numbers for %d hosts, before and after a renewal", len(serials), len(first))
		}
	})
}

func TestIssuedCertificateTakesOnlyDNSNames(t *testing.T) {
	id, _ := issuing(t, new(bytes.Buffer))
	for _, name := range []string{"*.example", "a b.example", "a..example", "bücher.example", "a.example\x00", strings.Repeat("a.", 127) + "a"} {
		if got := presented(t, id, name, "192.0.2.1").DNSNames; !slices.Equal(got, []string{"n1.example"}) {
			t.Errorf("a client that sends %q gets a certificate for %q", name, got)
		}
	}
}

package auth

import (
	"cmp"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/url"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/acl"
)

// TestNamesInACertificate: a URI SAN comes before the common name, and a disabled user doesn't become another one.
func TestNamesInACertificate(t *testing.T) {
	a := &Authenticator{cfg: Config{CertificateUsers: true}}
	all := usersOf([]string{"default off", "ops on", "spiffe://a/on on", "spiffe://a/off off"})
	for uris, want := range map[string]string{
		"": "ops", "spiffe://a/unknown": "ops", "spiffe://a/on": "spiffe://a/on", "spiffe://a/off spiffe://a/on": "spiffe://a/on", "spiffe://a/off": "",
	} {
		cert := &x509.Certificate{Subject: pkix.Name{CommonName: "ops"}}
		for _, text := range strings.Fields(uris) {
			uri, _ := url.Parse(text)
			cert.URIs = append(cert.URIs, uri)
		}
		if got := cmp.Or(a.Identify(all, Credential{Certificate: cert}), &acl.User{}).Name; got != want {
			t.Errorf("%q: got %q, want %q", uris, got, want)
		}
	}
}

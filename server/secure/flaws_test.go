package secure_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"strings"
	"testing"

	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/server/secure/securetest"
)

func withSHA1(c *x509.Certificate) { c.SignatureAlgorithm = x509.ECDSAWithSHA1 }

func extendedUsage(usages ...x509.ExtKeyUsage) securetest.Change {
	return func(c *x509.Certificate) { c.ExtKeyUsage = usages }
}

// TestFlawsThatClientsRefuse checks that each flaw stops a renewal unless the certificate in use has the same, and is a warning at the start.
func TestFlawsThatClientsRefuse(t *testing.T) {
	root := authority(t, t.TempDir(), "root")
	shortKey := func(c *x509.Certificate) { c.PublicKey = must(rsa.GenerateKey(rand.Reader, 1024)) }
	none := func(*x509.Certificate) {}
	flaws := map[string]struct{ ca, leaf securetest.Change }{
		"signer: its signature with ECDSA-SHA1": {withSHA1, none},
		"signer: its RSA key of 1024 bits":      {shortKey, none},
		"signer: it is not valid for servers":   {extendedUsage(x509.ExtKeyUsageAny), none},
		"its RSA key of 1024 bits":              {none, shortKey},
		"its signature with ECDSA-SHA1":         {none, withSHA1},
		"(extendedKeyUsage serverAuth)":         {none, extendedUsage(x509.ExtKeyUsageAny)},
	}
	for reason, flaw := range flaws {
		signer := must(root.NewCA("signer", flaw.ca))
		flawed, again := must(signer.IssueWith("flawed", flaw.leaf)), must(signer.IssueWith("again", flaw.leaf))
		good := must(must(root.NewCA("signer")).IssueWith("good"))
		wantRenewal(t, good, flawed, reason)
		wantRenewal(t, flawed, again, "")
		if l := openLive(t, forClients, flawed, ""); !l.uses(flawed) || !strings.Contains(l.log.String(), reason) {
			t.Errorf("want a start with the warning %q:\n%s", reason, &l.log)
		}
	}
	// Another flaw is no excuse.
	wantRenewal(t, must(root.IssueWith("short", shortKey)), must(root.IssueWith("sha1", withSHA1)), "ECDSA-SHA1")
	wantRenewal(t, must(must(root.NewCA("signer", shortKey)).IssueWith("good")), must(root.IssueWith("short", shortKey)), "1024 bits")
}

// TestLookalikesOfFlaws checks that renewals are used which only resemble those of TestFlawsThatClientsRefuse.
func TestLookalikesOfFlaws(t *testing.T) {
	root := authority(t, t.TempDir(), "root")
	good := must(root.IssueWith("good"))
	for _, change := range []securetest.Change{extendedUsage(), extendedUsage(x509.ExtKeyUsageAny, x509.ExtKeyUsageServerAuth)} {
		wantRenewal(t, good, must(root.IssueWith("fresh", change)), "")
	}
	rooted := must(root.IssueWith("rooted"))
	save(t, rooted.Cert, text(rooted.Cert)+text(must(root.Renewed("sha1", withSHA1)).File))
	wantRenewal(t, good, rooted, "")
}

// wantRenewal renews a certificate for clients. It wants a refusal with the reason, or none if that is empty.
func wantRenewal(t *testing.T, old, fresh secure.Files, reason string) {
	t.Helper()
	l := openLive(t, forClients, old, "")
	l.install(fresh)
	err := l.Reload()
	if refused := reason != ""; (err != nil) != refused || l.uses(fresh) == refused || refused && !strings.Contains(err.Error(), reason) {
		t.Errorf("got the refusal %v, want %q", err, reason)
	}
}

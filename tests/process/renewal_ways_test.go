package process_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/server/secure/securetest"
)

// must returns v. The calls that it is used for fail only if the machine does.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// pems is the content of the three files of a port.
type pems struct{ cert, key, ca string }

// missing is the content of a file that doesn't exist.
const missing = "missing"

func (p pems) withCert(text string) pems { p.cert = text; return p }
func (p pems) withKey(text string) pems  { p.key = text; return p }
func (p pems) withCA(text string) pems   { p.ca = text; return p }

// pki is a root CA and the intermediate CA that signs for it.
type pki struct {
	root, signer *securetest.Authority
	ca           string
}

func newPKI(t *testing.T, name string) pki {
	root := must(securetest.New(t.TempDir(), name))
	return pki{root, must(root.NewCA(name + " signer")), textOf(root.File)}
}

func textOf(file string) string { return string(must(os.ReadFile(file))) }

func (p pki) issue(changes ...securetest.Change) pems {
	files := must(p.signer.IssueWith("node", changes...))
	return pems{textOf(files.Cert), textOf(files.Key), p.ca}
}

// through returns the PKI with another intermediate CA.
func (p pki) through(change securetest.Change) pki {
	p.signer = must(p.root.NewCA("another signer", change))
	return p
}

// wrongWay is a renewal that nodes must refuse, and a part of the reason in their logs: "" if the files are right for that port.
type wrongWay struct {
	name          string
	files         pems
	raft, clients string
}

func everywhere(name string, files pems, reason string) wrongWay {
	return wrongWay{name, files, reason, reason}
}

// wrongCertificates are well-formed files with a certificate that other ends refuse.
func wrongCertificates(t *testing.T, ours, other pki) []wrongWay {
	usage := func(u x509.ExtKeyUsage) securetest.Change {
		return func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{u} }
	}
	key := func(k any) securetest.Change { return func(c *x509.Certificate) { c.PublicKey = k } }
	past, future := securetest.Valid(-2*time.Hour, -time.Hour), securetest.Valid(time.Hour, 2*time.Hour)
	good := ours.issue()
	leaf, _, _ := strings.Cut(good.cert, "\n-----BEGIN")
	return []wrongWay{
		everywhere("expired", ours.issue(past), "CN=node expired"),
		everywhere("not yet valid", ours.issue(future), "CN=node is not valid before"),
		everywhere("intermediate CA expired", ours.through(past).issue(), "signer expired"),
		everywhere("intermediate CA not yet valid", ours.through(future).issue(), "signer is not valid before"),
		{"no clientAuth", ours.issue(usage(x509.ExtKeyUsageServerAuth)), "clientAuth", ""},
		everywhere("no serverAuth", ours.issue(usage(x509.ExtKeyUsageClientAuth)), "serverAuth"),
		{"intermediate CA only for servers", ours.through(usage(x509.ExtKeyUsageServerAuth)).issue(), "clientAuth", ""},
		everywhere("intermediate CA for other hosts", ours.through(func(c *x509.Certificate) { c.PermittedDNSDomains = []string{"example.com"} }).issue(), "not authorized"),
		everywhere("of another host", ours.issue(func(c *x509.Certificate) { c.IPAddresses = []net.IP{{192, 0, 2, 1}} }), "not valid for 127.0.0.1"),
		{"a name is dropped", ours.issue(func(c *x509.Certificate) { c.DNSNames = nil }), "", "not valid for localhost"},
		everywhere("no names", ours.issue(func(c *x509.Certificate) { c.DNSNames, c.IPAddresses = nil, nil }), "names no host"),
		everywhere("unknown critical extension", ours.issue(func(c *x509.Certificate) {
			c.ExtraExtensions = []pkix.Extension{{Id: []int{1, 2, 3}, Critical: true, Value: []byte{5, 0}}}
		}), "critical extension"),
		everywhere("short RSA key", ours.issue(key(must(rsa.GenerateKey(rand.Reader, 1024)))), "too weak"),
		everywhere("a curve that TLS lacks", ours.issue(key(must(ecdsa.GenerateKey(elliptic.P224(), rand.Reader)))), "too weak"),
		everywhere("intermediate CA missing", good.withCert(leaf), "intermediate CA is missing"),
		{"of another CA", other.issue().withCA(ours.ca), "no CA in", "a different CA"},
		{"of another CA with the same name", newPKI(t, "ours").issue().withCA(ours.ca), "no CA in", "a different CA"},
		{"CA and certificate change at once", other.issue(), "does not accept the certificate of node", "none of the valid CAs"},
		{"another CA alone", good.withCA(other.ca), "no CA in", "none of the valid CAs"},
		{"an expired version of the CA", good.withCA(textOf(must(ours.root.Renewed("old", past)).File)), "CN=ours expired", "none of the valid CAs"},
	}
}

// wrongFiles are files that were damaged or mixed up.
func wrongFiles(ours, other pki) []wrongWay {
	good := ours.issue()
	leaf, rest := pem.Decode([]byte(good.cert))
	return []wrongWay{
		everywhere("key not yet written", good.withKey(ours.issue().key), "does not match"),
		everywhere("key missing", good.withKey(missing), "no such file"),
		everywhere("key empty", good.withKey(""), "is empty"),
		everywhere("key cut short", good.withKey(good.key[:100]), "truncated"),
		everywhere("key with a passphrase", good.withKey(strings.ReplaceAll(good.key, "PRIVATE", "ENCRYPTED PRIVATE")), "passphrase"),
		everywhere("certificate missing", good.withCert(missing), "no such file"),
		everywhere("certificate empty", good.withCert(""), "is empty"),
		everywhere("certificate in DER", good.withCert(string(leaf.Bytes)), "DER"),
		everywhere("a request for a certificate", good.withCert(strings.ReplaceAll(good.cert, "CERTIFICATE", "CERTIFICATE REQUEST")), "REQUEST is not read"),
		everywhere("chain cut short", good.withCert(good.cert[:len(good.cert)-60]), "truncated"),
		everywhere("chain in reverse", good.withCert(string(rest)+string(pem.EncodeToMemory(leaf))), "does not match"),
		everywhere("key and certificate swapped", pems{good.key, good.cert, good.ca}, "no certificate in it"),
		everywhere("CA file missing", good.withCA(missing), "no such file"),
		everywhere("CA file empty", good.withCA(""), "is empty"),
		everywhere("second CA cut short", good.withCA(ours.ca+other.ca[:200]), "truncated"),
		everywhere("first CA cut short", good.withCA(ours.ca[:200]+"\n"+other.ca), "truncated"),
	}
}

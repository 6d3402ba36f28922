package securetest

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/redfence/redfence/server/secure"
)

// Authority signs certificates, and lies in File.
type Authority struct {
	File string
	dir  string
	cert *x509.Certificate
	key  crypto.Signer
	sent string // the intermediate CAs that follow a certificate in its file, PEM
}

// Change changes a certificate before it is signed. It may set PublicKey to a crypto.Signer, which becomes the certificate's key.
type Change func(*x509.Certificate)

// Valid returns a Change that sets the period of validity, relative to now.
func Valid(from, until time.Duration) Change {
	return func(c *x509.Certificate) { c.NotBefore, c.NotAfter = time.Now().Add(from), time.Now().Add(until) }
}

// New makes a root CA with files in dir.
func New(dir, name string) (*Authority, error) { return (&Authority{dir: dir}).NewCA(name) }

// NewCA makes an intermediate CA. The files of its certificates have the chain, without the root.
func (a *Authority) NewCA(name string, changes ...Change) (*Authority, error) {
	ca := &Authority{dir: a.dir, File: filepath.Join(a.dir, name+".pem")}
	c := &x509.Certificate{
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
		NotAfter: time.Now().Add(365 * 24 * time.Hour),
	}
	var err error
	ca.cert, ca.key, err = a.sign(c, name, changes)
	if err != nil {
		return nil, err
	}
	text := encode("CERTIFICATE", ca.cert.Raw)
	if a.cert != nil {
		ca.sent = text + a.sent
	}
	return ca, os.WriteFile(ca.File, []byte(text), 0o600)
}

// Renewed returns a root CA with the name and key of a, in a file of the given name.
func (a *Authority) Renewed(name string, changes ...Change) (*Authority, error) {
	same := func(c *x509.Certificate) { c.Subject, c.PublicKey = a.cert.Subject, a.key }
	return (&Authority{dir: a.dir}).NewCA(name, append([]Change{same}, changes...)...)
}

// Issue writes a certificate for localhost and the loopback addresses, which both ends of
// a connection can show unless usages say otherwise, and answers its files. Under the same name it replaces them.
func (a *Authority) Issue(name string, validFor time.Duration, usages ...x509.ExtKeyUsage) (secure.Files, error) {
	return a.IssueWith(name, Valid(-time.Hour, validFor), func(c *x509.Certificate) {
		if len(usages) > 0 {
			c.ExtKeyUsage = usages
		}
	})
}

// IssueWith is Issue for a certificate that is valid for 30 days, with changes.
func (a *Authority) IssueWith(name string, changes ...Change) (secure.Files, error) {
	files := secure.Files{Cert: filepath.Join(a.dir, name+".crt"), Key: filepath.Join(a.dir, name+".key"), CA: a.File}
	cert, key, err := a.sign(&x509.Certificate{
		NotAfter: time.Now().Add(30 * 24 * time.Hour), DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, name, changes)
	if err != nil {
		return files, err
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return files, err
	}
	if err := os.WriteFile(files.Key, []byte(encode("PRIVATE KEY", private)), 0o600); err != nil {
		return files, err
	}
	return files, os.WriteFile(files.Cert, []byte(encode("CERTIFICATE", cert.Raw)+a.sent), 0o600)
}

// sign signs c, by its own key if the authority has none.
func (a *Authority) sign(c *x509.Certificate, name string, changes []Change) (_ *x509.Certificate, _ crypto.Signer, err error) {
	c.PublicKey, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	c.Subject, c.NotBefore = pkix.Name{CommonName: name}, time.Now().Add(-time.Hour)
	for _, change := range changes {
		change(c)
	}
	key := c.PublicKey.(crypto.Signer)
	c.PublicKey = key.Public()
	parent, signer := a.cert, a.key
	if parent == nil {
		parent, signer = c, key
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, key.Public(), signer)
	if err != nil {
		return nil, nil, err
	}
	cert, err := x509.ParseCertificate(der)
	return cert, key, err
}

func encode(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

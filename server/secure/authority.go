package secure

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"time"

	"github.com/redfence/redfence/internal/secretcheck"
)

const (
	// The CA's key is PBKDF2-HMAC-SHA256 of the secret. A change to these values, or to its name, would lock out all clients.
	authoritySalt       = "redfence client CA"
	authorityIterations = 600_000

	// An issued certificate is valid from clockErrorMax before its issue. It is renewed after issuedFor, or if the clock goes back that far.
	clockErrorMax = 60 * 24 * time.Hour
	issuedFor     = 30 * 24 * time.Hour
)

// Authority is the CA that follows from a cluster secret. It signs the certificates that nodes show their clients. Its key is ECDSA P-256,
// which all TLS libraries and browsers accept.
type Authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// NewAuthority returns the CA of a secret, or an error if the secret is too short. It takes about 0.1 s.
func NewAuthority(secret string) (*Authority, error) {
	if err := secretcheck.ForCA(secret); err != nil {
		return nil, err
	}
	raw, err := pbkdf2.Key(sha256.New, secret, []byte(authoritySalt), authorityIterations, 32)
	if err != nil {
		return nil, err
	}
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), raw)
	if err != nil {
		return nil, err
	}
	public, err := key.PublicKey.Bytes()
	if err != nil {
		return nil, err
	}
	id := sha256.Sum256(public)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: fmt.Sprintf("Redfence CA %x", id[:8])}, SubjectKeyId: id[:20],
		NotBefore: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key) // without randomness, each call gives the same bytes
	if err != nil {
		return nil, err
	}
	cert, err := x509.ParseCertificate(der)
	return &Authority{cert, key}, err
}

// PEM returns the CA's certificate.
func (a *Authority) PEM() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.cert.Raw})
}

// issue returns a new server certificate for host names and IP addresses.
func (a *Authority) issue(hosts []string) (keyPair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return keyPair{}, err
	}
	return a.sign(patientSigner{key}, time.Now().Add(-clockErrorMax), hosts)
}

// sign returns the server certificate of key for hosts. Equal arguments give the same bytes.
func (a *Authority) sign(key crypto.Signer, notBefore time.Time, hosts []string) (keyPair, error) {
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return keyPair{}, err
	}
	serial := sha256.Sum256(fmt.Appendf(public, "%d %q", notBefore.Unix(), hosts)) // Firefox refuses two certificates with one serial
	template := &x509.Certificate{
		SerialNumber: new(big.Int).SetBytes(serial[:16]), Subject: pkix.Name{CommonName: "Redfence node"},
		NotBefore: notBefore, NotAfter: notBefore.Add(issuedFor + 2*clockErrorMax),
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	der, err := x509.CreateCertificate(nil, template, a.cert, key.Public(), patientSigner{a.key})
	if err != nil {
		return keyPair{}, err
	}
	leaf, err := x509.ParseCertificate(der)
	return keyPair{bundle{certs: []*x509.Certificate{leaf}}, tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key, Leaf: leaf}}, err
}

// readPair returns the certificate of the files. With an Authority it returns the one in use, or a new one if that is due.
func (i *Identity) readPair() (keyPair, error) {
	switch {
	case i.policy.Authority == nil:
		return i.files.readPair()
	case i.isIssueDue():
		return i.policy.Authority.issue(i.policy.Hosts)
	}
	return i.now.Load().pair, nil
}

func (i *Identity) isIssueDue() bool {
	m := i.now.Load()
	return i.policy.Authority != nil && (m == nil || time.Since(m.pair.leaf().NotBefore.Add(clockErrorMax)).Abs() > issuedFor)
}

package secure

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
)

// Files are paths of PEM files.
type Files struct {
	Cert, Key string // a certificate followed by its intermediate CAs, and its key
	CA        string // CAs that may sign the other end's certificate, "" for none
}

// keyPair is a certificate chain with its key.
type keyPair struct {
	bundle
	tls tls.Certificate
}

func (k *keyPair) leaf() *x509.Certificate { return k.certs[0] }

// readPair reads Cert and Key.
func (f *Files) readPair() (keyPair, error) {
	chain, err := readBundle(f.Cert)
	if err != nil {
		return keyPair{}, err
	}
	key, err := readPEM(f.Key, "pkey")
	if err != nil {
		return keyPair{}, err
	}
	var certText, keyText []byte
	for _, c := range chain.certs {
		certText = append(certText, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	for _, block := range key {
		if strings.Contains(block.Type, "ENCRYPTED") || strings.Contains(block.Headers["Proc-Type"], "ENCRYPTED") {
			return keyPair{}, fmt.Errorf("%s has a passphrase, which is not supported: remove it with openssl pkey -in %s -out new.key", f.Key, f.Key)
		}
		keyText = append(keyText, pem.EncodeToMemory(block)...)
	}
	cert, err := tls.X509KeyPair(certText, keyText)
	if err != nil {
		err = fmt.Errorf("certificate %s with key %s: %w", f.Cert, f.Key, err)
		return keyPair{}, errors.Join(append(chain.skipped, err)...)
	}
	if signer, ok := cert.PrivateKey.(crypto.Signer); ok {
		cert.PrivateKey = patientSigner{signer}
	}
	return keyPair{chain, cert}, nil
}

// readCAs reads CA, if it is set.
func (f *Files) readCAs() (bundle, error) {
	if f.CA == "" {
		return bundle{}, nil
	}
	return readBundle(f.CA)
}

// stamps tell one content of an identity's files from the next. A missing file has nil.
type stamps [4]os.FileInfo

func (i *Identity) stat() (s stamps) {
	for n, name := range []string{i.files.Cert, i.files.Key, i.files.CA, i.policy.NodeCA} {
		if info, err := os.Stat(name); err == nil {
			s[n] = info
		}
	}
	return s
}

func (s stamps) equal(other stamps) bool {
	return slices.EqualFunc(s[:], other[:], func(a, b os.FileInfo) bool {
		if a == nil || b == nil {
			return a == b
		}
		return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
	})
}

// Outgoing returns the configuration of a command that dials nodes. Without Cert it presents no certificate, and without CA it
// trusts the machine's CAs. Skipped blocks are reported to the default logger.
func Outgoing(f Files) (*tls.Config, error) {
	cas, err := f.readCAs()
	if err != nil {
		return nil, err
	}
	warnOfSkipped(slog.Default(), cas)
	c := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: pool(cas.certs)}
	if (f.Cert == "") != (f.Key == "") {
		return nil, errors.New("a certificate and its key must be set together")
	}
	if f.Cert == "" {
		return c, nil
	}
	first, err := f.readPair()
	if err != nil {
		return nil, err
	}
	warnOfSkipped(slog.Default(), first.bundle)
	var last atomic.Pointer[keyPair]
	last.Store(&first)
	// The command may outlive its certificate, and may connect while the files are half written.
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if fresh, err := f.readPair(); err == nil && len(fresh.skipped) <= len(first.skipped) && checkDates(fresh.certs[:1]) == nil {
			last.Store(&fresh)
		}
		return &last.Load().tls, nil
	}
	return c, nil
}

func warnOfSkipped(log *slog.Logger, b bundle) {
	for _, err := range b.skipped {
		log.Warn("ignoring part of a certificate file", "error", err)
	}
}

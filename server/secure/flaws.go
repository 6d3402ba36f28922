package secure

import (
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
)

// These checks find the flaws of a single certificate that docs/security.md names and that x509.Verify may accept.

// ofLeaf applies a check to the node's own certificate.
func ofLeaf(check func(*x509.Certificate) error) func(*material) error {
	return func(m *material) error { return check(m.pair.leaf()) }
}

// ofCAs applies a check to the CAs in the chain of the node's certificate.
func ofCAs(check func(*x509.Certificate) error) func(*material) error {
	return func(m *material) error {
		for _, ca := range m.chain[1:] {
			if err := check(ca); err != nil {
				return fmt.Errorf("the CA %s: %w", ca.Subject, err)
			}
		}
		return nil
	}
}

func checkKeySize(c *x509.Certificate) error {
	switch key := c.PublicKey.(type) {
	case *rsa.PublicKey:
		if key.N.BitLen() < 2048 {
			return fmt.Errorf("its RSA key of %d bits is too weak", key.N.BitLen())
		}
	case *ecdsa.PublicKey:
		if key.Params().BitSize < 256 {
			return fmt.Errorf("its key on the curve %s is too weak", key.Params().Name)
		}
	}
	return nil
}

// checkDigest accepts any signature of a root, which is never verified.
func checkDigest(c *x509.Certificate) error {
	weak := []x509.SignatureAlgorithm{x509.MD5WithRSA, x509.SHA1WithRSA, x509.DSAWithSHA1, x509.ECDSAWithSHA1}
	if !selfIssued(c) && slices.Contains(weak, c.SignatureAlgorithm) {
		return fmt.Errorf("its signature with %s is too weak", c.SignatureAlgorithm)
	}
	return nil
}

// checkServerAuth accepts a certificate without extendedKeyUsage, which is valid for any role.
func checkServerAuth(c *x509.Certificate) error {
	if len(c.ExtKeyUsage) > 0 && !slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth) {
		return errors.New("it is not valid for servers (extendedKeyUsage serverAuth)")
	}
	return nil
}

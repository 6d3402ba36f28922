package secure

import (
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
)

// These checks find the flaws of a single certificate for which TLS libraries refuse it, OpenSSL above all.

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

// checkDigest accepts any signature of a root, which nobody verifies.
func checkDigest(c *x509.Certificate) error {
	weak := []x509.SignatureAlgorithm{x509.MD5WithRSA, x509.SHA1WithRSA, x509.DSAWithSHA1, x509.ECDSAWithSHA1}
	if !selfIssued(c) && slices.Contains(weak, c.SignatureAlgorithm) {
		return fmt.Errorf("its signature with %s is too weak", c.SignatureAlgorithm)
	}
	return nil
}

// checkUsableForTLS is OpenSSL's rule for keyUsage.
func checkUsableForTLS(c *x509.Certificate) error {
	if c.KeyUsage != 0 && c.KeyUsage&(x509.KeyUsageDigitalSignature|x509.KeyUsageKeyEncipherment|x509.KeyUsageKeyAgreement) == 0 {
		return errors.New("its key is not valid for TLS (keyUsage digitalSignature)")
	}
	return nil
}

// checkMaySign is the stricter rule of RFC 8446, section 4.4.2.2.
func checkMaySign(c *x509.Certificate) error {
	if c.KeyUsage != 0 && c.KeyUsage&x509.KeyUsageDigitalSignature == 0 {
		return errors.New("its key may not sign a handshake (keyUsage digitalSignature)")
	}
	return nil
}

// checkAnyUsage finds an anyExtendedKeyUsage in place of serverAuth, which Go accepts and OpenSSL doesn't.
func checkAnyUsage(c *x509.Certificate) error {
	if slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny) && !slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageServerAuth) {
		return errors.New("it is not valid for servers (extendedKeyUsage serverAuth): anyExtendedKeyUsage is not enough")
	}
	return nil
}

var oidNetscapeType = asn1.ObjectIdentifier{2, 16, 840, 1, 113730, 1, 1}

// checkNetscapeType reads nsCertType, which Go ignores and OpenSSL obeys.
func checkNetscapeType(c *x509.Certificate) error {
	const serverBit = 1
	for _, extension := range c.Extensions {
		if !extension.Id.Equal(oidNetscapeType) {
			continue
		}
		var types asn1.BitString
		if _, err := asn1.Unmarshal(extension.Value, &types); err != nil || types.At(serverBit) == 0 {
			return errors.New("it is not valid for servers (nsCertType server)")
		}
	}
	return nil
}

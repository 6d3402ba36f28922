package secure

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// chain is a certificate followed by its issuers, as far as they are known.
type chain []*x509.Certificate

// verify verifies a certificate as the other end does. Without roots it takes the machine's.
func verify(pair keyPair, roots []*x509.Certificate, usage x509.ExtKeyUsage) ([][]*x509.Certificate, error) {
	return pair.leaf().Verify(x509.VerifyOptions{Roots: pool(roots), Intermediates: pool(pair.certs[1:]), KeyUsages: []x509.ExtKeyUsage{usage}})
}

// chainOf returns the verified chain of a certificate. If there is none, as when only clients have the CA, it returns the chain within
// the file, and the CA that is out of date if that was the reason.
func (p *Policy) chainOf(pair keyPair, cas bundle) chain {
	if p.forClients() {
		if public, err := verify(pair, nil, x509.ExtKeyUsageAny); err == nil {
			return longestLived(public)
		}
	}
	chains, err := verify(pair, slices.Concat(cas.certs, p.nodeCAs()), x509.ExtKeyUsageAny)
	if err == nil {
		return longestLived(chains)
	}
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	if ok && invalid.Reason == x509.Expired && !slices.ContainsFunc(pair.certs, invalid.Cert.Equal) {
		return append(chainWithin(pair), invalid.Cert)
	}
	return chainWithin(pair)
}

// chainWithin returns the chain that the file of a certificate has, which it verifies up to a certificate without an issuer in the file.
// If that fails, it returns the certificate, the cause, and the other certificates that are valid now.
func chainWithin(pair keyPair) chain {
	tops := slices.DeleteFunc(slices.Clone(pair.certs), chain(pair.certs).hasIssuerOf)
	chains, err := verify(pair, tops, x509.ExtKeyUsageAny)
	if err == nil {
		return longestLived(chains)
	}
	invalid, _ := errors.AsType[x509.CertificateInvalidError](err)
	return slices.DeleteFunc(slices.Clone(pair.certs), func(c *x509.Certificate) bool {
		return !c.Equal(pair.leaf()) && !c.Equal(invalid.Cert) && checkDates(chain{c}) != nil
	})
}

// longestLived returns the chain that expires last.
func longestLived(chains [][]*x509.Certificate) chain {
	return slices.MaxFunc(chains, func(a, b []*x509.Certificate) int {
		return chain(a).firstToExpire().NotAfter.Compare(chain(b).firstToExpire().NotAfter)
	})
}

func (c chain) top() *x509.Certificate { return c[len(c)-1] }

// has reports whether the chain has a certificate with the name and key of ca.
func (c chain) has(ca *x509.Certificate) bool {
	return slices.ContainsFunc(c, func(other *x509.Certificate) bool { return sameCA(ca, other) })
}

// hasIssuerOf reports whether another CA of the chain has signed cert.
func (c chain) hasIssuerOf(cert *x509.Certificate) bool {
	return slices.ContainsFunc(c, func(ca *x509.Certificate) bool {
		return bytes.Equal(cert.RawIssuer, ca.RawSubject) && !sameCA(ca, cert) && cert.CheckSignatureFrom(ca) == nil
	})
}

func (c chain) firstToExpire() *x509.Certificate {
	return slices.MinFunc(c, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
}

// belowRoot returns the last certificate that is not a root, or the first if all are roots. Its issuer is the CA that other ends trust.
func (c chain) belowRoot() *x509.Certificate {
	for _, cert := range slices.Backward(c) {
		if !selfIssued(cert) {
			return cert
		}
	}
	return c[0]
}

// sharesRoot reports whether the chain leads to the last CA that the other one names.
func (c chain) sharesRoot(other chain) bool {
	last := other.belowRoot()
	return slices.ContainsFunc(c, func(cert *x509.Certificate) bool {
		a, b := cert.AuthorityKeyId, last.AuthorityKeyId
		return !selfIssued(cert) && bytes.Equal(cert.RawIssuer, last.RawIssuer) && (len(a) == 0 || len(b) == 0 || bytes.Equal(a, b))
	})
}

func selfIssued(c *x509.Certificate) bool { return bytes.Equal(c.RawIssuer, c.RawSubject) }

// sameCA reports whether two certificates have one name and key, as a CA has before and after its renewal.
func sameCA(a, b *x509.Certificate) bool {
	return bytes.Equal(a.RawSubject, b.RawSubject) && bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo)
}

// checkDates returns an error if one of certs isn't valid now. Its text doesn't change with the time, so a repetition can be recognized.
func checkDates(certs []*x509.Certificate) error {
	now := time.Now()
	for _, c := range certs {
		switch {
		case now.After(c.NotAfter):
			return fmt.Errorf("%s expired at %s", c.Subject, c.NotAfter.Format(time.RFC3339))
		case now.Before(c.NotBefore):
			return fmt.Errorf("%s is not valid before %s", c.Subject, c.NotBefore.Format(time.RFC3339))
		}
	}
	return nil
}

package secure

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// chain is a certificate followed by its issuers, as far as they are known.
type chain []*x509.Certificate

// buildChain returns the chain of the first of certs, through the others, to one of cas. Unlike x509's Verify it also finds a chain
// that is incomplete or has expired. Of several it returns the best.
func buildChain(certs, cas []*x509.Certificate) chain {
	var found []chain
	issuers := slices.Concat(cas, certs[1:])
	var extend func(c chain)
	extend = func(c chain) {
		before := len(found)
		for _, issuer := range issuers {
			if !slices.ContainsFunc(cas, c.top().Equal) && signs(issuer, c.top()) && !c.has(issuer) {
				extend(append(slices.Clip(c), issuer))
			}
		}
		if len(found) == before {
			found = append(found, c)
		}
	}
	extend(chain{certs[0]})
	if complete := slices.DeleteFunc(slices.Clone(found), func(c chain) bool { return !slices.ContainsFunc(cas, c.top().Equal) }); len(complete) > 0 {
		found = complete
	}
	return best(found)
}

// best returns the chain that expires last, among those that are valid now if there are any.
func best[C ~[]*x509.Certificate](chains []C) chain {
	if valid := slices.DeleteFunc(slices.Clone(chains), func(c C) bool { return checkDates(c) != nil }); len(valid) > 0 {
		chains = valid
	}
	return chain(slices.MaxFunc(chains, func(a, b C) int {
		return chain(a).firstToExpire().NotAfter.Compare(chain(b).firstToExpire().NotAfter)
	}))
}

func (c chain) top() *x509.Certificate { return c[len(c)-1] }

// has reports whether the chain has a certificate with the name and key of ca.
func (c chain) has(ca *x509.Certificate) bool {
	return slices.ContainsFunc(c, func(other *x509.Certificate) bool { return sameCA(ca, other) })
}

func (c chain) firstToExpire() *x509.Certificate {
	return slices.MinFunc(c, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
}

// sharesRoot reports whether the chain leads to the last CA that the other one names.
func (c chain) sharesRoot(other chain) bool {
	last := other.top()
	if len(other) > 1 && selfIssued(last) {
		last = other[len(other)-2]
	}
	return slices.ContainsFunc(c, func(cert *x509.Certificate) bool {
		a, b := cert.AuthorityKeyId, last.AuthorityKeyId
		return !selfIssued(cert) && bytes.Equal(cert.RawIssuer, last.RawIssuer) && (len(a) == 0 || len(b) == 0 || bytes.Equal(a, b))
	})
}

func signs(issuer, cert *x509.Certificate) bool {
	return bytes.Equal(cert.RawIssuer, issuer.RawSubject) && cert.CheckSignatureFrom(issuer) == nil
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

package secure

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"sync"
	"time"
)

const (
	// neededFor is how long a CA counts as needed after a client has presented a certificate of it.
	neededFor = 24 * time.Hour
	// warnBefore is how long before an expiry the log warns of it, at most: a short-lived certificate gets a fifth of its lifetime.
	warnBefore = 7 * 24 * time.Hour
)

// NotAfter returns the earliest expiry among the certificate in use, the CAs of its chain, and the CAs that clients need.
func (i *Identity) NotAfter() time.Time { return i.firstToExpire(i.current()).NotAfter }

func (i *Identity) firstToExpire(m *material) *x509.Certificate {
	needed := slices.Clone(m.chain)
	if i.policy.forClients() && len(m.cas.certs) > 0 {
		needed = append(needed, lastToExpire(m.cas.certs)) // after it no client can connect
		for _, used := range i.used.recent() {
			if versions := slices.DeleteFunc(slices.Clone(m.cas.certs), func(c *x509.Certificate) bool { return !sameCA(c, used) }); len(versions) > 0 {
				needed = append(needed, lastToExpire(versions))
			}
		}
	}
	return needed.firstToExpire()
}

func lastToExpire(certs []*x509.Certificate) *x509.Certificate {
	return slices.MaxFunc(certs, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
}

// warnOfExpiry logs that a needed certificate expires soon, and later that it has expired. The caller holds i.reading.
func (i *Identity) warnOfExpiry() {
	cert := i.firstToExpire(i.now.Load())
	left := time.Until(cert.NotAfter)
	text := "a certificate in use expires soon"
	if left < 0 {
		text = "a certificate in use has expired"
	}
	if left < min(warnBefore, cert.NotAfter.Sub(cert.NotBefore)/5) && i.expiries.due(text+string(cert.Signature)) {
		file := i.files.Cert
		if slices.ContainsFunc(i.now.Load().cas.certs, cert.Equal) {
			file = i.files.CA
		}
		i.log.Warn(text, "file", file, "subject", cert.Subject.String(), "until", cert.NotAfter)
	}
}

// usedCAs records by which CAs other ends were verified. It is safe for concurrent use.
type usedCAs struct {
	mu   sync.Mutex
	last map[string]caUse // by the CA's signature
}

type caUse struct {
	ca *x509.Certificate
	at time.Time
}

// note is a VerifyConnection of package tls that refuses nothing.
func (u *usedCAs) note(s tls.ConnectionState) error {
	if len(s.VerifiedChains) == 0 {
		return nil
	}
	ca := longestLived(s.VerifiedChains).top()
	u.mu.Lock()
	defer u.mu.Unlock()
	u.last[string(ca.Signature)] = caUse{ca, time.Now()}
	return nil
}

// recent returns the CAs that were used within neededFor, and forgets the others.
func (u *usedCAs) recent() (cas []*x509.Certificate) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for key, use := range u.last {
		if time.Since(use.at) > neededFor {
			delete(u.last, key)
		} else {
			cas = append(cas, use.ca)
		}
	}
	return cas
}

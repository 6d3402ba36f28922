package secure

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Policy says what the certificate of an Identity is for, and so which renewals are refused.
type Policy struct {
	// Usages are the roles of this end. With ServerAuth alone it serves clients. With ClientAuth too it is a node among nodes,
	// which verify it by the same CAs. Without any, a renewal is only checked for its dates and its key.
	Usages []x509.ExtKeyUsage
	// Hosts are the names by which other ends dial this one, as far as they are known.
	Hosts []string
	// Authority, if not nil, issues and renews a certificate for Hosts, in place of that of the files.
	Authority *Authority
	// NodeCA is the file with the CAs of the nodes, which may have signed the certificate for clients too; "" for none.
	NodeCA string
}

func (p *Policy) forNodes() bool { return slices.Contains(p.Usages, x509.ExtKeyUsageClientAuth) }

func (p *Policy) forClients() bool { return len(p.Usages) > 0 && !p.forNodes() }

// nodeCAs reads NodeCA. The identity of the raft port reports what is wrong with that file.
func (p *Policy) nodeCAs() []*x509.Certificate {
	cas, _ := (&Files{CA: p.NodeCA}).readCAs()
	return cas.certs
}

// checks returns the tests that need only the files. Each returns why other ends would refuse them. Each looks for one
// flaw, so that a flaw of the files in use excuses no other.
func (i *Identity) checks() []func(*material) error {
	checks := []func(*material) error{
		func(m *material) error { return checkDates(m.chain) },
		ofLeaf(checkKeySize), ofLeaf(checkDigest),
	}
	for _, usage := range i.policy.Usages {
		checks = append(checks, func(m *material) error { return i.checkUsage(m, usage) })
	}
	if i.policy.forClients() { // nodes verify with Go, and clients with any library
		checks = append(checks, ofCAs(checkKeySize), ofCAs(checkDigest), ofLeaf(checkServerAuth), ofCAs(checkServerAuth))
	}
	return append(checks, func(m *material) error {
		if len(hostsOf(m.pair.leaf())) == 0 {
			return errors.New("it names no host (subjectAltName)")
		}
		return nil
	})
}

// checkUsage verifies the chain for one role. Clients have CAs of their own, so for them the CAs of the chain count as trusted.
func (i *Identity) checkUsage(m *material, usage x509.ExtKeyUsage) error {
	roots, caFile := m.chain[1:], i.files.Cert
	switch {
	case i.policy.forNodes() && i.files.CA != "":
		roots, caFile = m.cas.certs, i.files.CA
	case len(roots) == 0:
		roots = m.chain
	}
	if err := checkDates(m.chain); err != nil {
		return err
	}
	_, err := verify(m.pair, roots, usage)
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.IncompatibleUsage {
		if usage == x509.ExtKeyUsageClientAuth {
			return errors.New("it is not valid for clients, which mTLS between nodes requires (extendedKeyUsage clientAuth)")
		}
		return errors.New("it is not valid for servers (extendedKeyUsage serverAuth)")
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("no CA in %s has signed it, or an intermediate CA is missing: its issuer is %s", caFile, m.chain.belowRoot().Issuer)
	}
	return err
}

// checkRenewal returns an error if fresh would be refused by an end that accepts old. A fault that both have is no reason to keep old.
func (i *Identity) checkRenewal(old, fresh *material) error {
	for _, b := range [][2]bundle{{old.pair.bundle, fresh.pair.bundle}, {old.cas, fresh.cas}} {
		if len(b[1].skipped) > len(b[0].skipped) {
			return errors.Join(b[1].skipped...)
		}
	}
	if i.policy.forClients() && !keepsACA(old.cas.certs, fresh.cas.certs) {
		return fmt.Errorf("%s has none of the valid CAs in use, so no client could connect: add the new CA first, and remove the old one later", i.files.CA)
	}
	for _, check := range i.checks() {
		if err := check(fresh); err != nil && check(old) == nil {
			return fmt.Errorf("%s: %w", i.files.Cert, err)
		}
	}
	// What follows may be a deliberate change, which is better than an expired certificate.
	if len(i.policy.Usages) == 0 || isExpiring(old.chain.firstToExpire()) {
		return nil
	}
	err := i.policy.checkHosts(old.pair.leaf(), fresh.pair.leaf())
	if err == nil && i.policy.forClients() {
		err = i.policy.checkIssuer(old, fresh)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", i.files.Cert, err)
	}
	return i.askPeers(old, fresh)
}

// isExpiring reports whether a certificate may have expired before the files are checked again.
func isExpiring(c *x509.Certificate) bool { return time.Until(c.NotAfter) < 2*checkEvery }

// keepsACA reports whether fresh has one of the valid CAs of old, or old has none.
func keepsACA(old, fresh []*x509.Certificate) bool {
	valid := func(cas []*x509.Certificate) chain {
		return slices.DeleteFunc(slices.Clone(cas), func(c *x509.Certificate) bool { return isExpiring(c) || checkDates(chain{c}) != nil })
	}
	return len(valid(old)) == 0 || slices.ContainsFunc(valid(old), valid(fresh).has)
}

// checkHosts returns an error if fresh lacks a name of old that is dialed. Where those are not known, any may be.
func (p *Policy) checkHosts(old, fresh *x509.Certificate) error {
	covered := func(c *x509.Certificate) []string {
		return slices.DeleteFunc(slices.Clone(p.Hosts), func(host string) bool { return c.VerifyHostname(host) != nil })
	}
	needed := covered(old)
	if len(needed) == 0 && len(covered(fresh)) == 0 {
		needed = hostsOf(old)
	}
	for _, host := range needed {
		if fresh.VerifyHostname(host) != nil {
			return fmt.Errorf("it is not valid for %s, unlike the certificate in use (subjectAltName)", host)
		}
	}
	return nil
}

func hostsOf(c *x509.Certificate) []string {
	hosts := slices.Clone(c.DNSNames)
	for _, ip := range c.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// checkIssuer returns an error if nothing suggests that clients trust the CA of fresh: it is not the CA of old, and no set of CAs that
// the node knows has both.
func (p *Policy) checkIssuer(old, fresh *material) error {
	sent := chainWithin(fresh.pair)
	if selfIssued(old.pair.leaf()) || sent.sharesRoot(chainWithin(old.pair)) {
		return nil
	}
	for _, roots := range [][]*x509.Certificate{fresh.cas.certs, p.nodeCAs(), nil} {
		_, errOld := verify(old.pair, roots, x509.ExtKeyUsageServerAuth)
		_, errFresh := verify(fresh.pair, roots, x509.ExtKeyUsageServerAuth)
		if errOld == nil && errFresh == nil {
			return nil
		}
	}
	return fmt.Errorf("clients may not trust it: it is from a different CA than the certificate in use, or an intermediate CA is "+
		"missing: its issuer is %s", sent.belowRoot().Issuer)
}

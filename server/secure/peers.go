package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"
)

// trialTimeout bounds a trial handshake with one address.
const trialTimeout = 2 * time.Second

// Peers are the other nodes, with which renewed files are tried before they are used. Only a handshake tells which certificate and
// CAs a peer has now: an open connection may be older than both.
type Peers struct {
	// Addresses returns the addresses of each other member by its id.
	Addresses func() map[string][]string
	Dial      func(ctx context.Context, addr string) (net.Conn, error)
}

var errUnreachable = errors.New("unreachable")

// askPeers returns an error if a peer connects with old and not with fresh. A change of CAs also waits until a quorum has answered.
func (i *Identity) askPeers(old, fresh *material) error {
	w := i.watcher.Load()
	if w == nil || w.peers == nil {
		return nil
	}
	addrs := w.peers.Addresses()
	nodes := slices.Sorted(maps.Keys(addrs))
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for n, node := range nodes {
		wg.Go(func() {
			errs[n] = w.peers.try(w.ctx, addrs[node], fresh)
			if isRefusal(errs[n]) && isRefusal(w.peers.try(w.ctx, addrs[node], old)) {
				errs[n] = nil // nothing is lost
			}
		})
	}
	wg.Wait()
	answered := 1
	for n, err := range errs {
		switch _, ours := errors.AsType[*tls.CertificateVerificationError](err); {
		case err == nil:
			answered++
		case ours:
			return fmt.Errorf("%s does not accept the certificate of node %s: keep its CA until that node has a new one", i.files.CA, nodes[n])
		case isRefusal(err):
			return fmt.Errorf("%s: node %s refuses it (%w): its CA file must have the CA first", i.files.Cert, nodes[n], err)
		}
	}
	dropsCA := slices.ContainsFunc(old.cas.certs, func(ca *x509.Certificate) bool { return !chain(fresh.cas.certs).has(ca) })
	if 2*answered <= len(nodes)+1 && (dropsCA || !sameCA(old.chain.top(), fresh.chain.top())) {
		return fmt.Errorf("%s with %s: a change of CA waits until a quorum of the nodes can be reached", i.files.Cert, i.files.CA)
	}
	return nil
}

func isRefusal(err error) bool { return err != nil && err != errUnreachable }

// try returns nil if a handshake succeeds at one of a node's addresses, the error if a certificate is refused, or errUnreachable.
func (p *Peers) try(ctx context.Context, addrs []string, m *material) error {
	result := errUnreachable
	for _, addr := range addrs {
		err := p.handshake(ctx, addr, m)
		if err == nil {
			return nil
		}
		_, ours := errors.AsType[*tls.CertificateVerificationError](err)
		_, otherName := errors.AsType[x509.HostnameError](err) // the fault of the address
		alert, ok := errors.AsType[*net.OpError](err)
		if ours && !otherName || ok && alert.Op == "remote error" {
			result = err
		}
	}
	return result
}

func (p *Peers) handshake(ctx context.Context, addr string, m *material) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	conn, err := p.Dial(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	config := m.forClient(host)
	// In TLS 1.3 a client's handshake ends before the server has verified its certificate.
	config.MaxVersion = tls.VersionTLS12
	return tls.Client(conn, config).HandshakeContext(ctx)
}

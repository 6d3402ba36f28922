package main

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/server/secure"
)

// identities are the certificates of a node, nil without TLS.
type identities struct{ clients, raft *secure.Identity }

// checkTLS returns an error if the TLS settings are incomplete, or if one of them has no effect.
func (c *config) checkTLS() error {
	asked := "" // by which flag
	for _, use := range []struct {
		flag  string
		addrs addrList
	}{{"--http-listen", c.HTTPListen}, {"--sentinel-listen", c.Sentinel}, {"--seats", c.Seats}, {"--listen", c.Listen}} {
		for _, addr := range use.addrs {
			if _, secured := secure.Address(addr); secured {
				asked = use.flag
			}
		}
	}
	switch {
	case asked != "" && (c.TLS.Cert == "" || c.TLS.Key == ""):
		return fmt.Errorf("%s has an address with tls://, which needs --tls-cert-file and --tls-key-file", asked)
	case asked == "" && c.TLS != secure.Files{}:
		return errors.New("--tls-cert-file, --tls-key-file and --tls-client-ca-file are for addresses that begin with tls://, and there is none")
	case c.TLSUsers && c.TLS.CA == "":
		return errors.New("--tls-certificate-users needs --tls-client-ca-file: without it clients show no certificate")
	case c.RaftTLS != secure.Files{} && (c.RaftTLS.Cert == "" || c.RaftTLS.Key == "" || c.RaftTLS.CA == ""):
		return errors.New("--raft-tls-cert-file, --raft-tls-key-file and --raft-tls-ca-file need one another")
	case c.RaftTLSOpen && c.RaftTLS == secure.Files{}:
		return errors.New("--raft-tls-optional needs --raft-tls-cert-file")
	}
	return nil
}

// identify reads the certificates.
func (c *config) identify(log *slog.Logger) error {
	server, client := x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth
	for _, i := range []struct {
		files  secure.Files
		id     **secure.Identity
		policy secure.Policy
	}{
		{c.TLS, &c.identities.clients, secure.Policy{Usages: []x509.ExtKeyUsage{server}, NodeCA: c.RaftTLS.CA}},
		{c.RaftTLS, &c.identities.raft, secure.Policy{Usages: []x509.ExtKeyUsage{server, client}, Hosts: c.raftHosts()}},
	} {
		if i.files.Cert == "" {
			continue
		}
		var err error
		if *i.id, err = i.policy.Open(i.files, log); err != nil {
			return usageError{err}
		}
	}
	if c.ClusterSecretOpen {
		log.Warn("the raft port also accepts nodes without the cluster secret: take --cluster-secret-optional away when all nodes have it")
	}
	if c.RaftTLSOpen {
		log.Warn("the raft port also speaks in the clear: take --raft-tls-optional away when all nodes have certificates")
	}
	return nil
}

// raftHosts returns the hosts by which other nodes dial this one.
func (c *config) raftHosts() (hosts []string) {
	addrs := []string{c.raftAddress()}
	for _, p := range c.Cluster {
		if p.id == c.NodeID {
			addrs = append(addrs, p.addr)
		}
	}
	for _, addr := range addrs {
		if host, _, err := net.SplitHostPort(addr); err == nil && !isWildcard(addr) {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

// watch renews the certificate for clients until ctx ends. The raft port watches its own.
func (i *identities) watch(ctx context.Context) {
	if i.clients != nil {
		i.clients.Watch(ctx, nil)
	}
}

// reload has all certificates read again, and doesn't wait for the other nodes that are asked about them.
func (i *identities) reload() {
	for _, id := range []*secure.Identity{i.clients, i.raft} {
		if id != nil {
			go id.Reload() // a refusal is logged
		}
	}
}

// register adds the metrics of the certificates.
func (i *identities) register(r prometheus.Registerer) {
	for port, id := range map[string]*secure.Identity{"clients": i.clients, "raft": i.raft} {
		if id == nil {
			continue
		}
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: certificateMetric, Help: certificateHelp, ConstLabels: prometheus.Labels{"port": port},
		}, func() float64 { return float64(id.NotAfter().UnixMilli()) / float64(time.Second/time.Millisecond) }))
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: refusedMetric, Help: refusedHelp, ConstLabels: prometheus.Labels{"port": port},
		}, func() float64 {
			if id.Refused() {
				return 1
			}
			return 0
		}))
	}
}

const (
	certificateMetric = "redfence_certificate_expiry_timestamp_seconds"
	certificateHelp   = "The earliest expiry of the certificate in use and of the CAs that it or clients need, in seconds since 1970; only with TLS."
	refusedMetric     = "redfence_certificate_renewal_refused"
	refusedHelp       = "1 while the node refuses the files of a certificate or its CAs and uses the previous ones; only with TLS."
)

// hasTerminal reports whether the process has a controlling terminal.
func hasTerminal() bool {
	tty, err := os.OpenFile("/dev/tty", os.O_RDWR, 0)
	if err != nil {
		return false
	}
	tty.Close()
	return true
}

// clientVerifier returns the function that verifies a client's certificates, nil if clients need none.
func (c *config) clientVerifier() func([]*x509.Certificate) bool {
	if c.TLS.CA == "" {
		return nil
	}
	return c.identities.clients.Verifies
}

package node

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/secure"
)

// certificates are those of a node's ports, nil without TLS.
type certificates struct{ clients, raft *secure.Identity }

// checkTLS returns an error if the TLS settings are incomplete, or if one of them has no effect.
func (c *Config) checkTLS() error {
	asked := "" // the flag with a tls:// address
	for _, use := range []struct {
		flag  string
		addrs []string
	}{{"--http-listen", c.HTTPListen}, {"--sentinel-listen", c.SentinelListen}, {"--seats", c.Seats}, {"--listen", c.Listen}} {
		if slices.ContainsFunc(use.addrs, address.HasTLS) {
			asked = use.flag
		}
	}
	switch {
	case asked != "" && (c.TLS.Cert == "" || c.TLS.Key == ""):
		return fmt.Errorf("%s has an address with tls://, which needs --tls-cert-file and --tls-key-file", asked)
	case asked == "" && c.TLS != secure.Files{}:
		return errors.New("--tls-cert-file, --tls-key-file and --tls-client-ca-file are for addresses that begin with tls://, and there is none")
	case c.TLSCertificateUsers && c.TLS.CA == "":
		return errors.New("--tls-certificate-users needs --tls-client-ca-file: without it clients send no certificate")
	case c.RaftTLS != secure.Files{} && (c.RaftTLS.Cert == "" || c.RaftTLS.Key == "" || c.RaftTLS.CA == ""):
		return errors.New("--raft-tls-cert-file, --raft-tls-key-file and --raft-tls-ca-file must be set together")
	case c.RaftTLSOptional && c.RaftTLS == secure.Files{}:
		return errors.New("--raft-tls-optional needs --raft-tls-cert-file")
	}
	return nil
}

func readCertificates(c *Config) (certs certificates, err error) {
	server, client := x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth
	for _, i := range []struct {
		files  secure.Files
		id     **secure.Identity
		policy secure.Policy
	}{
		{c.TLS, &certs.clients, secure.Policy{Usages: []x509.ExtKeyUsage{server}, NodeCA: c.RaftTLS.CA}},
		{c.RaftTLS, &certs.raft, secure.Policy{Usages: []x509.ExtKeyUsage{server, client}, Hosts: c.raftHosts()}},
	} {
		if i.files.Cert == "" {
			continue
		}
		if *i.id, err = i.policy.Open(i.files, c.Log); err != nil {
			return certs, err
		}
	}
	if c.ClusterSecretOptional {
		c.Log.Warn("raft port accepts nodes without the cluster secret; remove --cluster-secret-optional once all nodes have it")
	}
	if c.RaftTLSOptional {
		c.Log.Warn("raft port accepts connections without TLS; remove --raft-tls-optional once all nodes have certificates")
	}
	return certs, nil
}

// raftHosts returns the hosts by which other nodes dial this one.
func (c *Config) raftHosts() (hosts []string) {
	addrs := []string{c.raftAddress()}
	for _, p := range c.Cluster {
		if p.ID == c.NodeID {
			addrs = append(addrs, p.Addr)
		}
	}
	for _, addr := range addrs {
		if !address.IsWildcard(addr) {
			hosts = append(hosts, address.Host(addr))
		}
	}
	return hosts
}

// watch renews the certificate for clients until ctx ends. The raft port watches its own.
func (c certificates) watch(ctx context.Context) {
	if c.clients != nil {
		c.clients.Watch(ctx, nil)
	}
}

// reload reads all certificates again. It doesn't wait for the other nodes, which check the new ones.
func (c certificates) reload() {
	for _, id := range []*secure.Identity{c.clients, c.raft} {
		if id != nil {
			go func() { _ = id.Reload() }() // a refusal is logged
		}
	}
}

// register adds the metrics of the certificates.
func (c certificates) register(r prometheus.Registerer) {
	for port, id := range map[string]*secure.Identity{"clients": c.clients, "raft": c.raft} {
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

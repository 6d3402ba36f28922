package node

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/secure"
)

// certificates are those of a node's ports, nil without TLS.
type certificates struct{ clients, raft *secure.Identity }

// hostNameForm matches the names that a certificate can have.
var hostNameForm = regexp.MustCompile(`^(\*\.)?[\w-]+(\.[\w-]+)*$`)

func isHost(s string) bool { return hostNameForm.MatchString(s) || net.ParseIP(s) != nil }

// flagWithTLS returns a flag that has an address with tls://, or "".
func (c *Config) flagWithTLS() (flag string) {
	for _, use := range []struct {
		flag  string
		addrs []string
	}{{"--http-listen", c.HTTPListen}, {"--sentinel-listen", c.SentinelListen}, {"--seats", c.Seats}, {"--listen", c.Listen}} {
		if slices.ContainsFunc(use.addrs, address.HasTLS) {
			flag = use.flag
		}
	}
	return flag
}

// checkTLS returns an error if the TLS settings are incomplete, or if one of them has no effect.
func (c *Config) checkTLS() error {
	asked := c.flagWithTLS()
	if i := slices.IndexFunc(c.TLSNames, func(name string) bool { return !isHost(name) }); i >= 0 {
		return fmt.Errorf("--tls-names %q: expected a host name in ASCII or an IP address, without a port", c.TLSNames[i])
	}
	switch {
	case asked != "" && (c.TLS.Cert == "") != (c.TLS.Key == ""):
		return errors.New("--tls-cert-file and --tls-key-file must be set together")
	case len(c.TLSNames) > 0 && (asked == "" || c.TLS.Cert != ""):
		return errors.New("--tls-names is for the certificate that a node issues: it needs an address with tls://, and no --tls-cert-file")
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
	certs.clients, err = c.clientIdentity()
	if err != nil {
		return certs, err
	}
	if c.RaftTLS.Cert != "" {
		policy := secure.Policy{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}, Hosts: c.raftHosts()}
		certs.raft, err = policy.Open(c.RaftTLS, c.Log)
		if err != nil {
			return certs, err
		}
	}
	if c.ClusterSecretOptional {
		c.Log.Warn("raft port accepts nodes without the cluster secret; remove --cluster-secret-optional once all nodes have it")
	}
	if c.RaftTLSOptional {
		c.Log.Warn("raft port accepts nodes without a certificate; remove --raft-tls-optional once all nodes have certificates")
	}
	return certs, nil
}

// clientIdentity returns the certificate of the addresses with tls://, nil if there is none. Without files, the node issues it.
func (c *Config) clientIdentity() (id *secure.Identity, err error) {
	policy := secure.Policy{Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, NodeCA: c.RaftTLS.CA}
	switch asked := c.flagWithTLS(); {
	case asked == "":
		return nil, nil
	case c.TLS.Cert != "":
	case len(c.ClusterSecrets) == 0:
		return nil, fmt.Errorf("%s has an address with tls://, which needs --cluster-secret-file, or --tls-cert-file and --tls-key-file", asked)
	default:
		policy.Authority, err = secure.NewAuthority(c.ClusterSecrets[0])
		if err != nil {
			return nil, fmt.Errorf("%s has an address with tls://, and there is no --tls-cert-file: %w", asked, err)
		}
		policy.Hosts = c.clientHosts()
	}
	return policy.Open(c.TLS, c.Log)
}

// clientHosts returns the hosts by which clients may dial this node.
func (c *Config) clientHosts() []string {
	own, _ := os.Hostname() // "" is left out below
	hosts := slices.Concat([]string{"localhost", "127.0.0.1", "::1", own}, c.raftHosts(), c.TLSNames)
	for _, addr := range slices.Concat(c.Listen, c.Seats, c.SentinelListen, c.HTTPListen, c.Advertise, c.SeatsAdvertise, c.SentinelAdvertise, c.HTTPAdvertise) {
		if !address.IsWildcard(addr) {
			hosts = append(hosts, strings.TrimSuffix(address.Host(addr), "."))
		}
	}
	slices.Sort(hosts)
	return slices.DeleteFunc(slices.Compact(hosts), func(host string) bool { return !isHost(host) })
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

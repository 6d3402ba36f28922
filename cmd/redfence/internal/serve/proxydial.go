package serve

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/direct"
	"github.com/redfence/redfence/server/secure"
)

// firstConnectMax is how long the first attempt of a TCP connection may take. Each further one has twice the time.
const firstConnectMax = 500 * time.Millisecond

// caCheckEvery is how often --cacert is checked for a change.
const caCheckEvery = time.Second

// nodeKeepAlive finds a dead connection that the proxy keeps whatever its probes say, such as one with an ephemeral lock, and keeps NAT
// from forgetting an idle one. All its packets fit into the 10 s of setUserTimeout, after which one lost packet closes the connection.
var nodeKeepAlive = net.KeepAliveConfig{Enable: true, Idle: 4 * time.Second, Interval: 2 * time.Second, Count: 3}

// nodeDialer connects a proxy to its nodes. It is safe for concurrent use.
type nodeDialer struct {
	caFile string // "" for the system's CAs
	caText []byte // as watchCA last saw it
	log    *slog.Logger
	tls    atomic.Pointer[tls.Config] // nil for none
}

// newNodeDialer returns an error if it can't read the certificates for the nodes.
func newNodeDialer(c *settings.Proxy, log *slog.Logger) (*nodeDialer, error) {
	d := &nodeDialer{caFile: c.NodeTLS.CA, log: log}
	if !c.Nodes.TLS {
		return d, nil
	}
	d.caText, _ = secure.ReadText(d.caFile) // first, so that no change is missed; Outgoing reports an error
	config, err := secure.Outgoing(c.NodeTLS)
	d.tls.Store(config)
	return d, err
}

// watchCA reloads the CAs whenever their file changes, until ctx ends. The client certificate is read for each connection.
func (d *nodeDialer) watchCA(ctx context.Context) {
	if d.caFile == "" {
		return
	}
	for checks := time.Tick(caCheckEvery); ctx.Err() == nil; <-checks {
		text, _ := secure.ReadText(d.caFile) // reloadCA reports an error
		if !bytes.Equal(text, d.caText) {
			d.caText = text
			d.reloadCA()
		}
	}
}

// reloadCA reads the CAs for new connections. It keeps the old ones if the file has none.
func (d *nodeDialer) reloadCA() {
	if d.caFile == "" {
		return
	}
	fresh, err := secure.Outgoing(secure.Files{CA: d.caFile})
	if err != nil {
		d.log.Error("failed to reload --cacert, still using the old CAs", "error", err)
		return
	}
	config := d.tls.Load().Clone()
	config.RootCAs = fresh.RootCAs
	d.tls.Store(config)
	d.log.Info("reloaded --cacert", "file", d.caFile)
}

// dial is proxy.Config.Dial.
func (d *nodeDialer) dial(ctx context.Context, name, addr string) (net.Conn, error) {
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		return new(net.Dialer).DialContext(ctx, "unix", path)
	}
	dialer := net.Dialer{KeepAliveConfig: nodeKeepAlive, Control: setUserTimeout}
	conn, err := connectSoon(ctx, dialer.DialContext, addr)
	config := d.tls.Load()
	if err != nil || config == nil {
		return conn, err
	}
	config = config.Clone()
	config.ServerName = address.Host(name)
	secured := secure.Client(conn, direct.Conn(conn), config)
	if err := secured.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, withRemedy(err)
	}
	return secured, nil
}

// withRemedy adds the cause and the remedy to an error about a node's certificate. It returns other errors unchanged.
func withRemedy(err error) error {
	if mismatch, ok := errors.AsType[x509.HostnameError](err); ok {
		return fmt.Errorf("the node's certificate lacks %s: add it to the node's --tls-names, or to the certificate of its --tls-cert-file (%w)",
			mismatch.Host, mismatch)
	}
	if unknown, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("the proxy doesn't trust the node's CA: give --cacert the output of redfence cluster ca, or your own CA (%w)", unknown)
	}
	return err
}

// connectSoon opens a TCP connection. If that takes long it tries another source port, since a firewall or one of several paths may drop
// the packets of a single connection.
func connectSoon(ctx context.Context, dial func(ctx context.Context, network, addr string) (net.Conn, error), addr string) (net.Conn, error) {
	for limit := firstConnectMax; ; limit *= 2 {
		attempt, cancel := context.WithTimeout(ctx, limit)
		conn, err := dial(attempt, "tcp", addr)
		cancel()
		if failed, ok := errors.AsType[net.Error](err); !ok || !failed.Timeout() || ctx.Err() != nil {
			return conn, err
		}
	}
}

// resolveNode is proxy.Config.Resolve.
func resolveNode(ctx context.Context, name string) ([]string, error) {
	host, port, err := net.SplitHostPort(name)
	if err != nil || host == "" || strings.HasPrefix(name, "unix:") {
		return []string{name}, nil
	}
	addrs, err := net.DefaultResolver.LookupHost(ctx, host)
	for i, ip := range addrs {
		addrs[i] = net.JoinHostPort(ip, port)
	}
	return addrs, err
}

package serve

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/direct"
	"github.com/redfence/redfence/server/secure"
)

// nodeKeepAlive finds a dead connection that the proxy keeps whatever its probes say, such as one with an ephemeral lock, and keeps NAT
// from forgetting an idle one.
var nodeKeepAlive = net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 3 * time.Second, Count: 3}

// nodeDialer connects a proxy to its nodes. It is safe for concurrent use.
type nodeDialer struct {
	settings *settings.Proxy
	tls      atomic.Pointer[tls.Config] // nil for none
}

// loadTLS reads the certificates for the nodes.
func (d *nodeDialer) loadTLS() error {
	if !d.settings.Nodes.TLS {
		return nil
	}
	config, err := secure.Outgoing(d.settings.NodeTLS)
	if err == nil {
		d.tls.Store(config)
	}
	return err
}

// dial is proxy.Config.Dial.
func (d *nodeDialer) dial(ctx context.Context, name, addr string) (net.Conn, error) {
	dialer := net.Dialer{KeepAliveConfig: nodeKeepAlive}
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		return dialer.DialContext(ctx, "unix", path)
	}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	config := d.tls.Load()
	if err != nil || config == nil {
		return conn, err
	}
	config = config.Clone()
	config.ServerName = address.Host(name)
	secured := secure.Client(conn, direct.Conn(conn), config)
	if err := secured.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, err
	}
	return secured, nil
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

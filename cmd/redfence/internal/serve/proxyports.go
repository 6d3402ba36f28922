package serve

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/proxy"
	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/internal/web"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/lobby"
	"github.com/redfence/redfence/server/secure"
)

const (
	// proxyHTTPMax bounds the HTTP connections of a proxy.
	proxyHTTPMax = 64
	// proxyReadyWait is how long /readyz waits for a probe. Kubernetes waits for a second by default.
	proxyReadyWait = 800 * time.Millisecond
)

// proxyPort is a listener of a proxy.
type proxyPort struct {
	net.Listener
	flag string
	seat int
	tls  *tls.Config // nil for none
}

type proxyPorts []proxyPort

// openProxyPorts opens all listeners, or none.
func openProxyPorts(c *settings.Proxy, log *slog.Logger) (ports proxyPorts, err error) {
	var id *secure.Identity
	if c.TLS.Cert != "" {
		if id, err = secure.Open(c.TLS, log, x509.ExtKeyUsageServerAuth); err != nil {
			return nil, exit.Usagef("%w", err)
		}
	}
	var sockets []string
	if c.UnixSocket != "" {
		sockets = []string{"unix:" + c.UnixSocket}
	}
	for _, use := range []struct {
		flag  string
		addrs []string
	}{{"listen", c.Listen}, {"unix-socket", sockets}, {"seats", c.Seats}, {"http-listen", c.HTTPListen}} {
		for i, addr := range use.addrs {
			p := proxyPort{flag: use.flag}
			if use.flag == "seats" {
				p.seat = i + 1
			}
			if address.HasTLS(addr) {
				p.tls = id.ForServer(use.flag == "http-listen")
			}
			if p.Listener, err = server.Listen(address.Plain(addr)); err != nil {
				for _, open := range ports {
					open.Close()
				}
				if errors.Is(err, syscall.EADDRINUSE) {
					err = fmt.Errorf("%w: stop the process that listens there, or give another address", err)
				}
				return nil, fmt.Errorf("--%s: %w", use.flag, err)
			}
			ports = append(ports, p)
		}
	}
	return ports, nil
}

// addrs returns the addresses of some flags' ports, for the log.
func (ps proxyPorts) addrs(flags ...string) string {
	var list []string
	for _, p := range ps {
		if addr := p.Addr().String(); slices.Contains(flags, p.flag) && p.tls != nil {
			list = append(list, secure.Scheme+addr)
		} else if slices.Contains(flags, p.flag) {
			list = append(list, addr)
		}
	}
	return address.List(list)
}

// serve serves all ports in the background. The proxy closes those of its clients, and stop the others.
func (ps proxyPorts) serve(p *proxy.Proxy, log *slog.Logger) (stop func()) {
	endpoints := &web.Endpoints{
		Registry: prometheus.NewRegistry(), Lobby: lobby.New(proxyHTTPMax), Log: ratelog.New(log), IsFull: p.IsFull,
		Ready: func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, proxyReadyWait)
			defer cancel()
			return p.Ready(ctx)
		},
	}
	endpoints.Registry.MustRegister(p, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	http := endpoints.Server()
	for _, port := range ps {
		if port.flag != "http-listen" {
			go p.Serve(port.Listener, port.seat, port.tls)
			continue
		}
		ln := endpoints.Listener(port.Listener)
		if port.tls != nil {
			ln = tls.NewListener(ln, port.tls)
		}
		go func() { _ = http.Serve(ln) }() // it retries after temporary errors, and returns one after Close
	}
	return func() {
		_ = http.Close() // the process ends
		for _, port := range ps {
			port.Close() // removes a Unix socket's file, which the process might not live to do in the background
		}
	}
}

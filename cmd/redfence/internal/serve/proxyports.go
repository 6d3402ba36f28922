package serve

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/internal/lobby"
	"github.com/redfence/redfence/internal/ratelog"
	"github.com/redfence/redfence/internal/web"
	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/proxy"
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

// openProxyPorts opens all listeners of the settings, or none. With --cert, which may log its clients in, the umask restricts the socket.
func openProxyPorts(c *settings.Proxy, log *slog.Logger) (ports proxyPorts, err error) {
	for flag, addrs := range map[string][]string{"listen": c.Listen, "seats": c.Seats, "http-listen": c.HTTPListen} {
		for _, addr := range addrs {
			if err := address.CheckListen(addr); err != nil {
				return nil, exit.Usagef("--%s %w", flag, err)
			}
		}
	}
	var id *secure.Identity
	if c.TLS.Cert != "" {
		id, err = secure.Open(c.TLS, log, x509.ExtKeyUsageServerAuth)
		if err != nil {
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
	}{{"listen", distinct(c.Listen)}, {"unix-socket", sockets}, {"seats", c.Seats}, {"http-listen", distinct(c.HTTPListen)}} {
		for i, addr := range use.addrs {
			p := proxyPort{flag: use.flag}
			if use.flag == "seats" {
				p.seat = i + 1
			}
			if address.HasTLS(addr) {
				p.tls = id.ForServer(use.flag == "http-listen")
			}
			p.Listener, err = listen(address.Plain(addr), c.NodeTLS.Cert == "")
			if err != nil {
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
	return slices.Concat(ports, ports.onIPv6(c.Nodes.Addrs, log), openHealthSocket(log)), nil
}

// distinct returns each address once. localhost counts as 127.0.0.1.
func distinct(addrs []string) (list []string) {
	for _, addr := range addrs {
		if address.Host(addr) == "localhost" {
			addr = address.With(addr, "127.0.0.1", address.Port(addr))
		}
		if !slices.Contains(list, addr) {
			list = append(list, addr)
		}
	}
	return list
}

// listen is server.Listen. If forAll is true, all local users may open a Unix socket, as they may a loopback port.
func listen(addr string, forAll bool) (net.Listener, error) {
	ln, err := server.Listen(addr)
	path, isSocket := strings.CutPrefix(addr, "unix:")
	if err != nil || !forAll || !isSocket || strings.HasPrefix(path, "@") { // an abstract socket has no file
		return ln, err
	}
	if err := os.Chmod(path, 0o666); err != nil {
		ln.Close()
		return nil, err
	}
	return ln, nil
}

// onIPv6 opens each port of 127.0.0.1 on ::1 too, since some drivers try only the first address of localhost. It leaves out those that it
// can't open, as on a host without IPv6, and the addresses of nodes, which may be down.
func (ps proxyPorts) onIPv6(nodes []string, log *slog.Logger) (more proxyPorts) {
	for _, p := range ps {
		port, isLoopback := strings.CutPrefix(p.Addr().String(), "127.0.0.1:")
		addr := "[::1]:" + port
		isOpen := slices.ContainsFunc(ps, func(other proxyPort) bool { return other.Addr().String() == addr })
		if !isLoopback || isOpen || slices.Contains(nodes, addr) {
			continue
		}
		ln, err := net.Listen("tcp", addr)
		if err == nil {
			more = append(more, proxyPort{ln, p.flag, p.seat, p.tls})
		} else if errors.Is(err, syscall.EADDRINUSE) {
			log.Warn("another process has this port on ::1, and clients of localhost may reach it instead of the proxy", "address", addr)
		}
	}
	return more
}

// openHealthSocket returns the port for the image's health check, or none outside the image. The proxy runs without it if it must.
func openHealthSocket(log *slog.Logger) proxyPorts {
	path := os.Getenv(settings.HealthSocketVariable)
	if path == "" {
		return nil
	}
	ln, err := server.Listen("unix:" + path)
	if err != nil {
		log.Warn("failed to open the socket for redfence health", "error", err)
		return nil
	}
	return proxyPorts{{Listener: ln, flag: "http-listen"}}
}

// addrs returns the addresses of some flags' ports, for the log.
func (ps proxyPorts) addrs(flags ...string) string {
	var list []string
	for _, p := range ps {
		if addr := p.Addr().String(); slices.Contains(flags, p.flag) && p.tls != nil {
			list = append(list, address.Scheme+addr)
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

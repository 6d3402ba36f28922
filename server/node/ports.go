package node

import (
	"errors"
	"fmt"
	"net"
	"syscall"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server"
)

// Addrs has the addresses of a node's ports, in the order and the form of its Config.
type Addrs struct {
	Shared   []string // Listen, then the path of UnixSocket
	Seats    []string
	Sentinel []string
	HTTP     []string
	Raft     string
}

// The kinds of port, by the names of their flags.
const (
	sharedPort   = "listen"
	unixPort     = "unix-socket"
	seatPort     = "seats"
	sentinelPort = "sentinel-listen"
	httpPort     = "http-listen"
)

// port is an open listener.
type port struct {
	net.Listener
	kind  string
	space uint8 // the keyspace that it serves
	tls   bool
}

// ports are the listeners of a node, except the raft port. They are opened before its data, so that an address in use is reported at once.
type ports []port

func openPorts(c *Config) (open ports, err error) {
	var sockets []string
	if c.UnixSocket != "" {
		sockets = []string{"unix:" + c.UnixSocket}
	}
	for _, use := range []struct {
		kind  string
		addrs []string
	}{{sharedPort, c.Listen}, {unixPort, sockets}, {seatPort, c.Seats}, {sentinelPort, c.SentinelListen}, {httpPort, c.HTTPListen}} {
		for i, addr := range use.addrs {
			p := port{kind: use.kind, space: fsm.SharedSpace, tls: address.HasTLS(addr)}
			if use.kind == seatPort {
				p.space = uint8(i + 1)
			}
			p.Listener, err = server.Listen(address.Plain(addr))
			if err != nil {
				open.close()
				if errors.Is(err, syscall.EADDRINUSE) {
					err = fmt.Errorf("%w: stop the process that listens there, or give another address", err)
				}
				return nil, fmt.Errorf("--%s: %w", use.kind, err)
			}
			if use.kind != httpPort && p.Addr().Network() == "tcp" {
				p.Listener = newPausable(p.Listener)
			}
			open = append(open, p)
		}
	}
	return open, nil
}

func (ps ports) close() {
	for _, p := range ps {
		_ = p.Close() // the server may have closed it
	}
}

// pause makes the TCP ports for Redis clients refuse new connections, or accept them again.
func (ps ports) pause(paused bool) {
	for _, p := range ps {
		if ln, ok := p.Listener.(*pausable); ok {
			ln.pause(paused)
		}
	}
}

func (ps ports) addrs() (a Addrs) {
	lists := map[string]*[]string{sharedPort: &a.Shared, unixPort: &a.Shared, seatPort: &a.Seats, sentinelPort: &a.Sentinel, httpPort: &a.HTTP}
	for _, p := range ps {
		addr := p.Addr().String()
		if p.tls {
			addr = address.Scheme + addr
		}
		*lists[p.kind] = append(*lists[p.kind], addr)
	}
	return a
}

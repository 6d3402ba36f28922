package sim

import (
	"context"
	"io"
	"net"
	"syscall"
	"testing"
	"time"
)

// blockage is a dial to a node that serves only its old connections.
type blockage func(context.Context) (net.Conn, error)

var blockages = map[string]blockage{
	"refused": func(context.Context) (net.Conn, error) { return nil, syscall.ECONNREFUSED },
	"dropped": func(ctx context.Context) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	},
	"closed": func(context.Context) (net.Conn, error) {
		conn, other := net.Pipe()
		return conn, other.Close()
	},
	"never accepted": func(context.Context) (net.Conn, error) {
		conn, other := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, other) }() // it ends with conn
		return conn, nil
	},
}

// renewBesideContenders renews a lock for 15 s, while another client tries it twice a second, each time on a new connection.
func (s *scene) renewBesideContenders(holder *wire, limit time.Duration) {
	for range 30 {
		contender := s.connect()
		defer contender.Close()
		contender.send("SET door rival NX")
		time.Sleep(500 * time.Millisecond)
		s.within(limit, func() { holder.do("PEXPIRE door 10000", "1") })
	}
}

// TestProxyLeavesABlockedNode also checks that the proxy returns only after the node accepts connections again.
func TestProxyLeavesABlockedNode(t *testing.T) {
	for name, block := range blockages {
		t.Run(name, func(t *testing.T) {
			withProxy(t, func(s *scene) {
				holder := s.connect()
				holder.do("SET door me PX 10000", "OK")
				s.proxy.blocked.Store(s.first.addr, block)
				s.renewBesideContenders(holder, 2*time.Second)
				s.connect().do("GET door", "me")
				if moves := s.proxy.moves(); moves > 2 || s.proxy.node() == s.first { // the third node may have answered first
					s.t.Errorf("after %d moves the proxy is on %s", moves, s.proxy.node().id)
				}
				s.proxy.blocked.Clear()
				time.Sleep(returnTime)
				s.until("the proxy is back", func() bool { return s.proxy.node() == s.first })
			})
		})
	}
}

// returnTime is how long a preferred node must be ready.
const returnTime = 10 * time.Second

// TestProxyServesAHolderBesideBlockedNodes: no node accepts a connection, so a move would cost the holder its own.
func TestProxyServesAHolderBesideBlockedNodes(t *testing.T) {
	for _, name := range []string{"refused", "dropped", "closed"} {
		t.Run(name, func(t *testing.T) {
			withProxy(t, func(s *scene) {
				holder := s.connect()
				holder.do("SET door me PX 10000", "OK")
				for _, n := range s.nodes {
					s.proxy.blocked.Store(n.addr, blockages[name])
				}
				s.renewBesideContenders(holder, 4*time.Second)
				s.proxy.blocked.Clear()
				s.connect().do("GET door", "me")
			})
		})
	}
}

package sim

import (
	"context"
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/relay"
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

// TestProxyReturnsToNoBlockedNode: the preferred node answers probes on its old connection. A return would cost the holder its link.
func TestProxyReturnsToNoBlockedNode(t *testing.T) {
	withProxy(t, func(s *scene) {
		s.first.crash()
		holder := s.connect()
		holder.do("SET door me PX 10000", "OK")
		s.first.start()
		time.Sleep(returnTime / 2)
		for _, n := range s.nodes {
			s.proxy.blocked.Store(n.addr, blockages["dropped"])
		}
		for range 20 {
			time.Sleep(time.Second)
			s.within(time.Second, func() { holder.do("PEXPIRE door 10000", "1") })
		}
	})
}

// TestKillReachesAMovingSubscriber: its former link is open, and the next one can't connect yet. A waiter of portalocker kills a holder
// that doesn't answer, and takes the lock at once.
func TestKillReachesAMovingSubscriber(t *testing.T) {
	withSubscriptions(t, func(s *scene) {
		holder, killer := s.connect(), s.dial("10.0.2.1", s.first.addr)
		holder.do("PUBSUB NUMSUB door; SUBSCRIBE door", "[door 0]; [subscribe")
		time.Sleep(2 * time.Second)
		for _, n := range s.nodes {
			s.proxy.blocked.Store(n.addr, blockages["dropped"])
		}
		s.split(s.first.host)
		s.until("the proxy has moved", func() bool { return s.proxy.node() != s.first })
		killer.do("CLIENT KILL TYPE pubsub", "1")
		s.within(100*time.Millisecond, func() { holder.expect("closed") })
	})
}

// TestCountOutwaitsAProxyThatMissedARestart: a proxy that is cut off sees no link close, and keeps its holders for relay.CountedTime.
func TestCountOutwaitsAProxyThatMissedARestart(t *testing.T) {
	withSubscriptions(t, func(s *scene) {
		s.admin.do("PUBSUB NUMSUB door", "[door 0]")
		crashed := time.Now()
		s.first.crash()
		s.first.start()
		s.admin.do("PUBSUB NUMSUB door", "[door 0]")
		if took := time.Since(crashed); took < relay.CountedTime {
			s.t.Errorf("the count left out the node's former subscribers after %v", took)
		}
	})
}

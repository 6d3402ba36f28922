package sim

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/testenv/resptest"
	"github.com/redfence/redfence/server/proxy"
)

// TestRelayGrantsNothing: a client that speaks the proxy's protocol itself needs its login and its rights.
func TestRelayGrantsNothing(t *testing.T) {
	withProxy(t, func(s *scene) {
		s.admin.do("ACL SETUSER app on >secret ~* +get; ACL SETUSER default >secret", "OK; OK")
		time.Sleep(time.Second)
		at := s.first.replica.Position()
		state := func(db, flags int64, user, password string) string {
			return string(reply.Append(nil, reply.List(append(
				[]reply.Value{reply.Integer(db), reply.Integer(flags)}, reply.Strings([]string{user, password, "", "", ""}).Elems...)...)))
		}
		round := relay.Round{Tag: fsm.Tag{Attempt: 1, Since: at.Applied}, Commands: 1, Tagged: 1}
		for _, c := range []struct{ cluster, seat, state, want string }{
			{at.Cluster, "0", "", "-NOAUTH"},
			{at.Cluster, "0", state(0, 1, "app", "secret"), "-NOPERM"},
			{at.Cluster, "0", state(0, 1, "app", "wrong"), "WRONGPASS"},
			{at.Cluster, "0", state(3, 1, "app", "secret"), "'select' command (the proxy"},
			{at.Cluster, "0", "junk", "@E"},
			{at.Cluster, "4", "", "has 3 seats"},
			{"another", "0", state(0, 1, "default", "secret"), ""},
		} {
			w := s.dial("10.0.2.1", s.first.addr)
			request := resptest.Command("RELAY", "HELLO", c.cluster, c.seat, "3", c.state, "", "") + resptest.Command("RELAY", "ROUND", round.Encode())
			if _, err := w.Write([]byte(request + resptest.Command("INCR", "n"))); err != nil {
				s.t.Fatal(err)
			}
			got := make([]byte, 1000)
			if n, _ := w.Read(got); !strings.Contains(string(got[:n]), c.want) {
				s.t.Errorf("%+v: got %q", c, got[:n])
			}
		}
		s.admin.do("GET n; RELAY HELLO a 0 0 b c d; RELAY ROUND x; RELAY PIN; RELAY REFUSE x; relay READY", "nil"+strings.Repeat("; -ERR unknown command", 5))
		if entries := s.first.replica.Position().Applied - at.Applied; entries > 0 {
			s.t.Errorf("%d entries", entries)
		}
	})
}

// serveOther starts a further proxy on a port of the scene's proxy's host. Its clients connect to the returned address.
func (s *scene) serveOther(cfg proxy.Config, seat int) (addr string, stop func()) {
	cfg.Dial, cfg.Log = s.proxy.dial, s.timeline.Logger()
	p, addr := proxy.New(cfg), s.proxy.host+":7000"
	ln, err := s.net.Listen(addr)
	if err != nil {
		s.t.Fatal(err)
	}
	go p.Serve(ln, seat, nil)
	ended, cancel := context.WithCancel(s.t.Context())
	cancel()
	return addr, func() { _ = p.Shutdown(ended) } // no round is in flight
}

// TestProxyNeedsAllSeats: a majority of two seats need not overlap with one of three.
func TestProxyNeedsAllSeats(t *testing.T) {
	withProxy(t, func(s *scene) {
		addr, stop := s.serveOther(proxy.Config{Nodes: []string{s.first.addr}, Seats: 1}, 1)
		defer stop()
		s.dial("10.0.1.100", addr).do("SET door me NX", "-ERR the cluster has 3 seats; closed")
		p := proxy.New(proxy.Config{Nodes: []string{s.first.addr}, Seats: 2, Dial: s.proxy.dial, Log: s.timeline.Logger()})
		if err := p.Ready(s.t.Context()); err == nil || !strings.Contains(err.Error(), "--seats") {
			s.t.Errorf("its readiness is %v", err)
		}
		if err := p.Shutdown(s.t.Context()); err != nil {
			s.t.Error(err)
		}
	})
}

// TestProxySkipsASeat: its first address is a seat of a node by mistake.
func TestProxySkipsASeat(t *testing.T) {
	withProxy(t, func(s *scene) {
		addr, stop := s.serveOther(proxy.Config{Nodes: []string{s.first.seatAddr, s.second.addr}}, 0)
		defer stop()
		s.dial("10.0.1.100", addr).do("INCR n", "1")
		s.admin.do("GET n", "1")
	})
}

func TestProxyRefusesAtItsLimits(t *testing.T) {
	withProxy(t, func(s *scene) {
		addr, stop := s.serveOther(proxy.Config{Nodes: []string{s.first.addr}, MaxClients: 1}, 0)
		defer stop()
		w := s.dial("10.0.1.100", addr)
		w.do("MULTI; SET k "+strings.Repeat("x", fsm.CommandMax+1)+"; EXEC; PING", "OK; -ERR; -EXECABORT; PONG")
		s.dial("10.0.1.100", addr).expect("-ERR max number of clients; closed")
		if _, err := w.Write([]byte("PING\r\n*x\r\n")); err != nil {
			s.t.Fatal(err)
		}
		w.expect("PONG; -ERR Protocol error; closed")
	})
}

// TestProxyFollowsAName takes the nearest of a name's addresses, and looks the name up again.
func TestProxyFollowsAName(t *testing.T) {
	withProxy(t, func(s *scene) {
		var addrs atomic.Pointer[[]string]
		resolve := func(context.Context, string) ([]string, error) {
			if list := addrs.Load(); list != nil {
				return *list, nil
			}
			return nil, &net.DNSError{Err: "no such host", Name: "nodes"}
		}
		addr, stop := s.serveOther(proxy.Config{Nodes: []string{"nodes:6379"}, Resolve: resolve}, 0)
		defer stop()
		w := s.dial("10.0.1.100", addr)
		w.send("PING")
		if got := w.read(); !strings.HasPrefix(got, "-CLUSTERDOWN") || !strings.Contains(got, "nodes:6379: lookup nodes: no such host") {
			s.t.Errorf("got %q", got)
		}
		s.net.Delay(s.proxy.host, s.first.host, 20*time.Millisecond)
		addrs.Store(&[]string{s.first.addr, s.second.addr})
		time.Sleep(2 * time.Second)
		w.send("CLIENT INFO")
		if info := w.read(); !strings.Contains(info, "laddr="+s.second.host) {
			s.t.Errorf("connected to %s", info)
		}
	})
}

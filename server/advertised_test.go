package server

import (
	"net"
	"strings"
	"testing"

	"github.com/redfence/redfence/server/replica"
)

// serveAlone serves a cluster of one node, whose recorded address is the first advertised one.
func serveAlone(t *testing.T, cfg Config) *testServer {
	cfg.NodeID = "n1"
	ts := serveFake(t, cfg)
	ts.fake.setStatus(replica.Status{Node: "n1", Role: replica.RoleLeader, Leader: "n1", Cluster: "c", Members: []replica.MemberStatus{
		{Node: "n1", Voter: true, Leader: true, Client: cfg.Advertised[0]},
	}})
	return ts
}

// The commands of an operator follow the addresses in the status, with the TLS settings of their first connection.
func TestStatusHasAddressesOfTheConnectionsKind(t *testing.T) {
	want, other := "[2001:db8::1]:7001", "tls://[2001:db8::1]:7101"
	if *overTLS {
		want, other = other, want
	}
	c := dial(t, serveAlone(t, Config{Advertised: []string{other, want}}).addr)
	for _, command := range []string{"REDFENCE STATUS", "INFO"} {
		if got := c.do(command); !strings.Contains(got, want) || strings.Contains(got, other) {
			t.Errorf("%s should have %s: %s", command, want, got)
		}
	}
}

// containerListener accepts connections that seem to have arrived at the address of a container.
type containerListener struct{ net.Listener }

func (l containerListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return containerConn{conn}, err
}

type containerConn struct{ net.Conn }

func (containerConn) LocalAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(172, 18, 0, 2), Port: 6379}
}

// A loopback address is reported to a client of another interface only if an operator has advertised it.
func TestAdvertisedLoopbackAddressIsKept(t *testing.T) {
	for exact, want := range map[bool]string{true: "127.0.0.1:6479", false: "172.18.0.2:6479"} {
		ts := serveAlone(t, Config{Advertised: []string{"127.0.0.1:6479"}, ExactAddresses: exact})
		addr := listenWith(t, func(ln net.Listener) error { return ts.serveTest(containerListener{ln}, 0) })
		if got := dial(t, addr).do("CLUSTER NODES"); !strings.Contains(got, want) {
			t.Errorf("with exact addresses %t: got %s, want %s", exact, got, want)
		}
		subscriber := dial(t, addr)
		subscriber.do("SUBSCRIBE +switch-master")
		ts.LeaderChanged()
		if got := subscriber.read(); !strings.HasSuffix(got, " "+strings.Replace(want, ":", " ", 1)+"\r\n") {
			t.Errorf("with exact addresses %t: got the announcement %q, want %s", exact, got, want)
		}
	}
}

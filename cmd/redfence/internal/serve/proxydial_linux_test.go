package serve

import (
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// TestNodeConnectionsTimeOut checks TCP_USER_TIMEOUT, and that it leaves time for all keepalive packets.
func TestNodeConnectionsTimeOut(t *testing.T) {
	node, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	conn, err := new(nodeDialer).dial(t.Context(), "node", node.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	socket, err := conn.(*net.TCPConn).File()
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	if ms, err := unix.GetsockoptInt(int(socket.Fd()), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT); ms != 10_000 {
		t.Errorf("TCP_USER_TIMEOUT is %d ms: %v", ms, err)
	}
	if all := nodeKeepAlive.Idle + time.Duration(nodeKeepAlive.Count)*nodeKeepAlive.Interval; all > userTimeout {
		t.Errorf("the keepalive packets take %v, but the connection is closed after %v", all, userTimeout)
	}
}

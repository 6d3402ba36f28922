package redfencetest_test

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/redfencetest"
)

// TestStoppedNodeKeepsItsPorts checks that the ports of a stopped node refuse connections, and are not free for other sockets.
func TestStoppedNodeKeepsItsPorts(t *testing.T) {
	t.Parallel()
	var raft string
	n := redfencetest.Start(t, 1, func(cfg *node.Config) { raft, cfg.Seats = cfg.RaftListen, []string{"127.0.0.1:0"} }).Nodes[0]
	for range 2 {
		n.Stop()
		for _, addr := range []string{n.Addr, n.Seats[0], n.HTTP, raft} {
			if _, err := net.Dial("tcp", addr); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("a connection to %s: %v, want a refusal", addr, err)
			}
			local, err := net.ResolveTCPAddr("tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := (&net.Dialer{LocalAddr: local}).Dial("tcp", n.Addr); !errors.Is(err, syscall.EADDRINUSE) {
				t.Errorf("a connection from %s: %v, want the address to be in use", addr, err)
			}
		}
		n.Restart()
	}
}

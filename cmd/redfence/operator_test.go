package main

import (
	"bufio"
	"context"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

// withoutQuorum listens as a node that answers PING, and every other command with CLUSTERDOWN. It returns its address.
func withoutQuorum(t *testing.T, addr string) string {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		testenv.Missing(t, "a second loopback address") // as on macOS
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				for in := (&lockFeed{in: bufio.NewReader(conn)}); ; {
					words, err := in.read()
					if err != nil {
						return
					}
					reply := "-CLUSTERDOWN no leader: not executed\r\n"
					if words[0] == "ping" {
						reply = "+PONG\r\n"
					}
					io.WriteString(conn, reply)
				}
			}()
		}
	}()
	return l.Addr().String()
}

// TestCommandsPassANodeWithoutQuorum checks that a command asks the node that serves, in a list and among the addresses of a name, and the
// node that answers if none serves.
func TestCommandsPassANodeWithoutQuorum(t *testing.T) {
	l := nodeFor(t)
	l.do(t, "set door alice px 600000")
	_, port, _ := net.SplitHostPort(l.addr)
	cut := withoutQuorum(t, "127.0.0.2:"+port)
	resolve := lookupHost
	defer func() { lookupHost = resolve }()
	lookupHost = func(ctx context.Context, host string) ([]string, error) {
		if host == "locks.test" {
			return []string{"127.0.0.3", "127.0.0.2", "127.0.0.1"}, nil
		}
		return resolve(ctx, host)
	}
	for _, addr := range []string{cut + "," + l.addr, "locks.test:" + port} {
		if got := output(t, "locks", "--addr", addr); !strings.Contains(got, "door") {
			t.Errorf("--addr %s:\n%s", addr, got)
		}
	}
	o := operator{addr: cut + ",127.0.0.3:" + port}
	if _, err := o.ask(t.Context(), "time"); err == nil || !strings.HasPrefix(err.Error(), cut+": CLUSTERDOWN") {
		t.Errorf("without a node that serves: %v", err)
	}
}

package operator

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/tidwall/redcon"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/server/redfencetest"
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
				for in := redcon.NewReader(conn); ; {
					cmd, err := in.ReadCommand()
					if err != nil {
						return
					}
					reply := "-CLUSTERDOWN no leader: not executed\r\n"
					if string(cmd.Args[0]) == "ping" {
						reply = "+PONG\r\n"
					}
					_, _ = io.WriteString(conn, reply)
				}
			}()
		}
	}()
	return l.Addr().String()
}

// TestCommandsPassANodeWithoutQuorum checks that a command asks the node that serves, in a list and among the addresses of a name, and the
// node that answers if none serves.
func TestCommandsPassANodeWithoutQuorum(t *testing.T) {
	serving := redfencetest.Start(t, 1).Addr()
	_, port, _ := net.SplitHostPort(serving)
	cut := withoutQuorum(t, "127.0.0.2:"+port)
	resolve := lookupHost
	defer func() { lookupHost = resolve }()
	lookupHost = func(ctx context.Context, host string) ([]string, error) {
		if host == "locks.test" {
			return []string{"127.0.0.3", "127.0.0.2", "127.0.0.1"}, nil
		}
		return resolve(ctx, host)
	}
	for _, addr := range []string{cut + "," + serving, "locks.test:" + port} {
		c := Conn{Target: Target{Addr: addr}}
		if _, err := c.Do(t.Context(), "get", "door"); err != nil {
			t.Errorf("--addr %s: %v", addr, err)
		}
		c.Close()
	}
	o := Target{Addr: cut + ",127.0.0.3:" + port}
	if _, err := o.Do(t.Context(), "time"); err == nil || !strings.HasPrefix(err.Error(), cut+": CLUSTERDOWN") {
		t.Errorf("without a node that serves: %v", err)
	}
}

// TestConnFailsOver checks that a command that repeats continues at another node of --addr when its node stops.
func TestConnFailsOver(t *testing.T) {
	first, second := redfencetest.Start(t, 1), redfencetest.Start(t, 1)
	c := Conn{Target: Target{Addr: first.Addr() + "," + second.Addr()}}
	defer c.Close()
	if _, err := c.Do(t.Context(), "set", "door", "alice"); err != nil {
		t.Fatal(err)
	}
	first.StopLeader()
	if v, err := c.Do(t.Context(), "get", "door"); v != nil || err != nil {
		t.Errorf("the second node has %v, %v", v, err)
	}
}

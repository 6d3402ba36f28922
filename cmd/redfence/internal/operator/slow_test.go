package operator

import (
	"bufio"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// TestNodeHangsInASlowCommand checks that a command outlasts the timeout while its node answers probes, and fails once the node hangs.
func TestNodeHangsInASlowCommand(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	const answered = 14 // two handshakes, and probes for longer than the timeout
	var hellos atomic.Int32
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() {
				defer conn.Close()
				for in := bufio.NewScanner(conn); in.Scan(); {
					if in.Text() == "hello" && hellos.Add(1) <= answered {
						io.WriteString(conn, "%0\r\n")
					}
				}
			}()
		}
	}()
	target := Target{Addr: l.Addr().String()}
	client := dial(target)
	defer client.Close()
	_, err = target.SendSlow(t.Context(), client, 2*time.Second, "redfence", "transfer")
	if err == nil || !strings.Contains(err.Error(), "timeout after 2s") || hellos.Load() <= answered {
		t.Errorf("after %d probes: %v", hellos.Load(), err)
	}
}

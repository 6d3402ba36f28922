package relay

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
)

// TestSilence checks that a silent machine neither accepts nor refuses, and that even the end of its server doesn't reach a client.
func TestSilence(t *testing.T) {
	addrs := freeport.Addrs(t, 2)
	l, err := net.Listen("tcp", addrs[1])
	must(t, err)
	defer l.Close()
	m := New(Port{Outer: addrs[0], Inner: addrs[1]})
	must(t, m.Open())
	defer m.Close()
	client, err := net.Dial("tcp", addrs[0])
	must(t, err)
	defer client.Close()
	server, err := l.Accept()
	must(t, err)
	_, err = io.WriteString(client, "a")
	must(t, err)
	_, err = server.Read(make([]byte, 1))
	must(t, err)

	err = m.Silence()
	if errors.Is(err, os.ErrPermission) {
		testenv.Missing(t, "root (CAP_NET_ADMIN), to drop packets on this kernel")
	}
	must(t, err)
	_, err = io.WriteString(client, "b")
	must(t, err)
	server.Close()
	const patience = 200 * time.Millisecond
	var timeout net.Error
	if _, err := net.DialTimeout("tcp", addrs[0], patience); !errors.As(err, &timeout) || !timeout.Timeout() {
		t.Errorf("a dial ends with %v, not with a timeout", err)
	}
	must(t, client.SetReadDeadline(time.Now().Add(patience)))
	if _, err := client.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a read ends with %v, not with a timeout", err)
	}
	if m.LastReceived("a").IsZero() || !m.LastReceived("b").IsZero() {
		t.Error("the machine must receive what was sent before the silence, and nothing else")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

package connect

import (
	"errors"
	"net"
	"testing"
)

// echo answers every read and takes every write.
type echo struct{ net.Conn }

func (echo) Read(b []byte) (int, error)  { return len(b), nil }
func (echo) Write(b []byte) (int, error) { return len(b), nil }

// TestCountedConnection checks that an open connection carries nothing in either direction once the log records another disk.
func TestCountedConnection(t *testing.T) {
	recorded := "a"
	p := &Port{conns: map[net.Conn]remote{echo{}: {"n2", "a"}}}
	p.Counts = func(node, disk string) bool { return node == "n2" && disk == recorded }
	conn := p.whileCounted(echo{})
	for name, transfer := range map[string]func([]byte) (int, error){"read": conn.Read, "write": conn.Write} {
		recorded = "a"
		if n, err := transfer(make([]byte, 1)); n != 1 || err != nil {
			t.Errorf("%s with the recorded disk: %d, %v", name, n, err)
		}
		recorded = "b"
		if n, err := transfer(make([]byte, 1)); n != 0 || !errors.Is(err, errNotCounted) {
			t.Errorf("%s with another disk: %d, %v", name, n, err)
		}
	}
}

package operator

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
)

// TestCancelInterruptsACommand cancels a command, as q and Ctrl-C do, while it waits for a node that is stopped.
func TestCancelInterruptsACommand(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ln.Close() }()
	target := Target{Addr: ln.Addr().String()}
	kept := Conn{Target: target}
	defer kept.Close()
	for name, do := range map[string]func(context.Context, ...any) (any, error){"Target": target.Do, "Conn": kept.Do} {
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			defer cancel()
			if conn, err := ln.Accept(); err == nil {
				defer func() { _ = conn.Close() }()
				_, _ = conn.Read(make([]byte, 1))
				cancel()
				_, _ = io.Copy(io.Discard, conn)
			}
		}()
		if _, err := do(ctx, "ping"); !errors.Is(err, errInterrupted) {
			t.Errorf("%s: got %v, want %v", name, err, errInterrupted)
		}
	}
}

package replica

import (
	"bytes"
	"errors"
	"io"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

// handshakeWith sends a handshake to addr and returns the answer.
func handshakeWith(t *testing.T, addr string, h wire.Handshake) wire.Handshake {
	t.Helper()
	conn, err := dial(t.Context(), t, addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(5 * time.Second))
	h.Version, h.Arch = wire.Latest, runtime.GOARCH
	if _, err := conn.Write(h.Append(nil)); err != nil {
		t.Fatal(err)
	}
	answer, err := wire.ReadHandshake(conn)
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

// request sends a control request to a node, as another node does, and returns the error in the answer.
func request(t *testing.T, n *Node, r map[string]any) (refused string) {
	t.Helper()
	conn, err := dial(t.Context(), t, n.RaftAddr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(10 * time.Second))
	h := wire.Handshake{Version: wire.Latest, Code: wire.ForControl, Arch: runtime.GOARCH}
	var answer struct{ Error string }
	if _, err := conn.Write(h.Append(nil)); err != nil {
		t.Fatal(err)
	}
	if _, err := wire.ReadHandshake(conn); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(wire.WriteRequest(conn, r), wire.ReadControl(conn, &answer)); err != nil {
		t.Fatal(err)
	}
	return answer.Error
}

// TestInvalidBytesOnThePort checks that invalid bytes on the raft port neither stop a node nor fill its memory.
func TestInvalidBytesOnThePort(t *testing.T) { inVirtualTime(t, testInvalidBytesOnThePort) }

func testInvalidBytesOnThePort(t *testing.T) {
	const submit, info = 2, 4 // kinds of messages
	n := start(t, testConfig(t, "n1", t.TempDir()))
	ready(t, n)
	id := n.self.Get()
	raft := handshakeBytes(wire.Handshake{Version: wire.Latest, Code: wire.ForRaft, Cluster: id.Cluster, Node: id.Node, Disk: id.Disk, Arch: runtime.GOARCH, Target: id.Node})
	commands := handshakeBytes(wire.Handshake{Version: wire.Latest, Code: wire.ForCommands, Cluster: id.Cluster, Node: id.Node, Disk: id.Disk, Arch: runtime.GOARCH, Target: id.Node})
	control := handshakeBytes(wire.Handshake{Version: wire.Latest, Code: wire.ForControl, Arch: runtime.GOARCH})
	big := append([]byte{0, 0xc6, 0xff, 0xff, 0xff, 0xff}, bytes.Repeat([]byte{0x93}, 1000)...)
	for _, bytes := range [][]byte{
		nil, []byte("*1\r\n$4\r\nPING\r\n"), []byte("GET / HTTP/1.0\r\n\r\n"), []byte("RFNC\x01\x01\xff\xff"),
		handshakeBytes(wire.Handshake{Version: wire.Latest, Code: wire.ForRaft, Node: strings.Repeat("n", 255)}),
		append(raft[:len(raft):len(raft)], big...),
		append(raft[:len(raft):len(raft)], []byte{2, 0xdf, 0xff, 0xff, 0xff, 0xff}...),
		append(commands[:len(commands):len(commands)], []byte{0x0f, 0xff, 0xff, 0xff, submit, 1, 2}...),
		append(commands[:len(commands):len(commands)], []byte{0, 0, 0, 2, submit, 0xff, 0xff}...),
		append(commands[:len(commands):len(commands)], []byte{0, 0, 0, 2, info, '{', '}'}...),
		append(control[:len(control):len(control)], []byte{0, 0, 0, 2, 1, '{', '}'}...),
	} {
		conn, err := dial(t.Context(), t, n.RaftAddr())
		if err != nil {
			t.Fatal(err)
		}
		conn.SetDeadline(time.Now().Add(300 * time.Millisecond))
		conn.Write(bytes)
		io.Copy(io.Discard, conn)
		conn.Close()
	}
	wantReply(t, do(t, n, "incr", "c"), reply.Integer(1))
}

func handshakeBytes(h wire.Handshake) []byte { return h.Append(nil) }

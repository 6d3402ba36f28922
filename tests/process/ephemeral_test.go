package process_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"

	"github.com/redfence/redfence/internal/testenv/resptest"
	"github.com/redfence/redfence/tests/internal/process"
)

// holderVariable has the address of a node in a process that holds a lock until it is killed.
const holderVariable = "REDFENCE_TEST_HOLDER"

// holdUntilKilled takes an ephemeral lock for ten minutes.
func holdUntilKilled(addr string) {
	conn, err := net.Dial("tcp", addr)
	if err == nil {
		_, err = fmt.Fprint(conn, "LOCK.ACQUIRE door killed 600000 EPHEMERAL\r\n")
	}
	if err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		fmt.Println(lines.Text())
	}
}

// holder is a connection that takes ephemeral locks.
type holder struct {
	t *testing.T
	net.Conn
	replies *bufio.Reader
}

func holdAt(t *testing.T, n *process.Node) *holder {
	t.Helper()
	conn, err := net.Dial("tcp", n.Client)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &holder{t, conn, bufio.NewReader(conn)}
}

// take takes a lock and returns its token as it is on the wire.
func (h *holder) take(name string, millis int) string {
	h.t.Helper()
	if _, err := fmt.Fprintf(h, "LOCK.ACQUIRE %s me %d EPHEMERAL\r\n", name, millis); err != nil {
		h.t.Fatal(err)
	}
	r, err := resptest.Read(h.replies)
	if err != nil || r.Kind != '*' || len(r.Elems) != 2 {
		h.t.Fatalf("%s: %q %v", name, r.Raw, err)
	}
	return r.Elems[0].Raw
}

func isFree(n *process.Node, name string) func() bool {
	return func() bool {
		held, err := n.Redis().Exists(context.Background(), name).Result()
		return err == nil && held == 0
	}
}

// TestEphemeralLockOfAKilledClient: the lock ends with the process that held it, long before its lease.
func TestEphemeralLockOfAKilledClient(t *testing.T) {
	t.Parallel()
	n := process.Start(t, 1).Nodes[0]
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), holderVariable+"="+n.Client)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	first, err := bufio.NewReader(out).ReadString('\n')
	if err != nil || first != "*2\n" || isFree(n, "door")() {
		t.Errorf("the lock was not taken: %q %v", first, err)
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Error(err)
	}
	_ = cmd.Wait() // it was killed
	process.Until(t, "the lock is free", isFree(n, "door"))
}

// TestEphemeralLockOfAKilledNode: P2. When the node of the connection is killed the lease goes on, and the owner takes the lock over to
// another node. A connection that closes while there is no leader ends its locks once there is one.
func TestEphemeralLockOfAKilledNode(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	first := holdAt(t, c.Nodes[0])
	token := first.take("door", 600_000)
	first.take("left", 5_000)
	c.Nodes[0].Kill()
	second := holdAt(t, c.Nodes[1])
	if again := second.take("door", 600_000); again != token {
		t.Errorf("the owner got the token %q, and %q from another node", token, again)
	}
	process.Until(t, "the lease that nobody took over ends", isFree(c.Nodes[1], "left"))
	c.Nodes[0].Start()
	c.Ready()
	if isFree(c.Nodes[1], "door")() {
		t.Error("the lock ended with the node that its owner has left")
	}
	c.Nodes[0].Kill()
	c.Nodes[2].Kill()
	second.Close()
	c.Nodes[0].Start()
	c.Nodes[2].Start()
	process.Until(t, "the lock is free", isFree(c.Nodes[1], "door"))
}

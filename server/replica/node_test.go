package replica

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/tests/freeport"
)

// testLog writes a node's log to the test, until the test ends.
type testLog struct {
	mu   sync.Mutex
	t    *testing.T
	done bool
}

func (w *testLog) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.done {
		w.t.Log(string(p[:len(p)-1]))
	}
	return len(p), nil
}

func logTo(t *testing.T) *slog.Logger {
	w := &testLog{t: t}
	t.Cleanup(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.done = true
	})
	level := slog.LevelInfo
	if os.Getenv("REPLICA_DEBUG") != "" {
		level = slog.LevelDebug
	}
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: level}))
}

// testStart is the start of the monotonic clock of all nodes.
var testStart = time.Now()

// testConfig returns the settings of a node that soon elects itself. Its port is not an ephemeral one: at its next start a node
// dials its former address, and halts if another test's node with the same id answers there.
func testConfig(t *testing.T, id, dir string) Config {
	return Config{
		NodeID: id, Dir: dir, RaftListen: freeport.Addrs(t, 1)[0], Log: logTo(t), Heartbeat: 100 * time.Millisecond,
		Fatal: func(err error) { t.Errorf("node %s: fatal: %v", id, err) },
		Mono:  func() time.Duration { return time.Since(testStart) }, // virtual in a bubble
		Wall:  testWall,

		Listen: func(addr string) (net.Listener, error) { return listen(t, addr) },
		Dial:   func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, t, addr) },
	}
}

// testWall returns the time of a wall clock that is set. In a bubble time begins in 2000.
func testWall() int64 {
	now := time.Now()
	if now.Before(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)) {
		now = now.AddDate(30, 0, 0)
	}
	return now.UnixMicro()
}

func start(t *testing.T, cfg Config) *Node {
	t.Helper()
	n, err := Start(t.Context(), cfg)
	if err != nil {
		t.Fatalf("start %s: %v", cfg.NodeID, err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

// eventually polls until ok returns true, and fails the test after a time.
func eventually(t *testing.T, within time.Duration, condition string, ok func() bool) {
	t.Helper()
	limit := time.Now().Add(within)
	for !ok() {
		if time.Now().After(limit) {
			t.Fatalf("not within %v: %s", within, condition)
		}
		<-time.After(5 * time.Millisecond)
	}
}

func ready(t *testing.T, n *Node) {
	t.Helper()
	var err error
	defer func() {
		if err != nil {
			t.Logf("%s: %v", n.cfg.NodeID, err)
		}
	}()
	eventually(t, 10*time.Second, "ready", func() bool { err = n.Ready(); return err == nil })
	// A single node's commands take no virtual time. Its fencing tokens could get ahead of the clock, which Recover and Restore refuse.
	if networkOf(t) != nil && len(n.cfg.Cluster) <= 1 {
		<-time.After(10 * time.Millisecond)
	}
}

func command(args ...string) fsm.Command { return fsm.Command{Args: args} }

// do runs one command and fails the test on an error.
func do(t *testing.T, n *Node, args ...string) reply.Value {
	t.Helper()
	answers, err := n.Do(t.Context(), fsm.Client{Addr: "test"}, []fsm.Command{command(args...)})
	if err != nil {
		t.Fatalf("%v on %s: %v", args, n.cfg.NodeID, err)
	}
	return answers[0].Value
}

func wantReply(t *testing.T, got, want reply.Value) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("got %+v, want %+v", got, want)
	}
}

func TestSecondProcessOnADirectoryIsRefused(t *testing.T) {
	cfg := testConfig(t, "n1", t.TempDir())
	start(t, cfg)
	_, err := Start(t.Context(), cfg)
	if err == nil || !slices.Contains([]string{"data directory " + cfg.Dir + " is in use by another process"}, err.Error()) {
		t.Fatalf("got %v", err)
	}
}

func client(addr string) fsm.Client { return fsm.Client{Addr: addr} }

func cmds(args ...string) []fsm.Command { return []fsm.Command{command(args...)} }

// repeats returns the size of a test in make test-long, or in make test.
func repeats(long, short int) int {
	if testing.Short() {
		return short
	}
	return long
}

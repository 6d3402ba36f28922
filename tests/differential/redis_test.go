package differential

import (
	"os"
	"syscall"
	"testing"

	"github.com/redfence/redfence/internal/testenv/redisserver"
	"github.com/redfence/redfence/tests/internal/process"
)

// dialer opens connections to a server.
type dialer interface{ dial(*testing.T) *conn }

// address is where a server listens.
type address struct{ network, addr string }

func (a address) dial(t *testing.T) *conn {
	t.Helper()
	c, err := dial(a.network, a.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.c.Close() })
	return c
}

// startRedis starts a redis-server that keeps nothing and listens on a unix
// socket in a directory of its own.
func startRedis(t *testing.T) address {
	t.Helper()
	return serve(t, redisserver.Reference(t))
}

// serve starts a redis-server or valkey-server.
func serve(t *testing.T, path string) address {
	t.Helper()
	// It looks for waits that are over hz times a second, 10 by itself. A hash keeps the order of its fields only as a listpack,
	// and HINCRBYFLOAT can write a number of 5,000 digits.
	s := redisserver.StartUnix(t, path, "--hz", "500", "--appendonly", "no",
		"--proto-max-bulk-len", "8388608", "--notify-keyspace-events", "", "--hash-max-listpack-value", "8192")
	return address{s.Network, s.Addr}
}

// startRedfence starts one node as its users do: its shared port and a seat's.
func startRedfence(t *testing.T) (shared, seat address) {
	t.Helper()
	node := process.Start(t, 1).Nodes[0]
	return address{"tcp", node.Client}, address{"tcp", node.Seats[1]}
}

// memoryDir is where Linux has a file system in memory, memoryFree what must be
// free there.
const (
	memoryDir  = "/dev/shm"
	memoryFree = 1 << 30
)

// inMemory makes a directory in memory, "" where that can't be had.
func inMemory() string {
	var st syscall.Statfs_t
	if syscall.Statfs(memoryDir, &st) != nil || uint64(st.Bavail)*uint64(st.Bsize) < memoryFree {
		return ""
	}
	dir, err := os.MkdirTemp(memoryDir, "differential")
	if err != nil {
		return ""
	}
	return dir
}

// What is compared here are replies, not disks: a node that syncs to memory runs
// the sequences in a tenth of the time.
func TestMain(m *testing.M) {
	dir := inMemory()
	if dir != "" {
		os.Setenv("TMPDIR", dir)
	}
	code := m.Run()
	process.Cleanup()
	if dir != "" {
		os.RemoveAll(dir)
	}
	os.Exit(code)
}

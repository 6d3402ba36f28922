package serve

import (
	"log/slog"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/node"
)

const mib = 1 << 20

func onMachine(t *testing.T, bytes uint64) {
	before := machineMemory
	machineMemory = func() (uint64, error) { return bytes, nil }
	t.Cleanup(func() { machineMemory = before })
}

func TestMachineSetsOnlyMaxMemory(t *testing.T) {
	onMachine(t, 256*mib)
	for name, tt := range map[string]struct {
		cgroup, want int64
		given        bool
	}{"machine": {0, 64 * mib, false}, "given as 0": {0, 0, true}, "cgroup": {200 * mib, 50 * mib, false}} {
		c, defaults := node.DefaultConfig(), node.DefaultConfig()
		c.DataDir, c.Log = t.TempDir(), slog.New(slog.DiscardHandler)
		setMemoryDefaults(&c, tt.cgroup, func(string) bool { return tt.given })
		if c.MaxMemory != tt.want {
			t.Errorf("%s: --maxmemory is %d, want %d", name, c.MaxMemory, tt.want)
		}
		if tt.cgroup == 0 && (c.MaxClients != defaults.MaxClients || c.ReplyMemory != defaults.ReplyMemory || c.BufferMemory != 0) {
			t.Errorf("%s: other limits have changed: %+v", name, c)
		}
	}
}

// fill starts a node in dir, with the default of --maxmemory or without a limit, and stores up to so many new keys of a quarter MiB. It
// returns the limit, the number of keys stored, and the warnings about the limit.
func fill(t *testing.T, dir string, unlimited bool, keys int) (limit int64, stored int, warnings string) {
	t.Helper()
	var log strings.Builder
	c := node.DefaultConfig()
	c.DataDir, c.Listen, c.Seats, c.HTTPListen, c.RaftListen = dir, []string{"127.0.0.1:0"}, nil, nil, "127.0.0.1:0"
	c.Log = slog.New(slog.NewTextHandler(&log, nil))
	started := setMemoryDefaults(&c, 0, func(string) bool { return unlimited })
	quiet := c
	quiet.Log = nil
	n, err := node.Start(t.Context(), quiet)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.Stop() }()
	started()
	if err := n.WaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	client := redis.NewClient(&redis.Options{Addr: n.Addrs().Shared[0], ReadTimeout: -1})
	defer func() { _ = client.Close() }()
	for ; stored < keys; stored++ {
		key := strconv.FormatInt(client.DBSize(t.Context()).Val(), 10)
		err := client.Set(t.Context(), key, strings.Repeat("x", mib/4), 0).Err()
		if redis.HasErrorPrefix(err, "OOM") {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return c.MaxMemory, stored, log.String()
}

// TestUpgradedNodeKeepsRoomOnce checks that data above the machine's default leaves room, and that a leak gets no more by a restart.
func TestUpgradedNodeKeepsRoomOnce(t *testing.T) {
	onMachine(t, 4*mib)
	dir := t.TempDir()
	fill(t, dir, true, 8)
	if limit, stored, log := fill(t, dir, false, 8); limit != 3*mib || stored != 3 || !strings.Contains(log, "maxmemory=3mb machine_default=1mb") {
		t.Errorf("after the upgrade: limit %d, %d keys stored, log %q", limit, stored, log)
	}
	if limit, stored, _ := fill(t, dir, false, 8); limit != 3*mib || stored != 0 {
		t.Errorf("after a restart: limit %d, %d keys stored", limit, stored)
	}
}

func TestNewNodeKeepsTheMachinesDefault(t *testing.T) {
	onMachine(t, 8*mib)
	dir := t.TempDir() + "/new"
	for _, want := range []int{7, 0} {
		if limit, stored, log := fill(t, dir, false, 16); limit != 2*mib || stored != want || log != "" {
			t.Errorf("limit %d, %d keys stored, want %d; log %q", limit, stored, want, log)
		}
	}
}

package process_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redfence/redfence/tests/internal/process"
)

// limitMemory makes a node start in a new cgroup below that of the test. It takes root and cgroup v1.
func limitMemory(t *testing.T, n *process.Node, bytes int) {
	t.Helper()
	own, _ := os.ReadFile("/proc/self/cgroup")
	parent := regexp.MustCompile(`(?m)^\d+:memory:(.*)$`).FindSubmatch(own)
	if parent == nil {
		t.Skip("NOT RUN: no cgroup v1 for memory")
	}
	group, err := os.MkdirTemp(filepath.Join("/sys/fs/cgroup/memory", string(parent[1])), "redfence-test-")
	if err != nil {
		t.Skipf("NOT RUN: no way to limit the memory here: %v", err)
	}
	t.Cleanup(func() {
		if n.Running() {
			n.Kill()
		}
		process.Until(t, "the cgroup is removed", func() bool { return os.Remove(group) == nil })
	})
	if err := os.WriteFile(filepath.Join(group, "memory.limit_in_bytes"), fmt.Append(nil, bytes), 0); err != nil {
		t.Fatal(err)
	}
	n.Bin = filepath.Join(t.TempDir(), "limited")
	script := fmt.Sprintf("#!/bin/sh\necho $$ >'%s/cgroup.procs' && exec '%s' \"$@\"\n", group, process.Binary(t))
	if err := os.WriteFile(n.Bin, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
}

// A node without settings that is filled with keys answers OOM within the limit of its cgroup: while it writes snapshots of keys that are
// being replaced, and after a restart.
func TestFullNodeFitsItsCgroup(t *testing.T) {
	const limit = 256 << 20
	c := process.New(t, 1, "--snapshot-bytes", "16mb")
	n := c.Nodes[0]
	limitMemory(t, n, limit)
	n.Start()
	c.Ready()
	value := strings.Repeat("v", 2000)
	write := func(first int) error {
		pipe := n.Redis().Pipeline()
		for i := range 500 {
			pipe.Del(t.Context(), fmt.Sprint("leak:", first+i))
			pipe.Set(t.Context(), fmt.Sprint("leak:", first+i), value, 0)
		}
		_, err := pipe.Exec(t.Context())
		if err != nil && !strings.HasPrefix(err.Error(), "OOM ") {
			t.Fatalf("at key %d: %v", first, err)
		}
		return err
	}
	keys := 0
	for write(keys) == nil {
		keys += 500
	}
	for first := 0; first < keys; first += 500 {
		_ = write(first) // the last ones may get OOM
	}
	process.Until(t, "a snapshot is written", func() bool {
		snapshots, _ := os.ReadDir(filepath.Join(n.Dir, "snapshots"))
		return len(snapshots) > 0
	})
	t.Logf("%d keys took %d MiB", keys, peak(n)>>20)
	n.Kill()
	n.Start()
	c.Ready()
	if write(2*keys) == nil && write(3*keys) == nil {
		t.Error("the node has room after its restart")
	}
}

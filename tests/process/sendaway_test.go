package process_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/process"
)

// TestNodeRestartedInAPartition checks that a node which has had no leader since its start, and was never asked for the master, sends
// Lettuce to the majority in both modes.
func TestNodeRestartedInAPartition(t *testing.T) {
	t.Parallel()
	c, network := process.StartApart(t, 3)
	cut := c.Leader()
	others := c.Others(cut)
	process.Until(t, "the node has stored the addresses of the others", func() bool {
		stored, _ := os.ReadFile(filepath.Join(cut.Dir, "addresses.json"))
		return strings.Contains(string(stored), others[0].Client) && strings.Contains(string(stored), others[1].Client)
	})
	network.Isolate(cut, others)
	cut.Kill()
	cut.Start()
	asLettuce := func(command ...any) *redis.Cmd {
		r := redis.NewClient(&redis.Options{Addr: cut.Client, DisableIdentity: true, MaxRetries: -1, PoolSize: 1})
		defer r.Close()
		if named := r.Do(t.Context(), "CLIENT", "SETINFO", "lib-name", "Lettuce"); named.Err() != nil {
			return named
		}
		return r.Do(t.Context(), command...)
	}
	inMajority := func(addr string) bool {
		return slices.ContainsFunc(others, func(n *process.Node) bool { return n.Client == addr })
	}
	process.Until(t, "the node names a master of the majority", func() bool {
		at, _ := asLettuce("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "m").StringSlice()
		return inMajority(strings.Join(at, ":"))
	})
	err := asLettuce("SET", "door", "alice", "NX").Err()
	if err == nil || !strings.HasPrefix(err.Error(), "MOVED ") || !inMajority(strings.Fields(err.Error())[2]) {
		t.Errorf("SET: %v", err)
	}
}

package process_test

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

var allHousekeeping = flag.Bool("all-housekeeping", false, "run TestHousekeepingOnSlowDisks with both log stores and all fsync times")

// TestHousekeepingOnSlowDisks checks that the leader stays, and every write succeeds, through a rotation, a snapshot and a compaction.
// It runs in real time, because the stores hold mutexes during their fsyncs.
func TestHousekeepingOnSlowDisks(t *testing.T) {
	t.Parallel()
	for _, store := range []string{"wal", "bolt"} {
		for _, fsync := range []time.Duration{10 * time.Millisecond, 100 * time.Millisecond, 400 * time.Millisecond, time.Second} {
			if *allHousekeeping || store == "wal" && fsync == time.Second {
				t.Run(fmt.Sprint(store, ",", fsync), func(t *testing.T) { keepHouse(t, store, fsync) })
			}
		}
	}
}

func keepHouse(t *testing.T, store string, fsync time.Duration) {
	// The fourth segment of 16 MiB is filled on the slow disks, and a snapshot is due with it.
	const fillers, fillerBytes, largeBytes = 248, 256<<10 - 1<<10, 1_000_000
	c := process.Start(t, 3, "--log-store", store, "--snapshot-bytes", "64mb", "--heartbeat", "1s")
	leader, value := c.Leader(), strings.Repeat("x", largeBytes)
	for range fillers {
		check(t, leader.Redis().Set(t.Context(), "filler", value[:fillerBytes], 0).Err())
	}
	leader = c.Leader()
	segments := func() []string {
		names, _ := filepath.Glob(filepath.Join(leader.Dir, "log", "*.wal"))
		return names
	}
	first, before := term(t, leader), segments()
	for _, n := range c.Nodes {
		defer n.DelaySyncs(t, fsync)()
	}
	var longest time.Duration
	process.UntilWithin(t, 2*time.Minute, "all nodes have compacted their logs", func() bool {
		began := time.Now()
		check(t, leader.Redis().Set(t.Context(), "filler", value, 0).Err())
		longest = max(longest, time.Since(began))
		return !slices.ContainsFunc(c.Nodes, func(n *process.Node) bool { return !strings.Contains(metrics(n), "compactLogs") })
	})
	t.Logf("the longest write took %v, or %.1f fsyncs", longest, float64(longest)/float64(fsync))
	if now := term(t, c.Leader()); now != first {
		t.Errorf("term %d became %d", first, now)
	}
	if after := segments(); store == "wal" && (after[0] == before[0] || slices.Contains(before, after[len(after)-1])) {
		t.Errorf("the segments %v became %v, want a removed one and a new one", before, after)
	}
}

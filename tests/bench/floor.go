package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// floor is what one acquire takes that nothing else goes on beside, and the least that it
// could take, in turn.
type floor struct {
	Acquire   []float64 `json:"acquire_ms"`     // SET NX PX through the leader of three nodes
	Apply     []float64 `json:"raft_apply_ms"`  // bare raft, three processes
	RoundTrip []float64 `json:"round_trip_ms"`  // PING to that leader
	Copies    []float64 `json:"bare_copies_ms"` // three processes that only write the command to their disks
	Redlock   []float64 `json:"redlock_ms"`     // redsync on 3 Redis with appendfsync always
}

// ratio is the median acquire over the medians of the two.
func (f *floor) ratio() float64 {
	least := spreadOf(f.Apply).median + spreadOf(f.RoundTrip).median
	if least == 0 {
		return 0
	}
	return spreadOf(f.Acquire).median / least
}

// measureFloor takes them in turn, block by block.
func measureFloor(t *testing.T, r *report, size scale) {
	leader, bare, copies := process.Start(t, 3).Leader(), startBare(t), startBareCopies(t)
	client := redisClient(leader.Client, 1)
	defer client.Close()
	ctx := context.Background()
	f, redlock := &r.Floor, redlockBeside(t, r)
	measures := []struct {
		to   *[]float64
		once func(i int) error
	}{
		{&f.RoundTrip, func(int) error { return client.Ping(ctx).Err() }},
		{&f.Acquire, func(i int) error {
			return client.Do(ctx, "SET", fmt.Sprintf("floor:%d", i), "v", "NX", "PX", lease.Milliseconds()).Err()
		}},
		{&f.Copies, func(int) error { return copyOnce(copies) }},
		{&f.Redlock, redlock},
	}
	if _, err := bare.apply(); err != nil { // until it leads, and as a warm-up
		t.Errorf("floor: %v", err)
		return
	}
	for range size.FloorBlocks {
		took, err := bare.apply()
		f.Apply = append(f.Apply, took...)
		for _, m := range measures {
			for range floorBlock {
				if err != nil || m.once == nil {
					break
				}
				began := time.Now()
				err = m.once(len(*m.to))
				*m.to = append(*m.to, millis(time.Since(began)))
			}
		}
		if err != nil {
			t.Errorf("floor: %v", err)
			return
		}
	}
}

// redlockBeside returns a function that takes the i-th lock from three Redis that fsync, or
// nil if there is no redis-server.
func redlockBeside(t *testing.T, r *report) func(i int) error {
	path, err := exec.LookPath(*redisFlag)
	if err != nil {
		r.NotRun[redlock3FsyncName] = err.Error()
		return nil
	}
	all := openRedlock(startRedis(t, path, 3, true), 1)
	t.Cleanup(all.close)
	return func(i int) error { return all.worker(0, fmt.Sprintf("floor:%d", i)).acquire(context.Background()) }
}

func (r *report) floors(b *strings.Builder) {
	f := &r.Floor
	if len(f.Acquire) == 0 {
		return
	}
	met := "met"
	if f.ratio() > floorMost {
		met = "not met"
	}
	fmt.Fprintf(b, "\n## One acquire and its floor\n\nMilliseconds, medians of %d, in turn: SET NX PX through the leader of three nodes %.3f; raft's Apply of a command as long, on the same kind of log,\n"+
		"three processes, %.3f; a round trip of the client %.3f. The first is %.2f times the sum of the others: at most %.2f is the target, %s.\n",
		len(f.Acquire), spreadOf(f.Acquire).median, spreadOf(f.Apply).median, spreadOf(f.RoundTrip).median, f.ratio(), floorMost, met)
	if len(f.Redlock) > 0 {
		redlock, copies := spreadOf(f.Redlock).median, spreadOf(f.Copies).median
		fmt.Fprintf(b, "\nAn acquire of redsync on 3 Redis with appendfsync always takes %.3f. Three processes that only write the command to their disks, one of which sends it to the others\n"+
			"and waits for one of them, take %.3f, which is %.2f times as long and the least for servers with a leader. Redfence takes %.2f times as long as Redlock.\n",
			redlock, copies, copies/redlock, spreadOf(f.Acquire).median/redlock)
	}
}

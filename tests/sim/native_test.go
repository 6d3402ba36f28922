package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/internal/linear"
	"github.com/redfence/redfence/tests/internal/timeline"
)

// TestNativeLocksUnderFaults: promises 1, 3 and 6. Fenced, owner-aware mutexes and a
// semaphore of 2 permits, some of whose clients wait, blocking or with ASYNC, judged by porcupine.
// The ASYNC waits are also for read locks, locks of sessions and overlapping sets. None may be stuck after the faults.
func TestNativeLocksUnderFaults(t *testing.T) {
	bubble.Parallel(t)
	granted, waited := 0, 0
	async := map[string]int{}
	eachSeed(t, *runs/4, func(t *testing.T, s uint64) {
		var h linear.History
		var record *timeline.Timeline
		bubble.Test(t, func(t *testing.T) { record = linearRun(t, s, nativeClient, anyFaults, &h) })
		h.Each(func(in linear.Request, out linear.Answer, took time.Duration) {
			if !in.Releases() && out.Text != "" {
				granted++
				if in.Op == "wait" && took > 50*time.Millisecond {
					waited++
				}
			}
		})
		for event, n := range h.Waits() {
			async[event] += n
		}
		h.Check(t, linear.Native, fmt.Sprint("sim-native-", s), record.String())
	})
	t.Logf("%d grants, %d of them after a blocking wait; ASYNC waits: %v", granted, waited, async)
	if granted == 0 {
		t.Error("nothing was granted")
	}
	var events []string
	for _, kind := range linear.Kinds {
		events = append(events, linear.Served+" "+kind)
	}
	if *runs >= 40 { // a few seeds may lack these
		events = append(events, linear.EarlyGrant, linear.EarlyRefusal)
	}
	for _, event := range events {
		if async[event] == 0 {
			t.Errorf("no seed had the event %q", event)
		}
	}
}

func nativeClient(ctx context.Context, id int, conn *redis.Client, rng *rand.Rand, h *linear.History) {
	linear.MixedClient(ctx, id, conn, rng, 150*time.Millisecond, h)
}

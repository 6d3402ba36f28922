package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/internal/linear"
	"github.com/redfence/redfence/tests/internal/timeline"
)

// TestLinearizableUnderFaults: promises 1, 4, 5 and 6, judged by porcupine.
//
// Library assumption (promise 6): ErrNotLeader and ErrLeadershipTransferInProgress mean that the entry is in no log. hashicorp/raft
// returns both in leaderLoop, before dispatchLogs (raft.go).
func TestLinearizableUnderFaults(t *testing.T) {
	bubble.Parallel(t)
	var known, unknown int
	eachSeed(t, *runs/4, func(t *testing.T, s uint64) {
		var h linear.History
		var record *timeline.Timeline
		bubble.Test(t, func(t *testing.T) { record = linearRun(t, s, plainClient, anyFaults, &h) })
		h.Each(func(_ linear.Request, out linear.Answer, _ time.Duration) {
			if out.Unknown {
				unknown++
			} else {
				known++
			}
		})
		h.Check(t, linear.Lock, fmt.Sprint("sim-", s), record.String())
	})
	t.Logf("%d commands of known and %d of unknown outcome", known, unknown)
	if known == 0 {
		t.Error("nothing was done")
	}
}

// worker is one client of a run, until ctx ends.
type worker func(ctx context.Context, id int, conn *redis.Client, rng *rand.Rand, h *linear.History)

func anyFaults(f *faults) { f.run(runTime / 2) }

// linearRun fills h, which the caller checks outside the bubble, where its timeout is in real time.
func linearRun(t *testing.T, s uint64, work worker, inject func(*faults), h *linear.History) *timeline.Timeline {
	rng := rand.New(rand.NewPCG(s, 7))
	c := newCluster(t, rng)
	c.chooseSettings(s)
	c.start()
	defer c.stop()
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	var conns []*redis.Client
	for i := range 6 {
		conn := c.redis(fmt.Sprintf("10.0.1.%d", i+1), c.nodes[i%3])
		conns = append(conns, conn)
		own := rand.New(rand.NewPCG(s, uint64(i+1)))
		clients.Go(func() { work(ctx, i, conn, own, h) })
	}
	for _, n := range c.nodes {
		conns = append(conns, c.redis("10.0.2.1", n))
	}
	clients.Go(func() { c.readAfterWrites(ctx, conns[6:]) })
	f := &faults{c: c, rng: rand.New(rand.NewPCG(s, 1000))}
	inject(f)
	c.ready()
	cancel()
	clients.Wait()
	c.noWaiters()
	c.alike()
	for _, conn := range conns {
		conn.Close()
	}
	return c.timeline
}

func plainClient(ctx context.Context, id int, conn *redis.Client, rng *rand.Rand, h *linear.History) {
	linear.PlainClient(ctx, id, conn, rng, 40*time.Millisecond, h)
}

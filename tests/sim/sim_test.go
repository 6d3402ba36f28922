// Package sim runs the whole stack, three nodes with unmodified go-redis
// clients, in a bubble of virtual time, under faults that a seed decides.
package sim

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/internal/belief"
	"github.com/redfence/redfence/tests/seed"
)

var (
	seedFlag = flag.Uint64("seed", 0, "seed of the first run; 0 is TEST_SEED, or else a random one")
	runs     = flag.Int("runs", 0, "how many runs, each with the next seed; 0 is 40, or 4 with -short")

	entriesInFlight = flag.Int("entries-in-flight", 0, "the setting of all nodes; 0 lets each seed choose")
)

func TestMain(m *testing.M) {
	flag.Parse()
	if *runs == 0 {
		*runs = 40
		if testing.Short() {
			*runs = 4
		}
	}
	// What the driver logs about nodes that a fault has taken away is no news.
	redis.SetLogger(silence{})
	os.Exit(m.Run())
}

type silence struct{}

func (silence) Printf(context.Context, string, ...any) {}

// eachSeed runs a subtest for each of count new seeds, but for one at least. kept are the seeds that have found bugs.
func eachSeed(t *testing.T, count int, run func(t *testing.T, s uint64), kept ...uint64) {
	for _, s := range seed.Range(t, *seedFlag, max(1, count), kept...) {
		t.Run(fmt.Sprintf("seed=%d", s), func(t *testing.T) {
			defer func() {
				if t.Failed() {
					t.Logf("to repeat: make sim SEED=%d", s)
				}
			}()
			run(t, s)
		})
	}
}

// runTime is how long the faults of one run go on, in virtual time.
const runTime = 34 * time.Second

// TestLeasesUnderFaults: promises 1, 2, 3, 5 and 8. No lease ends early, no lock has
// two holders, no token is lowered, and all nodes keep the same, whatever breaks meanwhile.
func TestLeasesUnderFaults(t *testing.T) {
	bubble.Parallel(t)
	var mu sync.Mutex
	grants, unsure := 0, 0
	eachSeed(t, *runs, func(t *testing.T, s uint64) {
		bubble.Test(t, func(t *testing.T) {
			granted, unknown := oneRun(t, s).Counts()
			mu.Lock()
			grants += granted
			unsure += unknown
			mu.Unlock()
		})
	})
	t.Logf("%d runs, %d grants, %d answers of unknown outcome, %d hash checks", *runs, grants, unsure, hashChecks.Load())
	if min(grants, int(hashChecks.Load())) < *runs*20 {
		t.Error("too few grants or hash checks to show anything")
	}
}

func oneRun(t *testing.T, s uint64) *belief.Ledger {
	rng := rand.New(rand.NewPCG(s, 0))
	c := newCluster(t, rng)
	c.chooseSettings(s)
	c.start()
	defer c.stop()
	l := belief.New()
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	var conns []*redis.Client
	for i := range 6 {
		conn := c.redis(fmt.Sprintf("10.0.1.%d", i+1), c.nodes[i%3])
		conns = append(conns, conn)
		cl := &client{id: i, redis: conn, rng: rand.New(rand.NewPCG(s, uint64(i+1))), ledger: l, names: 3}
		clients.Go(func() { cl.run(ctx) })
	}
	f := &faults{c: c, rng: rand.New(rand.NewPCG(s, 1000))}
	f.run(runTime)
	c.ready()
	cancel()
	clients.Wait()
	c.alike()
	for _, conn := range conns {
		conn.Close()
	}
	if breaches := l.Breaches(); len(breaches) > 0 {
		t.Error(strings.Join(breaches, "\n"))
	}
	return l
}

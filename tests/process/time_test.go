package process_test

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/belief"
	"github.com/redfence/redfence/tests/internal/process"
)

// TestTimeUnderNemesis checks TIME on a cluster that stores a key, and then gets no more writes.
func TestTimeUnderNemesis(t *testing.T) {
	t.Parallel()
	times := belief.Times{Now: time.Now}
	replies := func() int { n, _, _ := times.Result(); return n }
	n := underNemesis(t, ordeal{faults: 4}, replies, func(ctx context.Context, id int, c *process.Cluster, _ *rand.Rand) {
		conn := process.NewClient(c.Nodes[id%len(c.Nodes)].Client)
		defer conn.Close()
		tick := time.NewTicker(40 * time.Millisecond)
		defer tick.Stop()
		for stored := false; ctx.Err() == nil; <-tick.C {
			stored = stored || conn.Set(ctx, "key", "without a TTL", 0).Err() == nil
			times.Check(func() (time.Time, error) { return conn.Time(ctx).Result() })
		}
	})
	count, worst, err := times.Result()
	t.Logf("%d replies, off by at most %v", count, worst)
	if err != nil {
		t.Errorf("%v\n%s", err, n.again())
	}
}

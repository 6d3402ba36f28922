package compare

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// SpeedRun is one run of lock cycles: workers that lock and unlock names of their own.
type SpeedRun struct {
	System  string  `json:"system"`
	Workers int     `json:"workers"`
	Round   int     `json:"round"`
	Order   int     `json:"order"` // of all runs
	Seconds float64 `json:"seconds"`
	Cycles  int64   `json:"cycles"`
	Failed  int64   `json:"failed"` // locks that were not had at the first try, and releases that failed
	P50     float64 `json:"p50_ms"` // acquire latency; like P99, it is 0 and meaningless if Cycles is 0
	P99     float64 `json:"p99_ms"`
}

// PerSecond is the run's lock cycles a second.
func (r *SpeedRun) PerSecond() float64 { return float64(r.Cycles) / r.Seconds }

// speed runs the workload once. The clock starts when every worker has connected and all have worked for warmUp: hundreds of
// connections take longer than a quick round, and a node that was idle needs a moment to use all CPUs.
func (s *system) speed(ctx context.Context, prefix string, workers int, length time.Duration) (*SpeedRun, error) {
	c := s.client(newReach(), workers)
	defer c.close()
	var connected, all sync.WaitGroup
	var counted window
	start := make(chan struct{})
	tallies := make([]speedTally, workers)
	connected.Add(workers)
	for w := range workers {
		all.Go(func() {
			own := &tallies[w]
			own.took = newLatencies()
			// The name is another one, since a vote whose reply was late may stay for its lease.
			cycle(ctx, c, fmt.Sprintf("%s:%d:connect", prefix, w))
			connected.Done()
			<-start
			own.work(ctx, c, fmt.Sprintf("%s:%d", prefix, w), counted)
		})
	}
	connected.Wait()
	counted.from = time.Now().Add(warmUp)
	counted.to = counted.from.Add(length)
	close(start)
	all.Wait()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	run, took := &SpeedRun{System: s.name, Workers: workers, Seconds: length.Seconds()}, newLatencies()
	for _, own := range tallies {
		run.Cycles += own.cycles
		run.Failed += own.failed
		took.Merge(own.took)
	}
	run.P50 = float64(took.ValueAtQuantile(50)) / 1000
	run.P99 = float64(took.ValueAtQuantile(99)) / 1000
	return run, nil
}

// window is the time in which a cycle must end to be counted.
type window struct{ from, to time.Time }

// speedTally is what one worker has counted.
type speedTally struct {
	cycles, failed int64
	took           *hdrhistogram.Histogram // of acquires, in microseconds
}

func newLatencies() *hdrhistogram.Histogram {
	return hdrhistogram.New(1, time.Minute.Microseconds(), 3)
}

// work repeats cycles until the window ends.
func (t *speedTally) work(ctx context.Context, c *client, name string, counted window) {
	for ctx.Err() == nil {
		took, ok := cycle(ctx, c, name)
		switch now := time.Now(); {
		case now.After(counted.to):
			return
		case now.Before(counted.from):
		case ok:
			t.cycles++
			// An acquire times out long before the histogram's minute.
			_ = t.took.RecordValue(max(1, took.Microseconds()))
		default:
			t.failed++
		}
	}
}

// cycle locks and unlocks once. It returns how long the acquire took, and whether both succeeded.
func cycle(ctx context.Context, c *client, name string) (took time.Duration, ok bool) {
	m := c.mutex(name, workLease)
	began := time.Now()
	if err := m.LockContext(ctx); err != nil {
		return 0, false
	}
	took = time.Since(began)
	ok, err := m.UnlockContext(ctx)
	return took, ok && err == nil
}

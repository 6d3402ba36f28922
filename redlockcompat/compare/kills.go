package compare

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/go-redsync/redsync/v4"

	"github.com/redfence/redfence/internal/sleep"
)

// KillRun counts the calls on one system around one kill -9 of a master, or of the leader where there is one. A call is not retried.
type KillRun struct {
	System         string  `json:"system"`
	Timeout        float64 `json:"timeout_ms"` // for each master's reply
	Acquires       int     `json:"acquires"`
	FailedAcquires int     `json:"failed_acquires"`
	Extends        int     `json:"extends"`
	FailedExtends  int     `json:"failed_extends"`
	Longest        float64 `json:"longest_ms"` // of the acquires and extends
}

// killOnce kills a master of each system while workers lock on all of them, and starts the masters again after the workers have
// stopped. The systems run at the same time, so a stall of the machine hits all of them.
func killOnce(ctx context.Context, systems []*system, p pace, prefix string, rng *rand.Rand) ([]*KillRun, error) {
	victims := map[*master]bool{} // the systems of Redfence have the same leader
	for _, s := range systems {
		if err := s.restartProxy(ctx); err != nil {
			return nil, err
		}
		victims[s.victim(ctx, rng)] = true
	}
	working, stop := context.WithCancel(ctx)
	defer stop()
	var workers sync.WaitGroup
	var runs []*KillRun
	for i, s := range systems {
		calls := &killCalls{run: &KillRun{System: s.name, Timeout: milliseconds(masterTimeout)}}
		runs = append(runs, calls.run)
		for w := range serviceWorkers {
			workers.Go(func() {
				c := s.client(newReach(), 1)
				defer c.close()
				for n := 0; working.Err() == nil; n++ {
					calls.cycle(ctx, c, fmt.Sprintf("%s:%d:%d:%d", prefix, i, w, n))
				}
			})
		}
	}
	sleep.For(p.calm/2, ctx.Done())
	for m := range victims {
		m.kill()
	}
	sleep.For(p.outage, ctx.Done())
	stop()
	workers.Wait()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	for m := range victims {
		if err := m.start(); err != nil {
			return nil, err
		}
	}
	for _, s := range systems {
		if err := settle(ctx, s.masters); err != nil {
			return nil, err
		}
	}
	return runs, nil
}

// killCalls makes and counts the calls of a system's workers. It is safe for concurrent use.
type killCalls struct {
	mu  sync.Mutex
	run *KillRun
}

// cycle acquires, extends and releases a free name.
func (k *killCalls) cycle(ctx context.Context, c *client, name string) {
	m := c.NewMutex(name, redsync.WithExpiry(workLease), redsync.WithTries(1), redsync.WithTimeoutFactor(1))
	held := k.call(ctx, &k.run.Acquires, &k.run.FailedAcquires, func(ctx context.Context) bool { return m.LockContext(ctx) == nil })
	sleep.For(retryEvery, ctx.Done())
	if !held {
		return
	}
	k.call(ctx, &k.run.Extends, &k.run.FailedExtends, func(ctx context.Context) bool {
		// The error of a dead master is also returned beside a majority.
		ok, _ := m.ExtendContext(ctx)
		return ok
	})
	ctx, cancel := context.WithTimeout(ctx, masterTimeout)
	defer cancel()
	// The name is not used again.
	_, _ = m.UnlockContext(ctx)
}

// call counts a call and returns its result. Redsync asks the masters concurrently, so the call's timeout is that of each master.
func (k *killCalls) call(ctx context.Context, made, failed *int, call func(context.Context) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, masterTimeout)
	defer cancel()
	began := time.Now()
	ok := call(ctx)
	took := time.Since(began)
	k.mu.Lock()
	defer k.mu.Unlock()
	*made++
	if !ok {
		*failed++
	}
	k.run.Longest = max(k.run.Longest, milliseconds(took))
	return ok
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

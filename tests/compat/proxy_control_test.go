package compat_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// control repeats a write until it is stopped, to show what a plain client or the machine did while the libraries ran.
type control struct {
	t      *testing.T
	period time.Duration
	writes atomic.Int64
	pause  atomic.Int64 // the longest time between two writes, in nanoseconds
	stop   func()       // must precede the test's cleanup, which closes the nodes' ports
}

func startControl(t *testing.T, period time.Duration, write func() error) *control {
	c := &control{t: t, period: period}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		tick := time.NewTicker(period)
		defer tick.Stop()
		for last := time.Now(); ctx.Err() == nil; <-tick.C {
			if err := write(); err != nil {
				t.Errorf("%s: the control's write: %v", time.Now().Format(time.StampMilli), err)
				continue
			}
			c.pause.Store(max(c.pause.Load(), int64(time.Since(last))))
			c.writes.Add(1)
			last = time.Now()
		}
	})
	c.stop = func() {
		cancel()
		running.Wait()
	}
	return c
}

// startPlainClient starts a control that writes through the proxy.
func (s deployment) startPlainClient(period time.Duration) *control {
	return startControl(s.t, period, func() error { return s.proxy.Redis().Incr(context.Background(), "control").Err() })
}

// startDiskWriter starts a control that depends only on the machine's CPUs and disk.
func startDiskWriter(t *testing.T, period time.Duration) *control {
	file, err := os.Create(filepath.Join(t.TempDir(), "control"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return startControl(t, period, func() error {
		_, err := file.WriteString(".")
		return errors.Join(err, file.Sync())
	})
}

// served is a clock that runs only while the writes succeed and keep their period. It is never faster than real time.
func (c *control) served() time.Duration { return time.Duration(c.writes.Load()) * c.period }

// await returns when served has advanced by d.
func (c *control) await(d time.Duration) {
	end := c.served() + d
	process.UntilWithin(c.t, programLimit, "the control is served", func() bool { return c.served() >= end })
}

// longestPause returns the longest time between two writes since its last call.
func (c *control) longestPause() time.Duration {
	return time.Duration(c.pause.Swap(0)).Round(time.Millisecond)
}

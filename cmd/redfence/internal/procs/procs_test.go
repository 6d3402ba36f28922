package procs

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

// changesFor returns when adapt changes the processors, given the load of each period. The context ends after the last one.
func changesFor(t *testing.T, loads []load) (changes []string) {
	bubble.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(len(loads))*period+period/2)
		defer cancel()
		began := time.Now()
		note := func(what string) func() {
			return func() { changes = append(changes, fmt.Sprint(what, " at ", time.Since(began))) }
		}
		adapt(ctx, func(due time.Time) load { return loads[due.Sub(began)/period-1] }, note("one"), note("all"))
	})
	return changes
}

func TestProcessorsFollowTheLoad(t *testing.T) {
	quiet := func(periods int) []load {
		return slices.Repeat([]load{{used: 0.5, waiting: 1, late: time.Millisecond, heap: 8 << 20}}, periods)
	}
	for name, busy := range map[string][]load{
		"used": {{used: 0.9}}, "waiting": {{waiting: 10}}, "heap": {{heap: 100 << 20}},
		"beside busy processes": {{used: 0.3, late: 4 * time.Millisecond}},
	} {
		got := changesFor(t, slices.Concat(quiet(30), busy, busy, quiet(19), busy, quiet(25)))
		if want := []string{"one at 2s", "all at 3.1s", "one at 7.2s", "all at 7.75s"}; !slices.Equal(got, want) {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	if got := changesFor(t, quiet(19)); len(got) > 0 {
		t.Errorf("a node that ends soon after its start: %q", got)
	}
}

func TestIdleNodeIsQuietOnABusyMachine(t *testing.T) {
	if l := (load{used: 0.01, late: period}); !l.isQuiet() {
		t.Errorf("%+v is not quiet", l)
	}
}

// TestMeter checks the runtime's figures with goroutines that take turns on one processor.
func TestMeter(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	held := make([]byte, 2*heapMax)
	runtime.GC()
	const goroutines = 32
	m := newMeter()
	until := processorTime() + 3*period
	var all sync.WaitGroup
	for range goroutines {
		all.Go(func() {
			for processorTime() < until {
				runtime.Gosched()
			}
		})
	}
	all.Wait()
	if l := m.next(time.Now()); l.waiting < goroutines/3 || l.waiting > goroutines*3 || l.used <= 0 || l.used > 2 || l.heap < 2*heapMax {
		t.Errorf("%+v with %d goroutines on one processor and %d bytes", l, goroutines, len(held))
	}
	runtime.KeepAlive(held)
	if l := m.next(time.Now().Add(-period)); l.late < period || l.waiting > waitingMax || l.used > usedMax {
		t.Errorf("%+v in a late call after the goroutines have ended", l)
	}
}

package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
)

// The faults after which a leader's connections stay open.
const (
	sigstop   = "SIGSTOP"
	blackHole = "black hole"
)

var hangs = []string{sigstop, blackHole}

// measureHangs measures failovers from a hung leader under load. This build and the one that -old names, if it names one, take turns.
func measureHangs(t *testing.T, r *report, size scale) {
	r.Old = *oldFlag
	for _, fault := range hangs {
		t.Run(fault, func(t *testing.T) {
			f := failover{Nodes: 3, Fault: fault}
			current, old := f.startHanging(t, ""), (func(int) float64)(nil)
			if r.Old != "" {
				old = f.startHanging(t, process.Released(t, r.Old))
			}
			for i := range size.Stops {
				f.This = append(f.This, current(i))
				if old != nil {
					f.Old = append(f.Old, old(i))
				}
			}
			r.Hangs = append(r.Hangs, f)
		})
	}
}

// startHanging starts a cluster of a binary, and returns a function that measures one failover in milliseconds.
func (f *failover) startHanging(t *testing.T, binary string) func(round int) float64 {
	var c *process.Cluster
	strike := func(leader *process.Node) func() { leader.Stop(); return leader.Continue }
	if f.Fault == sigstop {
		c = process.New(t, f.Nodes)
	} else {
		var nw *process.Network
		c, nw = process.NewApart(t, f.Nodes)
		strike = func(leader *process.Node) func() { return nw.Drop(t, leader, process.Both, relay.DropAll) }
	}
	for _, n := range c.Nodes {
		n.Bin = binary
		n.Start()
	}
	c.Ready()
	return func(round int) float64 {
		defer startLoad(t, c, round)()
		return f.once(t, c, round, strike)
	}
}

// startLoad starts workers that lock on all nodes without a pause. It returns when each has done hungWarmUp cycles.
func startLoad(t *testing.T, c *process.Cluster, round int) (stop func()) {
	var addrs []string
	for _, n := range c.Nodes {
		addrs = append(addrs, n.Client)
	}
	f := openPlain(addrs, hungWorkers)
	ctx, cancel := context.WithCancel(t.Context())
	var workers sync.WaitGroup
	var warm atomic.Int64
	for i := range hungWorkers {
		workers.Go(func() {
			for try, cycles := 0, 0; ctx.Err() == nil; try++ {
				lock := f.worker(i, fmt.Sprintf("load:%d:%d:%d", round, i, try))
				if lock.acquire(ctx) != nil || lock.release(ctx) != nil {
					<-time.After(retryEvery)
					continue
				}
				cycles++
				if cycles == hungWarmUp {
					warm.Add(1)
				}
			}
		})
	}
	process.Until(t, "all workers lock", func() bool { return warm.Load() == hungWorkers })
	return func() { cancel(); f.close(); workers.Wait() }
}

func (r *report) hangs(b *strings.Builder) {
	fmt.Fprintf(b, "\n## Failover from a hung leader\n\nMilliseconds from the fault until the seats of both other nodes have granted a lock: median, p95, maximum.\n"+
		"%d workers lock on all three nodes. A black hole drops all packets between the leader and its peers.\n\n", hungWorkers)
	fmt.Fprintf(b, "| fault | times | this build | old build %s | median of at most %d ms |\n| --- | --- | --- | --- | --- |\n", r.Old, hungMedianMost)
	met := map[bool]string{true: "met", false: "not met"}
	for _, f := range r.Hangs {
		fmt.Fprintf(b, "| %s | %d | %s | %s | %s |\n", f.Fault, len(f.This), showFailover(f.This), showFailover(f.Old), met[spreadOf(f.This).median <= hungMedianMost])
	}
}

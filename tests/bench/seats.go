package main

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
)

// What the part seats measures. The systems of an earlier build have oldSuffix behind these names.
const (
	mastersName = "three-masters"
	onSeatsName = "on-seats"
	mixedName   = "shared-beside-seats"
	aloneName   = "shared-alone"
	oldSuffix   = "-old"
)

// servedSystem is a system with the servers whose CPU time counts for it.
type servedSystem struct {
	system
	servers []string      // addresses
	leads   *process.Node // nil for Redis
}

// measureSeats compares redsync on seats with redsync on durable Redis, and the shared port with that of the build that -old names.
// Short runs take turns, each round in the reverse order of the one before.
//
// With many workers the seats are bound by CPU: each of a cycle's six commands is applied on three nodes, and four are forwarded. At 64
// workers, perf shows a third of the nodes' time in client connections, a fifth in applying entries, a sixth in Go's scheduler, and an
// eighth each in forwarding and in the log. Pacing the followers' batches, one CPU for each node, and a smaller heap each change the
// throughput by no more than the noise. One worker takes 2.01 entries a cycle.
//
// The connections' third is, by --pprof: 15 % of all CPU time in socket calls, 5 % in handing commands to the replica, and no other step
// above 3 %. A build with that profile (go build -pgo) has 0.94 to 1.03 of the throughput at 1 to 256 workers, so there is no default.pgo.
func measureSeats(t *testing.T, r *report, size scale) {
	all := seatSystems(startBuild(t, ""), "")
	if *oldFlag != "" {
		r.Old = *oldFlag
		all = append(all, seatSystems(startBuild(t, process.Released(t, r.Old)), oldSuffix)...)
	}
	if path, err := exec.LookPath(*redisFlag); err != nil {
		r.NotRun[mastersName] = err.Error()
	} else {
		addrs := startRedis(t, path, 3, true)
		open := func(workers int) (fleet, error) { return openRedlock(addrs, workers), nil }
		all = slices.Insert(all, 0, servedSystem{system: system{name: mastersName, open: open}, servers: addrs})
	}
	for round := range size.BuildRounds {
		for _, workers := range workerCounts {
			for _, s := range all {
				s.measure(t, r, round, load{workers: workers, length: seatsLength})
			}
		}
		slices.Reverse(all)
	}
}

func seatSystems(c *process.Cluster, suffix string) (all []servedSystem) {
	leader := c.Leader()
	var nodes, seats []string
	for i, n := range c.Nodes {
		nodes, seats = append(nodes, n.Client), append(seats, n.Seats[i])
	}
	add := func(name string, open func(workers int) fleet) {
		s := system{name: name + suffix, open: func(workers int) (fleet, error) { return open(workers), nil }, leader: func() string { return c.Leader().ID }}
		all = append(all, servedSystem{s, nodes, leader})
	}
	add(onSeatsName, func(workers int) fleet { return openRedlock(seats, workers) })
	add(aloneName, func(workers int) fleet { return openPlain([]string{leader.Client}, workers) })
	add(mixedName, func(workers int) fleet { return besideSeats(openPlain([]string{leader.Client}, workers), seats) })
	return all
}

// measure runs a load, and records the CPU time of all servers and the entries of the log.
func (s *servedSystem) measure(t *testing.T, r *report, round int, l load) {
	runs := len(r.Runs)
	cpu, entries := s.used(t)
	measureAll(t, r, []system{s.system}, round, l)
	if len(r.Runs) > runs {
		x := &r.Runs[runs]
		cpuAfter, entriesAfter := s.used(t)
		cycles := float64(x.Cycles + 2*int64(l.workers)) // each worker has one before the clock runs, and one that ends too late
		x.Processor, x.Entries = (cpuAfter-cpu)*1e6/cycles, (entriesAfter-entries)/cycles
	}
}

// used returns the CPU seconds of all servers and the index of the log, since their start.
func (s *servedSystem) used(t *testing.T) (cpu, entries float64) {
	for _, addr := range s.servers {
		c := process.NewClient(addr)
		info := c.InfoMap(t.Context(), "cpu")
		c.Close()
		for _, field := range []string{"used_cpu_sys", "used_cpu_user"} {
			seconds, err := strconv.ParseFloat(info.Item("CPU", field), 64)
			if err != nil {
				t.Fatal(addr, info.Err(), err)
			}
			cpu += seconds
		}
	}
	if s.leads != nil {
		entries = applied(t, s.leads)
	}
	return cpu, entries
}

// mixedFleet is a fleet beside which other workers lock on seats until it is closed.
type mixedFleet struct {
	fleet
	stop func()
}

func (f mixedFleet) close() {
	f.stop()
	f.fleet.close()
}

// besideSeats adds seat traffic to a fleet. It has a fixed rate, so that a build with faster seats doesn't get more of it.
func besideSeats(f fleet, seats []string) fleet {
	ctx, cancel := context.WithCancel(context.Background())
	others := openRedlock(seats, besideWorkers)
	var all sync.WaitGroup
	for i := range besideWorkers {
		all.Go(func() { lockAtRate(ctx, others.worker(i, fmt.Sprint("beside:", i))) })
	}
	return mixedFleet{f, func() { cancel(); all.Wait(); others.close() }}
}

func lockAtRate(ctx context.Context, lock locker) {
	tick := time.NewTicker(time.Second * besideWorkers / besideRate)
	defer tick.Stop()
	for own := newTally(); ; {
		select {
		case now := <-tick.C:
			cycle(context.WithoutCancel(ctx), lock, own, now)
		case <-ctx.Done():
			return
		}
	}
}

func (r *report) seats(b *strings.Builder) {
	fmt.Fprintf(b, "\n## Seats\n\nredsync on 3 seats and on 3 Redis with `appendfsync always`. Medians of %d rounds; ratios are taken within a round.\n\n", r.Scale.BuildRounds)
	b.WriteString("| workers | | cycles/s | against Redis | at least | entries a cycle | CPU time of the servers, µs a cycle |\n| --- | --- | --- | --- | --- | --- | --- |\n")
	entries, cpu := func(x *run) float64 { return x.Entries }, func(x *run) float64 { return x.Processor }
	for _, workers := range workerCounts {
		for _, name := range []string{onSeatsName, onSeatsName + oldSuffix, mastersName} {
			ratio, target := r.ratio(name, mastersName, workers), "-"
			if name == onSeatsName {
				target = fmt.Sprintf("%.2f: %s", seatsLeast[workers], verdict(ratio, seatsLeast[workers]))
			}
			fmt.Fprintf(b, "| %d | `%s` | %s | %s | %s | %s | %s |\n", workers, name, r.figure(name, workers, 0, (*run).perSecond).show("%.0f"),
				ratio.show("%.2f"), target, r.figure(name, workers, 0, entries).show("%.2f"), r.figure(name, workers, 0, cpu).show("%.0f"))
		}
	}
	if r.Old == "" {
		return
	}
	fmt.Fprintf(b, "\nCycles on the shared port over those of %s, alone and beside %d cycles a second on seats:\n\n| workers | alone | beside seats |\n| --- | --- | --- |\n", r.Old, besideRate)
	for _, workers := range workerCounts {
		fmt.Fprintf(b, "| %d | %s | %s |\n", workers, r.ratio(aloneName, aloneName+oldSuffix, workers).show("%.2f"), r.ratio(mixedName, mixedName+oldSuffix, workers).show("%.2f"))
	}
}

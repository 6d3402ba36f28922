package main

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/tests/internal/process"
)

// This build beside the one of an earlier commit, each with three nodes, and beside Redlock and the barest locks on raft.
const (
	newBuildName   = "redfence-this-build"
	oldBuildName   = "redfence-old-build"
	besideName     = "redlock3-fsync-beside"
	bareBesideName = "bare-locks-beside"
)

// measureBuilds compares this build with the one that -old names, if it names one. Short runs take turns, each round in the reverse
// order of the one before.
func measureBuilds(t *testing.T, r *report, size scale) {
	if *oldFlag == "" {
		return
	}
	r.Old = *oldFlag
	var all []system
	leaders := map[string]int{} // process ids
	add := func(name, addr string, pid int) {
		leaders[name] = pid
		all = append(all, system{name: name, open: func(workers int) (fleet, error) { return openPlain([]string{addr}, workers), nil }})
	}
	old, current, bare := startBuild(t, process.Released(t, r.Old)).Leader(), startBuild(t, "").Leader(), startBareLocks(t)
	add(bareBesideName, bare.leader(), bare[bare.leader()])
	add(oldBuildName, old.Client, old.PID())
	add(newBuildName, current.Client, current.PID())
	if path, err := exec.LookPath(*redisFlag); err != nil {
		r.NotRun[besideName] = err.Error()
	} else {
		addrs := startRedis(t, path, 3, true)
		all = append(all, system{name: besideName, open: func(workers int) (fleet, error) { return openRedlock(addrs, workers), nil }})
	}
	for round := range size.BuildRounds {
		for _, workers := range workerCounts {
			for _, s := range all {
				measureProcessor(t, r, leaders[s.name], s, round, load{workers: workers, length: buildsLength})
			}
		}
		slices.Reverse(all)
	}
}

// startBuild starts three nodes of a binary, or of the one under test.
func startBuild(t *testing.T, binary string) *process.Cluster {
	c := process.New(t, 3)
	for _, n := range c.Nodes {
		n.Bin = binary
		n.Start()
	}
	c.Ready()
	return c
}

func (r *report) builds(b *strings.Builder) {
	if r.Old == "" {
		return
	}
	fmt.Fprintf(b, "\n## This build and that of %s\n\nThree nodes, through the leader, beside redsync on 3 Redis with `appendfsync always` and `bare-locks`. Medians of %d rounds; ratios are taken within a round.\n\n", r.Old, r.Scale.BuildRounds)
	b.WriteString("| workers | | cycles/s | p50 of an acquire, ms | processor time of the leader, µs a cycle | cycles against Redlock | p50 against Redlock |\n| --- | --- | --- | --- | --- | --- | --- |\n")
	p50, processor := func(x *run) float64 { return x.P50 }, func(x *run) float64 { return x.Processor }
	for _, workers := range workerCounts {
		for _, name := range []string{newBuildName, oldBuildName, bareBesideName, besideName} {
			fmt.Fprintf(b, "| %d | `%s` | %s | %s | %s | %s | %s |\n", workers, name, r.figure(name, workers, 0, (*run).perSecond).show("%.0f"),
				r.figure(name, workers, 0, p50).show("%.2f"), r.figure(name, workers, 0, processor).show("%.1f"),
				r.ratio(name, besideName, workers).show("%.2f"), r.times(name, besideName, workers, p50).show("%.2f"))
		}
		fmt.Fprintf(b, "| %d | this over old | %s | %s | %s | | |\n", workers, r.ratio(newBuildName, oldBuildName, workers).show("%.2f"),
			r.times(newBuildName, oldBuildName, workers, p50).show("%.2f"), r.times(newBuildName, oldBuildName, workers, processor).show("%.2f"))
	}
}

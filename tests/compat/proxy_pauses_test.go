package compat_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

var pauseTries = flag.Int("tries", 0, "run TestProxyPauses with this many tries of each fault (make bench-pauses)")

// pauseAims are the longest pauses of a client that the proxy aims at, by the role of its node.
var pauseAims = map[string]time.Duration{"follower": 80 * time.Millisecond, "leader": 300 * time.Millisecond}

// TestProxyPauses measures the longest pause of a client that writes every millisecond, from a fault of the proxy's node until that node
// is ready again. It fails only if a write does.
func TestProxyPauses(t *testing.T) {
	if *pauseTries == 0 {
		t.Skip("make bench-pauses runs it")
	}
	table := tableRow("the proxy's node", "is", "median, ms", "longest, ms", "aim, ms", "tries above it", "longest stall of the machine, ms") +
		strings.Repeat("| --- ", 7) + "|\n"
	for _, leads := range []bool{false, true} {
		for _, f := range nodeFaults {
			if strings.HasPrefix(f.name, *onlyFault) {
				t.Run(roleName(leads)+" "+f.name, func(t *testing.T) { table += f.measurePauses(t, leads) })
			}
		}
	}
	fmt.Printf("\n%d tries of each fault:\n\n%s\n", *pauseTries, table)
}

// measurePauses returns a row of the table.
func (f nodeFault) measurePauses(t *testing.T, leads bool) string {
	const (
		settle = 100 * time.Millisecond
		// TCP repeats dropped packets after growing pauses, so the last fault outlasts its end. Sooner, a try would have two faults.
		rest = time.Second
	)
	s := startDeployment(t)
	client, machine := s.startPlainClient(time.Millisecond), startDiskWriter(t, controlPeriod)
	defer client.stop()
	defer machine.stop()
	var pauses, stalls []time.Duration
	for len(pauses) < *pauseTries {
		client.await(rest)
		victim := s.inUse()
		s.cast(victim, leads)
		client.await(settle + rand.N(settle)) // at any phase of the heartbeats and probes
		if s.inUse() != victim || (s.master() == victim) != leads {
			continue
		}
		client.longestPause()
		machine.longestPause()
		heal := f.cause(s, victim)
		client.await(settle)
		heal()
		s.cluster.Ready()
		client.await(settle)
		pauses, stalls = append(pauses, client.longestPause()), append(stalls, machine.longestPause()-controlPeriod)
	}
	t.Log(pauses)
	slices.Sort(pauses)
	aim := pauseAims[roleName(leads)]
	within, _ := slices.BinarySearch(pauses, aim+1)
	ms := func(d time.Duration) string { return fmt.Sprint(d.Milliseconds()) }
	return tableRow(roleName(leads), f.name, ms(pauses[len(pauses)/2]), ms(slices.Max(pauses)), ms(aim), fmt.Sprint(len(pauses)-within), ms(slices.Max(stalls)))
}

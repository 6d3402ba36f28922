package main

import (
	"context"
	"fmt"
	"maps"
	"testing"
)

// measureCycles measures every system in turn, at each number of workers, round
// after round, so that whatever else the machine does meets all of them.
func measureCycles(t *testing.T, r *report, size scale) {
	all, notRun := systems(t)
	maps.Copy(r.NotRun, notRun)
	var own, contended []system
	for _, s := range all {
		if a := (about{s.name, s.title, s.durable}); s.contended {
			contended, r.Contended = append(contended, s), append(r.Contended, a)
		} else {
			own, r.Systems = append(own, s), append(r.Systems, a)
		}
	}
	for round := range size.Rounds {
		for _, workers := range workerCounts {
			measureAll(t, r, own, round, load{workers: workers, length: size.Length})
		}
	}
	for round := range size.OfferedRounds {
		measureAll(t, r, own, round, load{workers: offeredWorkers, rate: offeredRate, length: size.Length})
	}
	for round := range size.Contended {
		measureAll(t, r, contended, round, load{workers: contendedWorkers, oneName: true, length: size.Length})
	}
}

// measureAll runs one load on each system. One that fails is missed in the report;
// the others are measured all the same.
func measureAll(t *testing.T, r *report, all []system, round int, l load) {
	for _, s := range all {
		l.prefix = fmt.Sprintf("bench:%d", len(r.Runs)+1)
		got, err := s.once(context.Background(), l)
		if err != nil {
			t.Error(err)
			continue
		}
		got.Round, got.Order = round+1, len(r.Runs)+1
		r.Runs = append(r.Runs, *got)
		t.Logf("round %d, %3d workers, %-18s %8.0f cycles/s, p50 %.2f ms, %d failed", got.Round, l.workers, s.name, got.perSecond(), got.P50, got.Failed)
	}
}

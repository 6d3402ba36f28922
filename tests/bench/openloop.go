package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redfence/redfence/tests/seed"
)

// openLoop has the results of the part open-loop at one distance.
type openLoop struct {
	distance
	Loads []openLoad `json:"loads"`
}

type openLoad struct {
	phase
	Runs map[string][]openRun `json:"runs"` // by system and round
}

type openRun struct {
	latencies
	usage
}

// measureOpenLoop gives all systems the same arrivals within a round. Each round has the reverse order of the one before.
func measureOpenLoop(t *testing.T, r *report, size scale) {
	r.Seed = seed.New(t, r.Seed)
	atEachDistance(t, r, func(t *testing.T, d distance, all []hostedSystem) {
		result, rounds := openLoop{distance: d}, size.OpenRounds
		if d.RoundTrip == goalRoundTrip {
			rounds = size.GoalRounds
		}
		for _, p := range openLoads {
			p.Length /= size.OpenDivisor
			result.Loads = append(result.Loads, openLoad{p, map[string][]openRun{}})
		}
		for round := range cmp.Or(*roundsFlag, rounds) {
			for _, l := range result.Loads {
				for _, s := range all {
					arrivals, used := s.offer(t, r, r.Seed+uint64(round), l.phase)
					x := openRun{dueBetween(arrivals, 0, l.Length), used}
					l.Runs[s.name] = append(l.Runs[s.name], x)
					text := fmt.Sprintf("%v, round %d, %g/s, %d pollers, %s: %s", d.RoundTrip, round+1, l.Rate, l.Pollers, s.name, x.summary())
					t.Log(text)
					if x.Failed > 0 {
						r.Troubles = append(r.Troubles, fmt.Sprintf("%s (%q)", text, x.Error))
					}
				}
			}
			slices.Reverse(all)
		}
		r.OpenLoop = append(r.OpenLoop, result)
	})
}

func (r *report) openLoop(b *strings.Builder) {
	fmt.Fprintf(b, "\n## Open loop\n\nRequests arrive at random (TEST_SEED=%d), and each holds its own lock for up to %v. p50 and p99 are those of the acquires\n"+
		"of all rounds, from when each was due. The ratio to Redlock is taken within a round.\n", r.Seed, holdMax)
	for _, d := range r.OpenLoop {
		b.WriteString(d.heading() + "| locks/s | pollers | system | samples | p50, ms | p99, ms | failed | p50 over Redlock's | goal | p99 over the old build's | fsyncs/s: leader, followers |" +
			" mean ms: acquire, command, commit, write | CPUs busy |\n|" + strings.Repeat(" --- |", 13) + "\n")
		for _, l := range d.Loads {
			for _, name := range sortedKeys(l.Runs) {
				all, ratio, goal, overOld := l.pooled(name), l.overRedlock(name), "-", "-"
				if most := openGoals[name]; most > 0 && ratio.n > 0 && d.RoundTrip == goalRoundTrip {
					goal = fmt.Sprintf("%g: %s", most, metIf(ratio.median <= most))
				}
				if old := l.pooled(name + oldSuffix).percentile(99); old > 0 {
					overOld = fmt.Sprintf("%.2f", all.percentile(99)/old)
				}
				fmt.Fprintf(b, "| %g | %d | `%s` | %d | %.2f | %.2f | %d | %s | %s | %s | %s | %s |\n", l.Rate, l.Pollers, name, len(all.Took),
					all.percentile(50), all.percentile(99), all.Failed, ratio.show("%.2f"), goal, overOld, l.showFsyncs(name), l.showUsage(name))
			}
		}
	}
}

func (l openLoad) pooled(name string) (all latencies) {
	for _, x := range l.Runs[name] {
		all.Took, all.Failed = append(all.Took, x.Took...), all.Failed+x.Failed
	}
	return all
}

func (l openLoad) overRedlock(name string) spread {
	var ratios []float64
	for round, x := range l.Runs[redlock3FsyncName] {
		ratios = append(ratios, l.Runs[name][round].percentile(50)/x.percentile(50))
	}
	return spreadOf(ratios)
}

// showFsyncs returns the mean of each node, or "-" if a node has no count.
func (l openLoad) showFsyncs(name string) string {
	mean := make([]float64, 3)
	for _, x := range l.Runs[name] {
		for node, rate := range x.Fsyncs {
			mean[node] += rate / float64(len(l.Runs[name]))
		}
	}
	if slices.Contains(mean, 0) {
		return "-"
	}
	return fmt.Sprintf("%.0f, %.0f, %.0f", mean[0], mean[1], mean[2])
}

// showUsage returns two cells with the medians of the rounds.
func (l openLoad) showUsage(name string) string {
	var acquire, command, commit, write, busy []float64
	for _, x := range l.Runs[name] {
		acquire, command, commit = append(acquire, x.mean()), append(command, x.Command), append(commit, x.Commit)
		write, busy = append(write, x.Write), append(busy, x.Busy)
	}
	var times []string
	for _, rounds := range [][]float64{acquire, command, commit, write} {
		if ms := spreadOf(rounds).median; ms > 0 {
			times = append(times, fmt.Sprintf("%.2f", ms))
		}
	}
	return fmt.Sprintf("%s | %.0f %%", strings.Join(times, ", "), spreadOf(busy).median)
}

func metIf(ok bool) string {
	if ok {
		return "met"
	}
	return "not met"
}

package main

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/seed"
)

// overload has the results of the part overload at one distance.
type overload struct {
	distance
	Capacities []capacity `json:"capacities"`
	Recoveries []recovery `json:"recoveries"`
}

type capacity struct {
	System string  `json:"system"`
	Rate   float64 `json:"locks_per_second"` // 0 if the system doesn't sustain searchFrom
	At     string  `json:"latency"`          // at that rate, or else at searchFrom
}

type recovery struct {
	System    string        `json:"system"`
	Before    string        `json:"before"`
	During    string        `json:"during"`
	Recovered bool          `json:"recovered"`
	Took      time.Duration `json:"took_ns"`
	After     string        `json:"after"` // from Took on, which shows a relapse
}

func measureOverload(t *testing.T, r *report, size scale) {
	r.Seed = seed.New(t, r.Seed)
	atEachDistance(t, r, func(t *testing.T, d distance, all []hostedSystem) {
		result := overload{distance: d, Capacities: searchRates(t, r, size, all)}
		for i, s := range all {
			if highest := result.Capacities[i].Rate; d.RoundTrip == goalRoundTrip && highest > 0 && s.name != etcdTxnName {
				result.Recoveries = append(result.Recoveries, s.overload(t, r, size, highest))
			}
		}
		r.Overload = append(r.Overload, result)
	})
}

func (l latencies) sustained() bool { return l.Failed == 0 && l.percentile(99) < millis(sustainedP99) }

// searchRates finds each system's highest sustained rate by bisection on a logarithmic scale. The systems take turns at each step.
func searchRates(t *testing.T, r *report, size scale, all []hostedSystem) []capacity {
	found, length := make([]capacity, len(all)), probeLength/size.OpenDivisor
	for i, s := range all {
		l := s.probe(t, r, searchFrom, length)
		found[i] = capacity{System: s.name, At: l.summary()}
		if l.sustained() {
			found[i].Rate = searchFrom
		}
	}
	factor := float64(searchTo) / searchFrom
	for range size.SearchSteps {
		factor = math.Sqrt(factor)
		for i, s := range all {
			if rate := math.Round(found[i].Rate * factor); rate > 0 {
				if l := s.probe(t, r, rate, length); l.sustained() {
					found[i] = capacity{s.name, rate, l.summary()}
				}
			}
		}
	}
	return found
}

// probe offers a rate. It tries again if only the tail was slow: one stall of the disk would misdirect the rest of the search.
func (s hostedSystem) probe(t *testing.T, r *report, rate float64, length time.Duration) (l latencies) {
	for range probeTries {
		arrivals, _ := s.offer(t, r, r.Seed, phase{Rate: rate, Length: length})
		l = dueBetween(arrivals, 0, length)
		t.Logf("%s, %g/s: %s", s.name, rate, l.summary())
		if l.sustained() || l.Failed > 0 || l.percentile(50) >= millis(sustainedP99) {
			break
		}
	}
	return l
}

// overload offers a normal rate, twice the highest, and the normal rate again, without a pause and on the same connections.
func (s hostedSystem) overload(t *testing.T, r *report, size scale, highest float64) recovery {
	normal := min(offeredRate, highest/2)
	before := phase{Rate: normal, Length: normalLength}
	during := phase{Rate: 2 * highest, Length: overloadLength / size.OpenDivisor}
	after := phase{Rate: normal, Length: recoveryLength/size.OpenDivisor + normalLength}
	all, _ := s.offer(t, r, r.Seed, before, during, after)
	x := findRecovery(all, before.Length, before.Length+during.Length, before.Length+during.Length+after.Length)
	x.System = s.name
	t.Logf("%+v", x)
	return x
}

// findRecovery looks for the first period of normal latency after an overload that lasted from began to ended.
func findRecovery(all []arrival, began, ended, last time.Duration) recovery {
	before := dueBetween(all, 0, began)
	x := recovery{Before: before.summary(), During: dueBetween(all, began, ended).summary()}
	for from := ended; !x.Recovered && from+normalLength <= last; from += recoveryStep {
		// The median of the whole period would be normal before its first half is.
		x.Took, x.Recovered = from-ended, dueBetween(all, from, from+normalLength).sustained() &&
			dueBetween(all, from, from+recoveryStep).percentile(50) <= normalP50Most*before.percentile(50)
	}
	x.After = dueBetween(all, ended+x.Took, last).summary()
	return x
}

func (r *report) overload(b *strings.Builder) {
	fmt.Fprintf(b, "\n## Overload\n\nThe highest rate of random arrivals (TEST_SEED=%d) with a p99 under %v and no failures, of %d to %d a second.\n"+
		"The load generator and the proxies share the CPUs with the servers.\n", r.Seed, sustainedP99, searchFrom, searchTo)
	for _, d := range r.Overload {
		b.WriteString(d.heading() + "| system | locks/s | at that rate |\n| --- | --- | --- |\n")
		for _, c := range d.Capacities {
			rate := fmt.Sprint(c.Rate)
			if c.Rate == 0 {
				rate = fmt.Sprint("none, not even ", searchFrom)
			}
			fmt.Fprintf(b, "| `%s` | %s | %s |\n", c.System, rate, c.At)
		}
		if len(d.Recoveries) == 0 {
			continue
		}
		fmt.Fprintf(b, "\n%v at twice that rate, between periods at %d a second (at most half that rate). Latency is normal once the p50 is at most\n"+
			"%g times what it was before, and the next %v has a p99 under %v and no failures.\n\n",
			overloadLength/r.Scale.OpenDivisor, offeredRate, normalP50Most, normalLength, sustainedP99)
		fmt.Fprintf(b, "| system | before | during | normal after | goal: %v | from then on |\n| --- | --- | --- | --- | --- | --- |\n", recoveryGoal)
		for _, x := range d.Recoveries {
			took := x.Took.String()
			if !x.Recovered {
				took = "more than " + took
			}
			fmt.Fprintf(b, "| `%s` | %s | %s | %s | %s | %s |\n", x.System, x.Before, x.During, took, metIf(x.Recovered && x.Took <= recoveryGoal), x.After)
		}
	}
}

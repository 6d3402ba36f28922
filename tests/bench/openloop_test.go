package main

import (
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/bubble"
)

type instantFleet struct{ fleet }

func (instantFleet) worker(int, string) locker { return &slowLock{} }

func TestLateGeneratorHidesNoLatency(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		all := schedule(1, phase{Rate: 1000, Length: time.Second})
		play(t.Context(), instantFleet{}, "x", all, func(due time.Time) { time.Sleep(time.Until(due) + time.Second) })
		if l := dueBetween(all, 0, time.Second); l.percentile(50) != 1000 || len(l.Took) < 900 || len(l.Took) > 1100 {
			t.Error(l.summary())
		}
	})
}

func TestRecoveryIsFound(t *testing.T) {
	for _, bad := range []arrival{{took: 2 * time.Millisecond}, {took: time.Second}, {err: errLost}} {
		all := schedule(1, phase{Rate: 1000, Length: 8 * time.Second})
		for i, a := range all {
			all[i].took = time.Millisecond
			if a.due >= time.Second && a.due < 5*time.Second {
				all[i].took, all[i].err = bad.took, bad.err
			}
		}
		if x := findRecovery(all, time.Second, 2*time.Second, 8*time.Second); !x.Recovered || x.Took != 3*time.Second {
			t.Errorf("%+v: %+v, want a recovery after 3 s", bad, x)
		}
		if x := findRecovery(all, time.Second, 2*time.Second, 5*time.Second); x.Recovered {
			t.Errorf("%+v: %+v, want no recovery", bad, x)
		}
	}
}

func TestOpenLoopPoolsRounds(t *testing.T) {
	rounds := func(took ...float64) (all []openRun) {
		for _, ms := range took {
			all = append(all, openRun{latencies{Took: []float64{ms}}, usage{Command: ms - 1, Commit: 2, Write: 1, Busy: 10 * ms}})
		}
		return all
	}
	runs := map[string][]openRun{redlock3FsyncName: rounds(1, 4, 3), leaderName: rounds(2, 4, 9), leaderName + oldSuffix: rounds(18, 1, 1)}
	r := report{Part: "open-loop", OpenLoop: []openLoop{{distance{RoundTrip: goalRoundTrip}, []openLoad{{Runs: runs}}}}}
	want := "`redfence-leader` | 3 | 4.00 | 9.00 | 0 | 2.00 (1.00 to 3.00) | 1.3: not met | 0.50 | - | 4.00, 3.00, 2.00, 1.00 | 40 % |"
	if page := r.markdown(); !strings.Contains(page, want) {
		t.Errorf("the page doesn't say %q:\n%s", want, page)
	}
}

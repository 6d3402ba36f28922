package replica

import (
	"strings"
	"testing"
	"time"
)

// TestPauseAfterAStoppedScript checks that a repeated endless script leaves most of the time to other commands.
func TestPauseAfterAStoppedScript(t *testing.T) {
	t.Parallel()
	const runTime = 100 * time.Millisecond
	runs := make(chan time.Time, 2)
	c := newCluster(t, 1, func(cfg *Config) {
		cfg.ScriptLog = func(int, string) { runs <- <-time.After(runTime) } // makes the script slow
	})
	for range 2 {
		if v := do(t, c.nodes[0], "eval", "for i = 1, 1e5 do end redis.log(0, '') return ('x'):rep(1e9)", "0"); !strings.Contains(v.Str, "budget") {
			t.Fatalf("the script was not stopped: %+v", v)
		}
	}
	if first, second := <-runs, <-runs; second.Sub(first) < 4*runTime {
		t.Errorf("the second run ended %v after the first, want at least %v", second.Sub(first), 4*runTime)
	}
}

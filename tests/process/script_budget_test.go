package process_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redfence/redfence/fsm/script"
	"github.com/redfence/redfence/tests/internal/process"
)

// TestScriptBudget checks that all nodes apply the leader's --script-budget, and that the cluster reports a stopped script once.
func TestScriptBudget(t *testing.T) {
	const metric, line = "redfence_scripts_over_budget_total", "script exceeded its budget"
	c := process.Start(t, 3, "--script-budget", "4000000")
	leader := c.Leader()
	follower := c.Others(leader)[0]
	client := follower.Redis()
	if got := client.ConfigGet(t.Context(), "script-budget").Val(); got["script-budget"] != "4000000" {
		t.Errorf("CONFIG GET: %v", got)
	}
	check(t, client.Eval(t.Context(), "for i = 1, 3e6 do end return redis.call('set', 'k', 'v')", nil).Err())
	source := func(i int) string { return fmt.Sprint("return ('x'):rep(1e9) -- ", i) }
	for i := range 50 {
		if err := client.Eval(t.Context(), source(i%25), nil).Err(); err == nil || !strings.Contains(err.Error(), "--script-budget") {
			t.Fatalf("a script over its budget: %v", err)
		}
	}
	first := script.SHA1(source(0))
	process.Until(t, "the leader has reported 20 scripts and the rest", func() bool {
		counts, log := metrics(leader), leader.Log()
		return strings.Contains(counts, metric+`{sha1="`+first+`"} 2`) && strings.Contains(counts, metric+`{sha1="other"} 10`) &&
			strings.Count(log, first) == 1 && strings.Count(log, line) == 21
	})

	leader.Kill()
	leader.Args = append(leader.Args, "--script-budget", "1000000")
	leader.Start()
	c.Ready()
	for _, n := range c.Nodes {
		process.Until(t, "the node has applied the long script", func() bool { return strings.HasPrefix(n.Info("db0"), "keys=1,") })
		if strings.Contains(metrics(n), metric) {
			t.Error("a follower or a replay has counted a script")
		}
	}
}

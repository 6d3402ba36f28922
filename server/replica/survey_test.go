package replica

import (
	"errors"
	"slices"
	"testing"
	"time"
)

// TestSurvey checks that a node gets the answers of all others, and doesn't wait for one that is stopped. Without a leader it
// doesn't know the members, and returns an error.
func TestSurvey(t *testing.T) { inVirtualTime(t, testSurvey) }

func testSurvey(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) {
		node := cfg.NodeID
		cfg.OnSurvey = func(question string) string { return node + " " + question }
		cfg.NoLeaderWait = 4 * time.Second
	})
	wantAnswers := func(i int, want ...string) {
		t.Helper()
		answers, err := c.nodes[i].Survey(t.Context(), "who?")
		slices.Sort(answers)
		if err != nil || !slices.Equal(answers, want) {
			t.Errorf("%s got %q, %v, want %q", c.cfgs[i].NodeID, answers, err, want)
		}
	}
	wantAnswers(0, "n2 who?", "n3 who?")
	wantAnswers(1, "n1 who?", "n3 who?")
	wantAnswers(2, "n1 who?", "n2 who?")

	leader := c.leader()
	gone := c.another(leader)
	rest := c.another(leader, gone)
	c.stop(gone)
	wantAnswers(leader, c.cfgs[rest].NodeID+" who?")
	wantAnswers(rest, c.cfgs[leader].NodeID+" who?")

	c.stop(leader)
	if answers, err := c.nodes[rest].Survey(t.Context(), "who?"); !errors.Is(err, ErrNoLeader) {
		t.Errorf("without a leader: %q, %v", answers, err)
	}
}

package replica

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica/wire"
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

// TestCountWithOlderNodes checks that no node is left out of a count of subscribers while nodes may keep theirs without a lease.
func TestCountWithOlderNodes(t *testing.T) {
	inBubble(t, 3, func(cfg *Config) {
		cfg.testVersion = wire.SubscriberLeases - 1
		cfg.CountsSubscribers = func(question string) bool { return question == "count" }
	}, func(t *testing.T, nodes []*Node) {
		leader, others := roles(t, nodes)
		if answers, err := others[0].Survey(t.Context(), "count"); err != nil || len(answers) != 2 {
			t.Errorf("with all nodes: %q, %v", answers, err)
		}
		others[1].Close()
		wantError := func(n *Node) {
			t.Helper()
			if answers, err := n.Survey(t.Context(), "count"); !errors.Is(err, ErrSilentNode) {
				t.Errorf("%s got %q, %v", n.cfg.NodeID, answers, err)
			}
		}
		wantError(leader)
		wantError(others[0])
		leader.leader.CountsSubscribers = nil // an older leader treats a count like any question
		wantError(others[0])
		if answers, err := others[0].Survey(t.Context(), "who?"); err != nil || len(answers) != 1 {
			t.Errorf("another question: %q, %v", answers, err)
		}
	})
}

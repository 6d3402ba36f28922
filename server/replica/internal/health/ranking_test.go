package health

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestDue checks which member first takes over from n1, and when. n1 has priority 0, n2 has 1, and n3 has 2.
func TestDue(t *testing.T) {
	for name, c := range map[string]struct {
		joins          time.Duration // n3; the rest is about n2
		unfit, stalled bool
		setbacks       int
		want           string
	}{
		"the highest priority": {want: "n3 at 5s"},
		"it is due soon":       {joins: 2 * s, want: "n3 at 7s"},
		"it is due late":       {joins: 3 * s, want: "n2 at 5s"},
		"unfit":                {joins: 9 * s, unfit: true, want: "n3 at 14s"},
		"replaced for a stall": {joins: time.Hour, stalled: true, want: "n2 at 1m0s"},
		"two setbacks":         {joins: time.Hour, setbacks: 2, want: "n2 at 5s"},
		"three setbacks":       {joins: time.Hour, setbacks: 3, want: "n2 at 20s"},
		"many setbacks":        {joins: time.Hour, setbacks: 9, want: "n2 at 5m0s"},
	} {
		var r Ranking
		for i, node := range []string{"n1", "n2", "n3"} {
			r.Update(node, func(s *Standing) { s.Priority, s.Connections, s.Unfit = i, 1, c.unfit && node == "n2" })
		}
		for range c.setbacks {
			r.Ask("n2")
			r.NoteLeader("n1", 0, func(string) bool { return true })
		}
		if c.stalled {
			r.NoteStall("n2", 0)
		}
		due, now := "", -Tick
		for due == "" && now < time.Hour {
			now += Tick
			r.Observe(now, 300*ms, 1, func(node string) (uint64, time.Duration) {
				if node == "n3" && now < c.joins {
					return 1, time.Hour
				}
				return 1, 0
			})
			due = r.Due(now, 0, []string{"n2", "n3"})
		}
		if got := fmt.Sprint(due, " at ", now); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestDiagnose(t *testing.T) {
	now := time.Unix(1e9, 0)
	for name, c := range map[string]struct {
		member                Standing
		since, until, silence time.Duration // ago
		want                  string
	}{
		"healthy":           {Standing{Connections: 1}, 9 * s, 0, 0, ""},
		"its own report":    {Standing{Connections: 1, Fault: "slow disk"}, 9 * s, 0, 0, "slow disk"},
		"crashed":           {Standing{Fault: "slow disk"}, 9 * s, 4 * s, 4 * s, ""},
		"just started":      {Standing{}, s, 0, 9 * s, ""},
		"sends commands":    {Standing{Connections: 1}, 9 * s, 4 * s, 0, "the link n1 -> n2 is broken"},
		"searches":          {Standing{Searched: now}, 9 * s, 4 * s, 4 * s, "the link n1 -> n2 is broken"},
		"only acknowledges": {Standing{}, 9 * s, 0, 4 * s, "the link n2 -> n1 is broken"},
	} {
		if got, _, _ := strings.Cut(c.member.Diagnose(Link{"n1", "n2", now, now.Add(-c.since), now.Add(-c.until), c.silence}), ":"); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

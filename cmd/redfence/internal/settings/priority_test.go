package settings

import (
	"strings"
	"testing"
)

func TestPriorityFromAList(t *testing.T) {
	const cluster = "cluster: n1=127.0.0.1:7379,n2=127.0.0.1:7479,n3=127.0.0.1:7579\n"
	for node, want := range map[string]int{"n1": 10, "n2": 1, "n3": 0} {
		c, _, err := parse(t, []string{"--node-id", node}, map[string]string{"REDFENCE_LEADER_PRIORITY": "\"n1=010, n2 = 1,\"\r\n"}, cluster)
		if err != nil || c.LeaderPriority != want {
			t.Errorf("%s has priority %d, want %d: %v", node, c.LeaderPriority, want, err)
		}
	}
	if c, _, err := parse(t, []string{"--leader-priority", "n1=2", "--leader-priority", "n2=1"}, nil, cluster); err != nil || c.LeaderPriority != 2 {
		t.Errorf("a list in two flags: %v", err)
	}
	if _, _, err := parse(t, []string{"--leader-priority", "n1=2", "--leader-priority", "1"}, nil, cluster); err == nil {
		t.Error("a number after a list was accepted")
	}
	if _, _, err := parse(t, nil, nil, cluster+"leader-priority: N2=1\n"); err == nil || !strings.Contains(err.Error(), `"N2" is not in --cluster`) {
		t.Errorf("an unknown node: %v", err)
	}
}

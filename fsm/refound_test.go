package fsm

import (
	"strings"
	"testing"
)

// TestRefoundNamesTheCause checks the errors that redfence restore and redfence recover show to the operator.
func TestRefoundNamesTheCause(t *testing.T) {
	for want, c := range map[string]struct {
		cluster        string
		applied, floor uint64
	}{
		"had not yet joined a cluster":    {"", 1, 8},
		"too high to restore":             {"old", refoundIndexMax, 8},
		"above the last fencing token, 7": {"old", 1, 7},
		"too high: the maximum is":        {"old", 1, TokenFloorMax + 1},
	} {
		var s State
		s.cluster.Cluster, s.applied, s.tokens = c.cluster, c.applied, 7
		if err := s.Refound(&Refounding{Cluster: "new", Node: "n1", Tokens: c.floor}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

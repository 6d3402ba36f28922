package operator

import (
	"errors"
	"testing"
)

// TestCantServe pins the error replies after which the CLI tries another node, or waits for this one.
func TestCantServe(t *testing.T) {
	for _, tt := range []struct {
		text string
		want bool
	}{
		{"CLUSTERDOWN no leader: not executed", true},
		{"CLUSTERDOWN this node is closing: not executed", true},
		{"LOADING Redis is loading the dataset in memory", true},
		{"TRYAGAIN too many commands wait: not executed", true},
		{"ERR max number of clients reached", true},
		{"MASTERDOWN Link with MASTER is down", false},
		{"WAITLOST this node is shutting down", true},
		{"ERR outcome unknown: no reply from the leader", true},
		{"ERR lease ended before the grant could be answered", false},
		{"ERR the command is too large for the log: not executed", false},
		{"MOVED 0 127.0.0.1:6379", false},
		{"UNBLOCKED force unblock from blocking operation", false},
		{"WAITFULL too many waiters", false},
		{"NOAUTH Authentication required.", false},
		{"NOPERM no permissions", false},
		{"ERR unknown command 'TRYAGAIN '", false},
		{"TRYAGAINST", false},
		{"", false},
	} {
		if got := CantServe(errors.New(tt.text)); got != tt.want {
			t.Errorf("%q: %v, want %v", tt.text, got, tt.want)
		}
	}
}

package client

import (
	"testing"

	"github.com/redfence/redfence/internal/errtext"
	"github.com/redfence/redfence/internal/respio"
)

// TestFateOfReplies pins which error replies the client retries, which may have had an effect, and which cast doubt on the node.
func TestFateOfReplies(t *testing.T) {
	for _, tt := range []struct {
		text       string
		fate       errtext.Outcome
		nodeFailed bool
	}{
		{"CLUSTERDOWN no leader: not executed", refused, true},
		{"CLUSTERDOWN this node is closing: not executed", refused, true},
		{"LOADING Redis is loading the dataset in memory", refused, true},
		{"TRYAGAIN too many commands wait: not executed", refused, false},
		{"ERR max number of clients reached", refused, false},
		{"MASTERDOWN Link with MASTER is down", refused, true},
		{"WAITLOST this node is shutting down", refused, true},
		{"ERR outcome unknown: no reply from the leader", unknown, true},
		{"ERR lease ended before the grant could be answered", unknown, true},
		{"ERR the command is too large for the log: not executed", answered, false},
		{"MOVED 0 127.0.0.1:6379", answered, false},
		{"UNBLOCKED force unblock from blocking operation", answered, false},
		{"WAITFULL too many waiters", answered, false},
		{"NOAUTH Authentication required.", answered, false},
		{"NOPERM no permissions", answered, false},
		{"ERR unknown command 'TRYAGAIN '", answered, false},
		{"TRYAGAINST", answered, false},
		{"", answered, false},
	} {
		err := respio.Error(tt.text)
		if fateOf(err) != tt.fate || nodeFailed(err) != tt.nodeFailed {
			t.Errorf("%q: fate %v, node failed %v, want %v, %v", tt.text, fateOf(err), nodeFailed(err), tt.fate, tt.nodeFailed)
		}
	}
}

package cluster

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/redfencetest"
)

// TestPrioritiesAreShown checks that status shows the priorities, and that a transfer names the node that will take over again.
func TestPrioritiesAreShown(t *testing.T) {
	c := redfencetest.Start(t, 2, func(cfg *node.Config) { cfg.LeaderPriority = map[string]int{"n1": 7}[cfg.NodeID] })
	// await repeats a command until its output matches: a leader learns the priorities a moment after its election.
	await := func(want string, command func() *cobra.Command, args ...string) {
		t.Helper()
		for limit := time.Now().Add(30 * time.Second); ; <-time.After(20 * time.Millisecond) {
			var out strings.Builder
			cmd := command()
			cmd.SetArgs(append(args, "--addr", c.Nodes[1].Addr))
			cmd.SetOut(&out)
			cmd.SetErr(&out)
			err := cmd.ExecuteContext(t.Context())
			if err == nil && regexp.MustCompile(want).MatchString(out.String()) {
				return
			}
			if time.Now().After(limit) {
				t.Fatalf("%s printed %q, want %q: %v", cmd.Name(), out.String(), want, err)
			}
		}
	}
	await(`ROLE +PRIORITY .*\nn1 +\w+ +7 .*\nn2 +\w+ +0 `, NewStatus)
	await(`^n2 leads\nn1 has the higher --leader-priority 7 and takes over .* up to 5 minutes`, newTransferLeader, "n2")
	await(`"preferred": "n1"`, newTransferLeader, "n2", "--json")
	await(`^n1 leads\n$`, newTransferLeader, "n1")
}

// Package cluster has the commands that create a cluster, and show and change its members: status, and cluster init, ca, status, verify,
// add, remove, replace and transfer-leader. Read members.go first: it collects the status that the commands print.
package cluster

import (
	"github.com/spf13/cobra"
)

// New returns `redfence cluster`.
func New() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Create or diagnose a cluster, and change its members or its leader",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newInit(), newCA(), newClusterStatus(), newVerify(), newAdd(), NewRemove(), newReplace(), newTransferLeader())
	return cmd
}

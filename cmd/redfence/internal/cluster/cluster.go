// Package cluster has the commands that show and change the members of a cluster: status, and cluster status, verify, add, remove, replace
// and transfer-leader. Read members.go first: it collects the status that the commands print.
package cluster

import (
	"github.com/spf13/cobra"
)

// New returns `redfence cluster`.
func New() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Diagnose a cluster, and change its members or its leader",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newClusterStatus(), newVerify(), newAdd(), NewRemove(), newReplace(), newTransferLeader())
	return cmd
}

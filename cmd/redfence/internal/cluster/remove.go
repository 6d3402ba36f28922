package cluster

import (
	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
)

// NewRemove returns `redfence cluster remove`.
func NewRemove() *cobra.Command {
	var o operator.Target
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "remove NODE",
		Short: "Remove a node from the cluster",
		Long: `Remove a node that has failed and won't return. Until it is removed, it counts towards the size of
the quorum. Any other node can take the request.

A node that has only lost its data needs no removal: start it with its old id.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := o.DoSlow(cmd.Context(), "redfence", "remove", args[0]); err != nil {
				return err
			}
			return terminal.WriteResult(cmd.OutOrStdout(), asJSON, map[string]string{"removed": args[0]}, args[0]+" is no longer a member\n")
		},
	}
	o.Bind(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	return cmd
}

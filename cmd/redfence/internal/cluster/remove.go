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
		Short: "Take a node that is gone for good out of the cluster",
		Long: `Take a node out of the cluster: one that died and won't come back. Until then it
counts towards the majority that has to run. Any of the other nodes can be asked.

A node whose disk is empty needs no removal: start it with its old id.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := o.Do(cmd.Context(), "redfence", "remove", args[0]); err != nil {
				return err
			}
			return terminal.WriteResult(cmd.OutOrStdout(), asJSON, map[string]string{"removed": args[0]}, args[0]+" is no member any more\n")
		},
	}
	o.Bind(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	return cmd
}

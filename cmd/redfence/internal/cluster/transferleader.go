package cluster

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
)

func newTransferLeader() *cobra.Command {
	var o operator.Target
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "transfer-leader [NODE]",
		Short: "Have another node lead",
		Long: `Hand leadership to a node, or to the one that has most of the log if none is named.
Any node can be asked. It returns when the new leader serves. Commands that come
meanwhile wait, and are executed once.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			words := []any{"redfence", "transfer"}
			for _, node := range args {
				words = append(words, node)
			}
			leader, err := o.Do(cmd.Context(), words...)
			if err != nil {
				return err
			}
			return terminal.WriteResult(cmd.OutOrStdout(), asJSON, map[string]any{"leader": leader}, terminal.Safe(fmt.Sprint(leader))+" leads\n")
		},
	}
	o.Bind(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	return cmd
}

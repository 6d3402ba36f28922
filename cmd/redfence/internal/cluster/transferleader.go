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
		Short: "Transfer leadership to another node",
		Long: `Transfer leadership to NODE. Without NODE it goes to the node with the highest --leader-priority,
and among equals to the one with the longest log. Any node can take the request. The command returns
when the new leader serves. Client commands wait meanwhile, and are executed once.

A transfer to a node with a lower priority lasts only until a node with a higher one takes over
again: within about 10 s, or after a backoff of up to 5 minutes if that node has lost the leadership
three times or more within an hour.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			words := []any{"redfence", "transfer"}
			for _, node := range args {
				words = append(words, node)
			}
			before, _ := gather(cmd.Context(), &o) // the new leader may not know the priorities yet; the transfer reports any error
			leader, err := o.DoSlow(cmd.Context(), words...)
			if err != nil {
				return err
			}
			result, text := map[string]any{"leader": leader}, terminal.Safe(fmt.Sprint(leader))+" leads\n"
			if m := preferredTo(before, fmt.Sprint(leader)); m != nil {
				result["preferred"] = m.Node
				text += fmt.Sprintf("%[1]s has the higher --leader-priority %[2]d and takes over while it is healthy: within about 10 s, "+
					"or after a backoff of up to 5 minutes if it has lost the leadership repeatedly.\n"+
					"To prevent that, stop %[1]s or restart it with a lower priority.\n", terminal.Safe(m.Node), m.Priority)
			}
			return terminal.WriteResult(cmd.OutOrStdout(), asJSON, result, text)
		},
	}
	o.Bind(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	return cmd
}

// preferredTo returns the member with the highest priority if that is above the priority of a leader, else nil. st may be nil.
func preferredTo(st *Status, leader string) (best *Member) {
	if st == nil || st.Member(leader) == nil {
		return nil
	}
	priority := st.Member(leader).Priority
	for i := range st.Members {
		if m := &st.Members[i]; priority >= 0 && m.Priority > priority {
			best, priority = m, m.Priority
		}
	}
	return best
}

package backup

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/replica"
)

// NewRecover returns `redfence recover`.
func NewRecover() *cobra.Command {
	c := node.DefaultConfig()
	var floor uint64
	var look, asJSON bool
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Make a cluster of the one node that is left",
		Long: `Make the directory of a node the data of a new cluster of that one node. This is for the
day on which a majority has lost its disks for good: nothing else goes on from there.

Stop every node and every client first, and wait until the longest lease is over that
one of them may still count on. Of several nodes that are left take the one that comes
to the highest entry: --look shows it and writes nothing.

All that the node had is there afterwards, with leases as they were and higher fencing
tokens. Not there is what the others had acknowledged without it. The former data stays
in a folder of the directory until you remove it. The lost nodes are refused if they
come back; with empty directories they join.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			progress := terminal.StartProgress(cmd.ErrOrStderr(), func() string { return "reading " + terminal.Safe(c.DataDir) })
			r, err := replica.Recover(replica.Config{Dir: c.DataDir, Log: warnings(cmd.ErrOrStderr(), progress)}, floor, look)
			progress.End()
			if err != nil {
				return err
			}
			printIfRounded(cmd.ErrOrStderr(), r.Tokens)
			return terminal.WriteResult(cmd.OutOrStdout(), asJSON, map[string]any{
				"data_dir": c.DataDir, "node": r.Node, "keys": r.Keys, "former_cluster": r.Former, "entry": r.Index, "last": r.Last.UTC().Format(time.RFC3339),
				"cluster": r.Cluster, "tokens_above": r.Tokens, "former_data": r.Kept,
			}, recoveryText(c.DataDir, &r))
		},
	}
	fs := cmd.Flags()
	fs.StringVar(&c.DataDir, "data-dir", c.DataDir, "folder of the node's data")
	fs.BoolVar(&look, "look", false, "only show what the node has")
	fs.Uint64Var(&floor, "token-floor", 0, "a number above which fencing tokens continue, if the clock was ever wrong"+settings.RoundedHelp)
	fs.BoolVar(&asJSON, "json", false, "print the result as JSON")
	settings.UseVariables(cmd)
	return cmd
}

// recoveryText describes the contents of a directory and the result of its recovery.
func recoveryText(dir string, r *replica.Recovered) string {
	if r.Index == 0 {
		return fmt.Sprintf("%s: the recovery that was interrupted is complete; the former data is in %s\n", dir, r.Kept)
	}
	has := fmt.Sprintf("%s: node %s has %d keys of cluster %s, up to entry %d of %s\n"+
		"missing is what the other nodes acknowledged after that without it\n", dir, r.Node, r.Keys, r.Former, r.Index, r.Last.UTC().Format(time.RFC3339))
	if r.Kept == "" {
		return has
	}
	return has + fmt.Sprintf("it is the new cluster %s now; fencing tokens go on above %d; the former data is in %s\n"+
		"start this node with its usual flags, then the others with empty directories\n", r.Cluster, r.Tokens, r.Kept)
}

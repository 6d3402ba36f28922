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

// joinHint ends the steps after a recovery or a restore. Empty nodes that don't know the new cluster would bootstrap another one.
const joinHint = "give them --join with this node's raft address, unless their --cluster list names this node\n" +
	"if clients need a login, all nodes need a cluster secret or mTLS for that\n" +
	"then restart all proxies and clients: ours refuse a cluster with another id\n"

// NewRecover returns `redfence recover`.
func NewRecover() *cobra.Command {
	c := node.DefaultConfig()
	var floor uint64
	var look, skip, asJSON bool
	var wait leaseWait
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Recover from quorum loss with one surviving node",
		Long: `Turn the data directory of a surviving node into a new single-node cluster. Use this only if a
majority of the nodes has permanently lost its data, or with --skip-unreadable if no node can read
its snapshot.

First stop all nodes. If several survive, choose the one with the highest log index: --look shows it
and writes nothing. Afterwards, restart all proxies and clients: ours keep their cluster for life.

` + waitHelp + `

The new cluster has all data of that node, with unchanged leases and higher fencing tokens. Writes
that the other nodes acknowledged without it are lost. The former data stays in a subdirectory until
you remove it. The lost nodes are rejected if they return with their data; with empty directories
they join. Give them --join with this node's raft address, unless their --cluster list names it.

As root, the command gives its files to the owner of the data directory.`,
		Example: `  redfence recover --data-dir /var/lib/redfence --look
  redfence recover --data-dir /var/lib/redfence`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var r replica.Recovered
			run := func() (err error) {
				progress := terminal.StartProgress(cmd.ErrOrStderr(), func() string { return "reading " + terminal.Safe(c.DataDir) })
				defer progress.End()
				cfg := replica.Config{Dir: c.DataDir, SkipUnreadable: skip, Log: warnings(cmd.ErrOrStderr(), progress), PlanWait: wait.planner(progress)}
				r, err = replica.Recover(cfg, floor, look)
				return err
			}
			var err error
			if look {
				err = run()
			} else {
				err = asOwner(c.DataDir, cmd.ErrOrStderr(), run)
			}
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
	fs.StringVar(&c.DataDir, "data-dir", c.DataDir, "the node's data directory")
	fs.BoolVar(&look, "look", false, "only show the node's state (dry run)")
	fs.Uint64Var(&floor, "token-floor", 0, "number above which fencing tokens continue, if the clock was ever wrong"+settings.RoundedHelp)
	fs.BoolVar(&skip, "skip-unreadable", false, skipHelp)
	fs.BoolVar(&asJSON, "json", false, "print the result as JSON")
	settings.UseVariables(cmd)
	wait.bind(cmd)
	return cmd
}

// recoveryText describes the contents of a directory and the result of its recovery.
func recoveryText(dir string, r *replica.Recovered) string {
	if r.Index == 0 {
		return fmt.Sprintf("%s: completed the interrupted recovery; the former data is in %s\n", dir, r.Kept)
	}
	has := fmt.Sprintf("%s: node %s has %s of cluster %s, up to entry %d of %s\n"+
		"later writes that the other nodes acknowledged without it are missing\n", dir, r.Node, terminal.Plural(int64(r.Keys), "key"), r.Former, r.Index, r.Last.UTC().Format(time.RFC3339))
	if r.Kept == "" {
		return has
	}
	return has + fmt.Sprintf("created the new cluster %s; fencing tokens continue above %d; the former data is in %s\n"+
		"start this node with its usual flags, then the others with empty directories\n"+joinHint, r.Cluster, r.Tokens, r.Kept)
}

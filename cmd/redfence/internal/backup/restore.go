package backup

import (
	"fmt"
	"io"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/replica"
)

const skipHelp = "list and drop the records that this binary can't read; such a user is disabled"

// NewRestore returns `redfence restore`.
func NewRestore() *cobra.Command {
	c := node.DefaultConfig()
	var floor uint64
	var skip, asJSON bool
	var wait leaseWait
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Create a new single-node cluster from a backup",
		Long: `Create the data directory of a new single-node cluster from a backup. Restore on one node only: the
others join it when they start with empty directories, and with --join or a --cluster list that
names it.

FILE may be a pipe, or - for standard input. After a quorum loss it may also be the data directory
of a stopped node, which is only read.

First stop all nodes of the former cluster for good. Restored leases have the time that they had
left at the backup. Afterwards, restart all proxies and clients: ours keep their cluster for life.

` + waitHelp + `

Fencing tokens continue above all earlier ones, provided that this machine's clock is correct.
Otherwise --token-floor must be above every token that a resource has seen.

As root, the command gives its files to the owner of the data directory.`,
		Example: `  redfence restore redfence.backup --node-id n1 --data-dir /var/lib/redfence`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Validate(); err != nil {
				return exit.Usagef("%w", err)
			}
			var r replica.Restored
			err := asOwner(c.DataDir, cmd.ErrOrStderr(), func() (err error) {
				progress := terminal.StartProgress(cmd.ErrOrStderr(), func() string { return "restoring " + terminal.Safe(args[0]) })
				defer progress.End()
				into := replica.Config{NodeID: c.NodeID, Dir: c.DataDir, LogStore: c.LogStore, SkipUnreadable: skip, Log: warnings(cmd.ErrOrStderr(), progress)}
				into.PlanWait = wait.planner(progress)
				r, err = restore(args[0], cmd.InOrStdin(), into, floor)
				return err
			})
			if err != nil {
				return err
			}
			printIfRounded(cmd.ErrOrStderr(), r.Tokens)
			return terminal.WriteResult(cmd.OutOrStdout(), asJSON, map[string]any{
				"data_dir": c.DataDir, "node": c.NodeID, "cluster": r.Cluster, "keys": r.Keys, "former_cluster": r.Former, "entry": r.Index, "tokens_above": r.Tokens,
			}, fmt.Sprintf("%s: node %s of the new cluster %s, restored with %s from cluster %s at entry %d\n"+
				"fencing tokens continue above %d\nstart this node first; the others join it with empty directories\n"+joinHint,
				c.DataDir, c.NodeID, r.Cluster, terminal.Plural(int64(r.Keys), "key"), r.Former, r.Index, r.Tokens))
		},
	}
	fs := cmd.Flags()
	fs.StringVar(&c.NodeID, "node-id", c.NodeID, "name of the node")
	fs.StringVar(&c.DataDir, "data-dir", c.DataDir, "data directory of the node, new or empty")
	fs.Var(settings.Choice(&c.LogStore, replica.LogStoreWAL, replica.LogStoreBolt), "log-store", "format of the Raft log: wal or bolt")
	fs.Uint64Var(&floor, "token-floor", 0, "number above which fencing tokens continue, if the clock was ever wrong"+settings.RoundedHelp)
	fs.BoolVar(&skip, "skip-unreadable", false, skipHelp)
	fs.BoolVar(&asJSON, "json", false, "print the result as JSON")
	settings.UseVariables(cmd)
	wait.bind(cmd)
	return cmd
}

// restore restores the backup in a file, or on standard input if file is "-".
func restore(file string, stdin io.Reader, cfg replica.Config, floor uint64) (replica.Restored, error) {
	if file == "-" {
		return replica.RestoreBackupFrom(stdin, "on standard input", cfg, floor)
	}
	return replica.RestoreBackup(file, cfg, floor)
}

// printIfRounded prints a warning if Lua rounds the tokens above floor.
func printIfRounded(w io.Writer, floor uint64) {
	if model.IsRounded(floor) {
		fmt.Fprintf(w, "warning: %s\n", model.RoundedWarning)
	}
}

// warnings returns a logger for the warnings of a command that reads a data directory, such as that about a corrupt snapshot.
func warnings(to io.Writer, progress *terminal.Progress) *slog.Logger {
	return slog.New(slog.NewTextHandler(aboveProgress{to, progress}, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

// aboveProgress writes lines above a progress indicator.
type aboveProgress struct {
	to       io.Writer
	progress *terminal.Progress
}

func (w aboveProgress) Write(b []byte) (n int, err error) {
	err = w.progress.Above(func() error {
		n, err = w.to.Write(b)
		return err
	})
	return n, err
}

package backup

import (
	"fmt"
	"io"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/model"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/replica"
)

// NewRestore returns `redfence restore`.
func NewRestore() *cobra.Command {
	c := node.DefaultConfig()
	var floor uint64
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Make a new cluster of one node from a backup",
		Long: `Make the data directory of one node from a backup. The node is then a cluster of its
own. Do this on one node only: start the others with empty directories, and they join it.

FILE may be a pipe, or - for standard input. It may also be the data directory of a
stopped node, which is only read: that is for the loss of a majority of the disks.

Locks that were taken since the backup are not in it. Stop every client first, and
wait until the longest lease is over that one of them may still count on. Leases in
the backup have what they had left when it was made.

Fencing tokens go on above all that were given before, as long as the clock of this
machine is right. Otherwise --token-floor must name a number above all that any
resource has seen.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Validate(); err != nil {
				return exit.Usagef("%w", err)
			}
			progress := terminal.StartProgress(cmd.ErrOrStderr(), func() string { return "restoring " + terminal.Safe(args[0]) })
			into := replica.Config{NodeID: c.NodeID, Dir: c.DataDir, LogStore: c.LogStore, Log: warnings(cmd.ErrOrStderr(), progress)}
			r, err := restore(args[0], cmd.InOrStdin(), into, floor)
			progress.End()
			if err != nil {
				return err
			}
			printIfRounded(cmd.ErrOrStderr(), r.Tokens)
			return terminal.WriteResult(cmd.OutOrStdout(), asJSON, map[string]any{
				"data_dir": c.DataDir, "node": c.NodeID, "cluster": r.Cluster, "keys": r.Keys, "former_cluster": r.Former, "entry": r.Index, "tokens_above": r.Tokens,
			}, fmt.Sprintf("%s: node %s of the new cluster %s, with %d keys that cluster %s had at entry %d\n"+
				"fencing tokens go on above %d\nstart this node first; the others join it with empty directories\n",
				c.DataDir, c.NodeID, r.Cluster, r.Keys, r.Former, r.Index, r.Tokens))
		},
	}
	fs := cmd.Flags()
	fs.StringVar(&c.NodeID, "node-id", c.NodeID, "name of the node")
	fs.StringVar(&c.DataDir, "data-dir", c.DataDir, "folder for its data, new or empty")
	fs.Var(settings.Choice(&c.LogStore, replica.LogStoreWAL, replica.LogStoreBolt), "log-store", "how its log will be stored: wal or bolt")
	fs.Uint64Var(&floor, "token-floor", 0, "a number above which fencing tokens continue, if the clock was ever wrong"+settings.RoundedHelp)
	fs.BoolVar(&asJSON, "json", false, "print the result as JSON")
	settings.UseVariables(cmd)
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

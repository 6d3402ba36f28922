// Package cli assembles the commands of redfence, runs one, and turns its error into a message and an exit status. It also has the commands
// about the binary itself: version, completion and man.
package cli

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/backup"
	"github.com/redfence/redfence/cmd/redfence/internal/cluster"
	"github.com/redfence/redfence/cmd/redfence/internal/compare"
	"github.com/redfence/redfence/cmd/redfence/internal/demo"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/locks"
	"github.com/redfence/redfence/cmd/redfence/internal/logqueue"
	"github.com/redfence/redfence/cmd/redfence/internal/migrate"
	"github.com/redfence/redfence/cmd/redfence/internal/run"
	"github.com/redfence/redfence/cmd/redfence/internal/serve"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/internal/printable"
	"github.com/redfence/redfence/internal/redisurl"
)

// Run runs the command that args name, and returns the exit status. It never exits the process itself.
func Run(ctx context.Context, version string, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	// An error before a command's own code runs is an error in its arguments.
	started := false
	root := NewRoot(version)
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		started = true
		return settings.BeforeRun(cmd)
	}
	if err := settings.CheckArguments(root, args); err != nil {
		printError(stderr, err)
		return exit.Usage
	}
	root.SetArgs(args)
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exit.OK
	}
	if !started && exit.StatusOf(err) != exit.Usage {
		err = exit.Usagef("%w; see %s --help", oneLine(err), cmd.CommandPath())
	}
	status := exit.StatusOf(err)
	if err != error(exit.Error{Status: status}) {
		printError(stderr, err)
	}
	return status
}

// printError writes the last line of the process, and gives up if it isn't read in time.
func printError(w io.Writer, err error) {
	q := logqueue.New(w, func(int) {})
	defer q.Close()
	_, _ = fmt.Fprintf(q, "redfence: %s\n", printable.Lines(redisurl.Redact(err.Error())))
}

// oneLine returns an error about an unknown command with the similar ones, which cobra lists below it, in the same line.
func oneLine(err error) error {
	text, similar, _ := strings.Cut(err.Error(), "\n\nDid you mean this?\n")
	if names := strings.Fields(similar); len(names) > 0 {
		return fmt.Errorf("%s (did you mean %s?)", text, strings.Join(names, " or "))
	}
	return err
}

// NewRoot returns the command `redfence` with all commands below it.
func NewRoot(version string) *cobra.Command {
	root := &cobra.Command{
		Use:           "redfence",
		Short:         "A lock server that speaks the Redis protocol and replicates through Raft",
		SilenceUsage:  true,
		SilenceErrors: true,
		Version:       fmt.Sprintf("redfence %s %s %s/%s", version, runtime.Version(), runtime.GOOS, runtime.GOARCH),
	}
	root.SetVersionTemplate("{{.Version}}\n")
	remove := cluster.NewRemove()
	remove.Hidden = true // it is the same as cluster remove
	addGroup(root, "Server", serve.New(version), serve.NewProxy(version), serve.NewHealth())
	addGroup(root, "Locks", run.New(), locks.NewLocks(), locks.NewWatch(), locks.NewExplain(), locks.NewHistory(), locks.NewTop(), locks.NewBreak())
	addGroup(root, "Cluster", cluster.NewStatus(), cluster.New(), remove, backup.NewBackup(), backup.NewRestore(), backup.NewRecover(), migrate.New())
	root.AddCommand(demo.New(version), compare.New(version), newVersion(version), newManual(version))
	root.SetHelpFunc(printHelp)
	root.SetFlagErrorFunc(settings.FlagError)
	settings.EachCommand(root, nameArguments)
	addCompletion(root)
	settings.EachCommand(root, func(cmd *cobra.Command) { settings.AddReaders(cmd.Flags()) })
	return root
}

// addGroup adds commands to root, under a title in its help.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
		root.AddCommand(cmd)
	}
}

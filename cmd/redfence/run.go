package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
)

// Exit codes, as docs/operations.md lists them.
const (
	exitOK     = 0
	exitFailed = 1 // it was tried and failed: the store, the network, a node that isn't ready
	exitUsage  = 2 // invalid flags, environment or configuration file
)

// usageError marks an error that the caller made, which ends with exitUsage.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// run is the whole program. It returns the exit code. It never ends the process itself, except for a
// second signal during a shutdown.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	// An error before a command's own code runs is an error in its arguments.
	started := false
	root := newRoot()
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		started = true
		return beforeRun(cmd)
	}
	if err := checkArguments(root, args); err != nil {
		sayLast(stderr, err)
		return exitUsage
	}
	root.SetArgs(args)
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	if !started && !strings.HasPrefix(err.Error(), "usage:") {
		err = fmt.Errorf("%w; see %s --help", oneLine(err), cmd.CommandPath())
	}
	var exit exitError
	if errors.As(err, &exit) && exit.err == nil && err == error(exit) {
		return exit.code
	}
	sayLast(stderr, err)
	if errors.As(err, &exit) {
		return exit.code
	}
	if usage := (usageError{}); !started || errors.As(err, &usage) {
		return exitUsage
	}
	return exitFailed
}

// oneLine returns an error about an unknown command with the similar ones, which cobra lists below it, in the same line.
func oneLine(err error) error {
	text, similar, _ := strings.Cut(err.Error(), "\n\nDid you mean this?\n")
	if names := strings.Fields(similar); len(names) > 0 {
		return fmt.Errorf("%s (did you mean %s?)", text, strings.Join(names, " or "))
	}
	return err
}

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:           "redfence",
		Short:         "A lock server that speaks the Redis protocol and replicates through Raft",
		SilenceUsage:  true,
		SilenceErrors: true,
		Version:       fullVersion(),
	}
	root.SetVersionTemplate("{{.Version}}\n")
	root.AddCommand(newHealth(), newManual())
	remove := newRemove()
	remove.Hidden = true // it is the same as cluster remove
	root.AddCommand(newServe(), newRun(), newStatus(), newLocks(), newWatch(), newExplain(), newTop(), newDemo(), remove, newCluster(), newBackup(), newRestore(), newRecover(), newCompare(), newVersion())
	addCompletion(root)
	eachCommand(root, addCommandReaders)
	return root
}

func fullVersion() string {
	return fmt.Sprintf("redfence %s %s %s/%s", version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

func newVersion() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version of this binary",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if asJSON {
				return writeJSON(cmd.OutOrStdout(), map[string]string{"version": version, "go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH})
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), fullVersion())
			return err
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print it as JSON")
	return cmd
}

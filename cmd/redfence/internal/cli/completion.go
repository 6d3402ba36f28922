package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redfence/redfence/cmd/redfence/internal/settings"
)

// addCompletion adds the command that prints a shell's completions, and decides what they offer for the commands below root: the words of a
// flag that takes one of a few, and files only where a command takes a file or another program.
func addCompletion(root *cobra.Command) {
	root.InitDefaultCompletionCmd()
	settings.EachCommand(root, complete)
}

func complete(cmd *cobra.Command) {
	if cmd.Name() == "completion" {
		// Without a function of its own it would print its help for an unknown shell, and succeed.
		cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	}
	if !strings.Contains(cmd.Use, "FILE") && !strings.Contains(cmd.Use, "command") && cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if words := settings.ChoicesOf(f); words != nil {
			// An error means that the flag has a function already.
			_ = cmd.RegisterFlagCompletionFunc(f.Name, cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp))
		}
	})
}

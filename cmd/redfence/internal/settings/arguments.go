package settings

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/server/printable"
)

// CheckArguments returns an error for a command line that pflag would take in another sense than it was written: a flag in the
// place of a missing value, or a switch with its value as the next argument.
func CheckArguments(root *cobra.Command, args []string) error {
	cmd, args, err := root.Find(args)
	if err != nil {
		return nil // cobra reports it
	}
	for i := 0; i+1 < len(args) && args[i] != "--"; i++ {
		name, isFlag := strings.CutPrefix(args[i], "--")
		flag, next := cmd.Flags().Lookup(name), args[i+1]
		if !isFlag || flag == nil {
			continue
		}
		if flag.NoOptDefVal != "" {
			// A lock or a file may well be named "on" or "1".
			_, _, notBool := readBool(next)
			if takesArguments := strings.Contains(cmd.Use, " "); isWord(next, "true", "false") || notBool == nil && !takesArguments {
				return fmt.Errorf("--%s takes no separate value: write --%s=%s", name, name, next)
			}
			continue
		}
		other, _, _ := strings.Cut(next, "=")
		if other, isFlag := strings.CutPrefix(other, "--"); isFlag && (other == "" || other == "help" || cmd.Flags().Lookup(other) != nil) {
			return fmt.Errorf("--%[1]s has no value: it is followed by --%[2]s. If that is the value, write --%[1]s=--%[2]s", name, other)
		}
		i++
	}
	return nil
}

// BeforeRun sets the flags of a command from their variables, and prints the warnings about both. It leaves that to serve, which also has
// a configuration file and a log.
func BeforeRun(cmd *cobra.Command) error {
	if isServe(cmd) {
		return nil
	}
	fs, read := cmd.Flags(), variablesOf(cmd)
	isOperator := slices.Contains(read, AddrVariable)
	err := Load(fs, "", func(name string) (string, bool) {
		value, set := os.LookupEnv(name)
		return value, set && slices.Contains(read, name) && (value != "" || !isOperator)
	})
	PrintWarnings(cmd, Warnings(cmd))
	return err
}

// Warnings returns the warnings about the environment, and about the values of a command's flags.
func Warnings(cmd *cobra.Command) []string {
	return append(variableWarnings(cmd, os.Environ()), valueWarnings(cmd.Flags())...)
}

// PrintWarnings writes warnings to the standard error of a command.
func PrintWarnings(cmd *cobra.Command, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintf(cmd.ErrOrStderr(), "redfence: warning: %s\n", printable.Lines(warning))
	}
}

// EachCommand calls visit for a command and all below it.
func EachCommand(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, sub := range cmd.Commands() {
		EachCommand(sub, visit)
	}
}

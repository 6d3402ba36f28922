package main

import (
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/server/printable"
)

// checkArguments returns an error for a command line that pflag would take in another sense than it was written: a flag in the
// place of a missing value, or a switch with its value as the next argument.
func checkArguments(root *cobra.Command, args []string) error {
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
			return fmt.Errorf("--%s has no value, and would take --%s for one: give the value, or join them by = if that is meant", name, other)
		}
		i++
	}
	return nil
}

// beforeRun sets the flags of a command from their variables, and prints the warnings about both. serve does that itself: it also
// has a file of settings, and a log.
func beforeRun(cmd *cobra.Command) error {
	if cmd.Name() == "serve" {
		return nil
	}
	fs, read := cmd.Flags(), variablesOf(cmd)
	isOperator := slices.Contains(read, addrVariable)
	err := settle(fs, "", func(name string) (string, bool) {
		value, set := os.LookupEnv(name)
		return value, set && slices.Contains(read, name) && (value != "" || !isOperator)
	})
	printWarnings(cmd, variableWarnings(cmd, os.Environ()), valueWarnings(fs))
	return err
}

func printWarnings(cmd *cobra.Command, warnings ...[]string) {
	for _, warning := range slices.Concat(warnings...) {
		fmt.Fprintf(cmd.ErrOrStderr(), "redfence: warning: %s\n", printable.Lines(warning))
	}
}

func logWarnings(log *slog.Logger, warnings ...[]string) {
	for _, warning := range slices.Concat(warnings...) {
		log.Warn(warning)
	}
}

// eachCommand calls visit for a command and all below it.
func eachCommand(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, sub := range cmd.Commands() {
		eachCommand(sub, visit)
	}
}

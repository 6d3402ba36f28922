package settings

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/internal/printable"
)

// CheckArguments returns an error for a command line that pflag would take in another sense than it was written: a flag in the
// place of a missing value, a switch with its value as the next argument, a long flag with one dash, or -h with a host.
func CheckArguments(root *cobra.Command, line []string) error {
	cmd, args, err := root.Find(line)
	if err != nil || isHelpRequest(root, line) {
		return nil // cobra reports the error, or prints the help
	}
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		if err := checkShorthand(cmd, args[i:]); err != nil || i+1 == len(args) {
			return err
		}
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

// isHelpRequest reports whether a command line has nothing but -h and the name of a command, as in "redfence -h serve".
func isHelpRequest(root *cobra.Command, line []string) bool {
	words := slices.DeleteFunc(slices.Clone(line), func(arg string) bool { return arg == "-h" })
	_, rest, err := root.Find(words)
	return err == nil && len(rest) == 0 && len(words) < len(line)
}

// checkShorthand returns an error if args begin with a long flag that has one dash, or with the -h HOST of redis-cli. The latter would
// print the help and exit with 0, which cron or a probe takes for success.
func checkShorthand(cmd *cobra.Command, args []string) error {
	written, isFlag := strings.CutPrefix(args[0], "-")
	name, _, _ := strings.Cut(written, "=")
	isBare := written == "h" && (len(args) == 1 || strings.HasPrefix(args[1], "-")) && !slices.Contains(args, "--")
	const noValue = "-h prints the help and takes no value"
	switch {
	case !isFlag:
		return nil
	case name == "help" || cmd.Flags().Lookup(name) != nil:
		return fmt.Errorf("unknown flag: -%s (did you mean --%[1]s?)", name)
	case isBare || !strings.HasPrefix(name, "h"):
		return nil
	case isServe(cmd):
		return fmt.Errorf("%s: %s", noValue, redisDirectives["bind"])
	case cmd.Name() == "run" && !slices.Contains(args, "--"):
		return fmt.Errorf("%s: %s, and put -- before the command to run", noValue, redisCLIFlags["host"])
	case cmd.Flags().Lookup("addr") != nil:
		return fmt.Errorf("%s: %s", noValue, redisCLIFlags["host"])
	}
	return fmt.Errorf("%s; see %s --help", noValue, cmd.CommandPath())
}

// BeforeRun sets the flags of a command from their variables, and prints the warnings about both. It leaves that to serve and proxy,
// which also have a configuration file and a log.
func BeforeRun(cmd *cobra.Command) error {
	if hasConfig(cmd) {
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

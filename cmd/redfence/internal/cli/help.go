package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
)

// helpWidth is the number of columns at which help is wrapped.
const helpWidth = 80

// printHelp prints the help of a command. It is for cobra.Command.SetHelpFunc.
func printHelp(cmd *cobra.Command, _ []string) {
	var b strings.Builder
	b.WriteString(fill(cmp.Or(cmd.Long, cmd.Short)) + "\nUsage:\n  " + synopsis(cmd) + "\n")
	if cmd.Example != "" {
		b.WriteString("\nExamples:\n" + cmd.Example + "\n")
	}
	writeCommands(&b, cmd)
	for _, group := range settings.Groups(cmd.Flags()) {
		b.WriteString("\n" + cmp.Or(group.Title, "Flags") + ":\n")
		for _, f := range group.Flags {
			name, value, usage := describeFlag(f)
			b.WriteString("  " + strings.TrimSpace(name+" "+value) + "\n" + indented(usage, "      "))
		}
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&b, "\nRun \"%s COMMAND --help\" for more about a command.\n", cmd.CommandPath())
	}
	_, _ = io.WriteString(cmd.OutOrStdout(), b.String()) // cobra takes no error from here
}

// synopsis returns the usage line of a command.
func synopsis(cmd *cobra.Command) string {
	if cmd.HasAvailableSubCommands() {
		return cmd.CommandPath() + " COMMAND"
	}
	return cmd.UseLine()
}

// writeCommands lists the subcommands by group, and those without a group last.
func writeCommands(b *strings.Builder, cmd *cobra.Command) {
	below, width := subcommands(cmd), 0
	for _, sub := range below {
		width = max(width, len(sub.Name()))
	}
	rest := &cobra.Group{Title: "Commands"}
	if len(cmd.Groups()) > 0 {
		rest.Title = "Other commands"
	}
	for _, group := range append(slices.Clone(cmd.Groups()), rest) {
		title := "\n" + group.Title + ":\n"
		for _, sub := range below {
			if sub.GroupID == group.ID {
				name := fmt.Sprintf("  %-*s  ", width, sub.Name())
				b.WriteString(title + name + indented(sub.Short, strings.Repeat(" ", len(name)))[len(name):])
				title = ""
			}
		}
	}
}

// describeFlag returns the names of a flag, the placeholder of its value, and its description with the default if that isn't empty.
func describeFlag(f *pflag.Flag) (name, value, usage string) {
	value, usage = pflag.UnquoteUsage(f)
	name = "--" + f.Name
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", " + name
	}
	if !slices.Contains([]string{"", "0", "0s", "false", "none", "[]"}, f.DefValue) {
		usage += " (default " + f.DefValue + ")"
	}
	return name, value, usage
}

// indented wraps text at helpWidth, with an indent before each line.
func indented(text, indent string) string {
	return indent + strings.ReplaceAll(terminal.Wrap(text, helpWidth-len(indent)), "\n", "\n"+indent) + "\n"
}

// fill wraps the paragraphs of text at helpWidth. Indented lines stay as they are.
func fill(text string) string {
	var b strings.Builder
	var words []string
	flush := func() {
		if len(words) > 0 {
			b.WriteString(indented(strings.Join(words, " "), ""))
		}
		words = nil
	}
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		if line == "" || line[0] == ' ' || line[0] == '\t' {
			flush()
			b.WriteString(line + "\n")
		} else {
			words = append(words, line)
		}
	}
	flush()
	return b.String()
}

// nameArguments makes the error about a wrong number of arguments show the usage line in place of the numbers.
func nameArguments(cmd *cobra.Command) {
	check := cmd.Args
	names := strings.Fields(cmd.Use)[1:]
	if check == nil || len(names) == 0 {
		return
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		err := check(cmd, args)
		switch {
		case err == nil || exit.StatusOf(err) == exit.Usage:
			return err
		case len(args) < len(names):
			return fmt.Errorf("missing %s (usage: %s)", strings.Join(names[len(args):], " and "), cmd.UseLine())
		}
		return fmt.Errorf("too many arguments (usage: %s)", cmd.UseLine())
	}
}

package locks

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/internal/printable"
)

// runWithName sets the function of a command that takes one NAME. It adds --quoted-input, for names that can't be typed.
func runWithName(cmd *cobra.Command, run func(name string) error) {
	quoted := cmd.Flags().Bool("quoted-input", false, `NAME is in double quotes with escapes, as it is printed: '"a\x00b"'`)
	cmd.Args = cobra.ExactArgs(1)
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if !*quoted {
			return run(args[0])
		}
		name, err := strconv.Unquote(args[0])
		if err != nil || !strings.HasPrefix(args[0], `"`) {
			return exit.Usagef(`--quoted-input: expected a name in double quotes, such as '"a\x00b"'`)
		}
		return run(name)
	}
}

// commandFor returns the shell line of a command that runWithName has set up.
func commandFor(node *operator.Target, command, name string) string {
	if quoted := printable.Name(name); quoted != name {
		return node.CommandLine(command+" --quoted-input", quoted)
	}
	return node.CommandLine(command, name)
}

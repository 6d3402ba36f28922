package locks

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/server/printable"
)

// NewWatch returns `redfence watch`.
func NewWatch() *cobra.Command {
	var o operator.Target
	var asJSON bool
	var after string
	cmd := &cobra.Command{
		Use:   "watch [PATTERN]",
		Short: "Print the events of locks as they happen",
		Long: `Print the events of the locks whose names match, a line each, until Ctrl-C: when it was
received, what happened, the fencing token, the name, and the owner or the client.

  grant    an owner got the lock            free     the delay after a lease is over
  release  it was released or deleted       break    an operator took it away
  expire   its lease or session ended       ask      a client asks for it
                                            flush    all names of the database are gone

If the connection breaks, it goes on at the first node of --addr that answers, with the
events that it has missed. With --json each line is an object. Its place goes to --after
to continue there later; a node knows the last 10,000 events.`,
		Example: `  redfence watch 'order:*'
  redfence watch --json | jq -r 'select(.event == "expire").name'`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			pattern := "*"
			if len(args) > 0 {
				pattern = args[0]
			}
			ctx, stop := exit.OnSignal(cmd.Context())
			defer stop()
			write := writeEvent
			if asJSON {
				write = writeEventJSON
			}
			lost := false
			return follow(ctx, o, pattern, after, func(e lockEvent) error {
				if lost = false; e.Event == "watch" && !asJSON {
					if columns, _ := terminal.Size(cmd.ErrOrStderr()); columns > 0 {
						fmt.Fprintf(cmd.ErrOrStderr(), "watching %s; Ctrl-C ends it\n", printable.Name(pattern))
					}
					return nil
				}
				return write(cmd.OutOrStdout(), &e)
			}, func(err error) {
				if !lost {
					fmt.Fprintf(cmd.ErrOrStderr(), "redfence: %s; going on\n", printable.Lines(err.Error()))
				}
				lost = true
			})
		},
	}
	o.BindLocks(cmd)
	cmd.Flags().StringVar(&after, "after", "", "first print the events after this place, which --json shows")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print an object a line")
	return cmd
}

// writeEvent prints an event as a line that fits the terminal.
func writeEvent(out io.Writer, e *lockEvent) error {
	name, token, client := printable.Name(e.Name), tokenText(e.Token), ""
	if e.Event == "flush" {
		name = "all names"
	}
	if e.Client != "" {
		client = "  " + printable.Name(e.Client)
	}
	line := fmt.Sprintf("%s  %-7s  %16s  ", time.Now().Format(time.TimeOnly), e.Event, token)
	if columns, _ := terminal.Size(out); columns > 0 {
		width := max(0, columns-len(line))
		name = terminal.Cut(name, max(width/2, width-terminal.Width(client)))
		client = terminal.Cut(client, width-terminal.Width(name))
	}
	_, err := fmt.Fprintln(out, line+name+client)
	return err
}

func writeEventJSON(out io.Writer, e *lockEvent) error {
	object := map[any]any{"time": time.Now().Format(time.RFC3339Nano), "place": e.Place, "event": e.Event, "name": e.Name, "token": e.Token, "who": e.Client}
	return terminal.WriteJSONLine(out, object)
}

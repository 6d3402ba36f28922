package locks

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/printable"
)

// NewWatch returns `redfence watch`.
func NewWatch() *cobra.Command {
	var o operator.Target
	var asJSON bool
	var after string
	cmd := &cobra.Command{
		Use:   "watch [PATTERN]",
		Short: "Print the events of locks as they happen",
		Long: `Print the events of the locks whose names match, one per line, until Ctrl-C: the time of
arrival, the event, the fencing token, the name, and the owner or the client. If another client
than the holder deleted the lock, the line names that client.

  grant    an owner got the lock            free     the delay after expiry ended
  release  it was released or deleted       break    an operator broke it
  expire   its lease or session ended       ask      a client asks for it
                                            flush    the database was flushed

If the connection breaks, the command reconnects to the first available node of --addr, and
prints the missed events. With --json each line is an object. Pass its "place" field to --after
to resume from there later; a node keeps the last 10,000 events. "time" is the time of arrival, and
"event-time" that of the event. "holder" is the client that got the lock, and "by" the one that
deleted, broke or flushed it. These three are null if they are unknown or don't apply.`,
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
			return follow(ctx, o, subscription{pattern: pattern, place: after, details: true}, func(e lockEvent) error {
				lost = false
				if e.Event == "watch" && !asJSON {
					if columns, _ := terminal.Size(cmd.ErrOrStderr()); columns > 0 {
						fmt.Fprintf(cmd.ErrOrStderr(), "watching %s; press Ctrl-C to exit\n", printable.Name(pattern))
					}
					return nil
				}
				return write(cmd.OutOrStdout(), &e)
			}, func(err error) {
				if !lost {
					fmt.Fprintf(cmd.ErrOrStderr(), "redfence: %s; reconnecting\n", printable.Lines(err.Error()))
				}
				lost = true
			})
		},
	}
	o.BindLocks(cmd)
	cmd.Flags().StringVar(&after, "after", "", `resume after this position: the "place" field of an event in --json output`)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print each event as a line of JSON")
	return cmd
}

// writeEvent prints an event as a line that fits the terminal.
func writeEvent(out io.Writer, e *lockEvent) error {
	columns, _ := terminal.Size(out)
	name, token, client := printable.Name(e.Name), tokenText(e.Token), ""
	if e.Event == "flush" {
		name = "all names"
	}
	if e.Client != "" {
		client = "  " + printable.Name(e.Client)
	}
	if e.Event == "release" && e.By != nil {
		deleter := "  deleted by " + clientText(e.By)
		client += deleter
		if columns > 0 {
			client = deleter // a long owner would push it out of the line
		}
	}
	line := fmt.Sprintf("%s  %-7s  %16s  ", time.Now().Format(time.TimeOnly), e.Event, token)
	if columns > 0 {
		width := max(0, columns-len(line))
		name = terminal.Cut(name, max(width/2, width-terminal.Width(client)))
		client = terminal.Cut(client, width-terminal.Width(name))
	}
	_, err := fmt.Fprintln(out, line+name+client)
	return err
}

func writeEventJSON(out io.Writer, e *lockEvent) error {
	object := map[any]any{"time": time.Now().Format(time.RFC3339Nano), "place": e.Place, "event": e.Event, "name": e.Name, "token": e.Token, "who": e.Client}
	object["holder"], object["by"], object["event-time"] = clientObject(e.Holder), clientObject(e.By), nil
	if !e.Time.IsZero() {
		object["event-time"] = e.Time.Format(time.RFC3339Nano)
	}
	return terminal.WriteJSONLine(out, object)
}

package locks

import (
	"context"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/cluster"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/model"
	"github.com/redfence/redfence/server/printable"
)

// NewExplain returns `redfence explain`.
func NewExplain() *cobra.Command {
	var l operator.Conn
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "explain NAME",
		Short: "Describe a lock: holders, queue, expiry, and what to do",
		Long: `Describe a lock in words: who holds it, since when and from where, which clients are in its queue
and for how long, when it is free at the latest, and what an operator can do. It also shows the
clients that were refused in the last minute, and a possible deadlock among native locks.

With --json the output has the fields of LOCK.INFO, the state (free, held, offered, delayed,
undecided, or value for a key that doesn't look like a lock), "contention" and "deadlock" (null if
none is known), the suggested commands, and the URL of the lock in the web console. An undecided
lock has no owner on a majority of the seats, but may be held.`,
		Example: `  redfence explain order:17`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			defer l.Close()
			v, err := l.Do(cmd.Context(), "lock.info", args[0])
			if err != nil {
				return err
			}
			x := &explanation{name: args[0], lock: parseLock(v), node: &l.Node, page: consolePage(cmd.Context(), &l, args[0]), now: time.Now()}
			x.readContention(cmd.Context(), &l)
			if asJSON {
				return terminal.WriteJSON(cmd.OutOrStdout(), x.object())
			}
			columns, _ := terminal.Size(cmd.OutOrStdout())
			x.short = columns > 0
			_, err = io.WriteString(cmd.OutOrStdout(), x.text())
			return err
		},
	}
	l.BindLocks(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	return cmd
}

// explanation is the output of redfence explain.
type explanation struct {
	name  string
	lock  *lock // nil if the name is free
	node  *operator.Target
	page  string // of the console, "" if unknown
	now   time.Time
	short bool // names only some of many clients

	contention       model.Contention
	contentionFields any       // its reply, for --json
	deadlock         *deadlock // nil if none was found
}

func (x *explanation) state() model.State {
	if x.lock == nil {
		return model.Free
	}
	return x.lock.State()
}

// command returns the line for a shell that sends a command about the lock. Bytes that can't be typed are decoded by redis-cli.
func (x *explanation) command(name string) string {
	if quoted := printable.Name(x.name); quoted != x.name {
		return terminal.ShellLine(slices.Concat(x.node.RedisCLI(), []string{"--quoted-input", name, quoted}))
	}
	return terminal.ShellLine(slices.Concat(x.node.RedisCLI(), []string{name, x.name}))
}

// object returns the explanation for programs.
func (x *explanation) object() any {
	out := map[any]any{"name": x.name}
	if x.lock != nil {
		out = x.lock.fields
	}
	out["state"], out["console"] = x.state(), x.page
	out["contention"], out["deadlock"] = x.contentionFields, x.deadlock.object()
	commands := map[any]any{}
	for _, do := range x.remedies() {
		commands[do.key] = do.command
	}
	out["commands"] = commands
	return out
}

// remedy is a command by which an operator changes something.
type remedy struct{ key, effect, command string }

func (x *explanation) remedies() []remedy {
	ask := remedy{"ask", "Ask the holder to release it. Its client must listen for that, as with WithAsk or redfence run --on-ask:", x.command("LOCK.ASK")}
	take := remedy{"break", "Break it. Make sure that every holder has stopped, unless the resource rejects stale fencing tokens:", x.command("LOCK.BREAK")}
	switch x.state() {
	case model.Held, model.Undecided:
		switch {
		case printable.Name(x.name) != x.name: // only redis-cli decodes it
		case x.lock.HasMembers(), x.lock.Token == 0: // break reads the members or votes, and asks for confirmation
			take.command = x.node.CommandLine("break", x.name)
		default:
			take.command = x.node.CommandLine("break --token "+tokenText(x.lock.Token), x.name)
		}
		return []remedy{ask, take}
	case model.Reserved:
		return []remedy{{"break", "Offer it to the next client:", take.command}}
	case model.Delayed:
		return []remedy{{"break", "End the delay, if the former holder has certainly stopped:", take.command}}
	case model.Value:
		return []remedy{{"delete", "Delete it, if you are sure that no client uses it:", x.command("DEL")}}
	}
	return nil
}

// text returns the explanation in words.
func (x *explanation) text() string {
	parts := []string{x.headline()}
	if x.lock != nil {
		parts = append(parts, x.holders(), x.waiters())
	}
	parts = append(parts, x.pollers(), x.deadlock.text(), x.end())
	for _, do := range x.remedies() {
		parts = append(parts, do.effect+"\n  "+do.command+"\n")
	}
	if x.page != "" && x.state() != model.Free {
		parts = append(parts, "In a browser: "+x.page+"\n")
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "\n")
}

// consolePage returns the URL of the lock's page in the web console, "" if it is unknown.
func consolePage(ctx context.Context, c *operator.Conn, name string) string {
	const nameMax = 1 << 10 // beyond it a browser may refuse the URL
	v, err := c.Do(ctx, "redfence", "status")
	st := cluster.ParseStatus(v)
	self := st.Member(st.Node)
	if err != nil || len(name) > nameMax || self == nil || self.HTTP == "" {
		return ""
	}
	query := url.Values{"lock": {name}}
	if c.DB != 0 {
		query.Set("db", strconv.Itoa(c.DB))
	}
	return terminal.Safe(self.ConsoleURL() + "?" + query.Encode())
}

package locks

import (
	"context"
	"errors"
	"fmt"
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
	"github.com/redfence/redfence/internal/errtext"
	"github.com/redfence/redfence/internal/printable"
	"github.com/redfence/redfence/internal/sleep"
	"github.com/redfence/redfence/server/model"
)

// NewExplain returns `redfence explain`.
func NewExplain() *cobra.Command {
	var l operator.Conn
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "explain NAME",
		Short: "Describe a lock: holders, queue, expiry, and what to do",
		Long: `Describe a lock in words: who holds it, since when and from where, which clients wait for it and
for how long, when it is free at the latest, and what an operator can do. A client of a proxy
appears with its host and process. It also shows the clients that were refused in the last minute,
and a possible deadlock among native locks.

Frameworks add prefixes to names. So for a name without a key, it searches all databases for held
keys that contain the name, and says if that search was cut short. It also searches if your user may
not read the name itself. Then it prints only the search, and exits with 1.

With --json the output has the fields of LOCK.INFO, the state (free, held, offered, delayed,
undecided, or value for a key that doesn't look like a lock), "contention", "deadlock" and "search"
(null if there is none), the suggested commands, and the URL of the lock in the web console. An
undecided lock has no owner on a majority of the seats, but may be held.`,
		Example: `  redfence explain order:17`,
	}
	l.BindLocks(cmd)
	runWithName(cmd, func(name string) error {
		defer l.Close()
		found, err := readNamedHolder(cmd.Context(), &l, name)
		if err != nil && strings.Contains(err.Error(), errtext.KeyDenied) {
			return errors.Join(err, searchInstead(cmd, &l, name, asJSON))
		} else if err != nil {
			return err
		}
		x := &explanation{name: name, lock: found, node: &l.Node, page: consolePage(cmd.Context(), &l, name), now: time.Now()}
		x.readContention(cmd.Context(), &l)
		if x.lock == nil {
			x.search = searchKeys(cmd.Context(), &l, name)
		}
		if asJSON {
			return terminal.WriteJSON(cmd.OutOrStdout(), x.object())
		}
		columns, _ := terminal.Size(cmd.OutOrStdout())
		x.short = columns > 0
		_, err = io.WriteString(cmd.OutOrStdout(), x.text())
		return err
	})
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	return cmd
}

const (
	// processDelay is about how long a proxy takes at most to report the process of a new connection, and processPoll how often explain
	// looks for it.
	processDelay = 3 * time.Second
	processPoll  = 100 * time.Millisecond
)

// readNamedHolder returns a lock, or nil if it is free. It waits for the process of a holder that may just have connected to a proxy.
func readNamedHolder(ctx context.Context, c *operator.Conn, name string) (*lock, error) {
	var token int64
	for {
		v, err := c.Do(ctx, "lock.info", name)
		l := parseLock(v)
		if l == nil || token != 0 && l.Token != token {
			return l, err
		}
		h := l.first()
		if h.Origin.Socket == "" || h.Origin.OSUser != "" || h.Held >= processDelay || l.Token == 0 || !sleep.For(processPoll, ctx.Done()) {
			return l, err
		}
		token = l.Token
	}
}

// searchInstead prints the search for a name that the user may not read, as one without the user's key prefix.
func searchInstead(cmd *cobra.Command, c *operator.Conn, name string, asJSON bool) error {
	search := searchKeys(cmd.Context(), c, name)
	if asJSON {
		return terminal.WriteJSON(cmd.OutOrStdout(), map[any]any{"name": name, "search": search.object()})
	}
	_, err := fmt.Fprintf(cmd.OutOrStdout(), "Your user may not read %s. Your program may add a prefix to the name.\n%s",
		printable.Name(name), search.results())
	return err
}

// explanation is the output of redfence explain.
type explanation struct {
	name  string
	lock  *lock // nil if the name is free
	node  *operator.Target
	page  string // of the console, "" if unknown
	now   time.Time
	short bool // names only some of many clients

	contention    contended
	contentionErr error
	deadlock      *deadlock  // nil if none was found
	search        *keySearch // nil if the name has a key
}

func (x *explanation) state() model.State {
	if x.lock == nil {
		return model.Free
	}
	return x.lock.State()
}

// object returns the explanation for programs.
func (x *explanation) object() any {
	out := map[any]any{"name": x.name}
	if x.lock != nil {
		out = x.lock.fields
	}
	out["state"], out["console"] = x.state(), x.page
	out["contention"], out["deadlock"] = x.contention.fields, x.deadlock.object()
	out["search"] = x.search.object()
	commands := map[any]any{}
	for _, do := range x.remedies() {
		commands[do.key] = do.command
	}
	out["commands"] = commands
	return out
}

// text returns the explanation in words.
func (x *explanation) text() string {
	parts := []string{x.headline()}
	if x.lock != nil {
		parts = append(parts, x.holders(), x.waiters())
	}
	parts = append(parts, x.otherWaiters(), x.pollers(), x.deadlock.text(), x.end(), x.search.text())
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

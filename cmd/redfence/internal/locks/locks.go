// Package locks has the commands locks, watch, explain, top and break. All but break are read-only, and bound their load on the leader.
// Read lock.go first, then the file of a command.
package locks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/errtext"
	"github.com/redfence/redfence/internal/printable"
)

// lister has the settings of redfence locks.
type lister struct {
	operator.Conn
	pattern         string
	holder          string
	waiting         bool
	limit           int
	asJSON, repeats bool
	interval        time.Duration

	queuesOnly bool // the user may not see the other waiters
}

// NewLocks returns `redfence locks`.
func NewLocks() *cobra.Command {
	l := lister{pattern: "*"}
	cmd := &cobra.Command{
		Use:   "locks [PATTERN]",
		Short: "List locks with their holders and waiters",
		Long: `List the locks of a database. PATTERN is a name, or a pattern as for KEYS, such as 'order:*'.

  HOLDER   the client name (CLIENT SETNAME), or else the owner in the lock;
           of several holders the oldest, and the number of the others
  ADDRESS  its address; behind a proxy PROGRAM[PID]@HOST, or else SOCKET@HOST
  HELD     how long that holder has held the lock
  LEFT     the remaining time of its lease
  TOKEN    its fencing token
  WAITING  the number of clients that queue, poll, subscribe or block for the lock
  WAITED   the longest of their waits

In a narrow terminal, columns are dropped and values truncated. Redirected output is complete.

With --watch the list refreshes until q or Ctrl-C. With many locks it refreshes less often, so that
reading them takes at most a tenth of the time.`,
		Example: `  redfence locks 'order:*' --waiting
  redfence locks --holder 10.0.0.7 --json | jq -r '.[].name'`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				l.pattern = args[0]
			}
			if err := l.check(); err != nil {
				return err
			}
			defer l.Close()
			ctx, stop := exit.OnSignal(cmd.Context())
			defer stop()
			if l.repeats {
				ctx, restore := terminal.QuitOnKey(ctx, cmd.InOrStdin(), cmd.OutOrStdout())
				defer restore()
				return l.watch(ctx, cmd.OutOrStdout())
			}
			return l.once(ctx, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	l.BindLocks(cmd)
	f := cmd.Flags()
	f.StringVar(&l.holder, "holder", "", "only locks with a holder whose owner, client name, address, host, process, node, user or note contains this string")
	f.BoolVar(&l.waiting, "waiting", false, "only locks that have waiters")
	f.IntVar(&l.limit, "limit", 0, "stop after this number of locks; 0 for all")
	f.BoolVar(&l.repeats, "watch", false, "refresh the list until q or Ctrl-C")
	f.DurationVar(&l.interval, "interval", intervalDefault, "refresh interval of --watch")
	f.BoolVar(&l.asJSON, "json", false, "print a JSON array with the fields of LOCK.INFO; with --watch one array per line")
	return cmd
}

func (l *lister) check() error {
	if l.limit < 0 {
		return exit.Usagef("--limit %d: expected a number of locks, or 0 for all", l.limit)
	}
	return checkInterval(l.interval)
}

// once prints the locks.
func (l *lister) once(ctx context.Context, out, notes io.Writer) error {
	defer func() {
		if l.waiting && l.queuesOnly {
			_, _ = fmt.Fprintln(notes, "clients that poll, subscribe or block are left out: the user may not run LOCK.CONTENTION")
		}
	}()
	if l.asJSON {
		return l.writeJSON(ctx, out)
	}
	rows, err := l.collect(ctx)
	if err != nil {
		return err
	}
	if len(rows) == 0 {
		_, err := fmt.Fprintln(notes, l.nothing(ctx))
		return err
	}
	columns, _ := terminal.Size(out)
	return lockTable(rows).Write(out, columns)
}

// watch shows the locks at intervals until ctx ends. On a terminal it retries while the cluster doesn't answer.
func (l *lister) watch(ctx context.Context, out io.Writer) error {
	again := repeater{interval: l.interval, backoff: listBackoff, lines: l.asJSON}
	return again.show(ctx, out, func(w io.Writer, columns, lines int) error {
		if l.asJSON {
			return l.writeJSON(ctx, w)
		}
		began := time.Now()
		rows, err := l.collect(ctx)
		if err != nil {
			return err
		}
		about, next := "", ""
		if l.pattern != "*" {
			about = " for " + printable.Name(l.pattern)
		}
		if pause := again.pause(time.Since(began)); pause > l.interval {
			next = ", again in " + terminal.Span(pause+time.Second)
		}
		_, _ = fmt.Fprintf(w, "%s  %s%s%s\n\n", time.Now().Format(time.TimeOnly), terminal.Plural(int64(len(rows)), "lock"), about, next)
		hidden := 0
		if lines > 0 {
			hidden = max(0, len(rows)-max(1, lines-listFrame))
			rows = rows[:len(rows)-hidden]
		}
		if err := lockTable(rows).Write(w, columns); err != nil || hidden == 0 {
			return err
		}
		_, err = fmt.Fprintf(w, "and %s more: filter with PATTERN, --holder or --waiting\n", terminal.Count(int64(hidden)))
		return err
	})
}

const (
	// listFrame is the number of lines around the rows of a list that is refreshed.
	listFrame = 4
	// listBackoff bounds the leader's work for such a list to a tenth of the time.
	listBackoff = 9
)

// writeJSON prints the locks as a list of objects, page by page: there may be millions.
func (l *lister) writeJSON(ctx context.Context, out io.Writer) error {
	between := "["
	err := l.find(ctx, func(found *lock) error {
		if _, err := io.WriteString(out, between); err != nil {
			return err
		}
		between = ","
		return terminal.WriteJSONLine(out, found.fields)
	})
	if err != nil {
		return err
	}
	_, err = io.WriteString(out, strings.TrimPrefix(between, ",")+"]\n")
	return err
}

// collect returns the rows of the locks, in the order of their names.
func (l *lister) collect(ctx context.Context) ([][]string, error) {
	var rows [][]string
	err := l.find(ctx, func(found *lock) error {
		rows = append(rows, lockRow(found))
		return nil
	})
	slices.SortFunc(rows, func(a, b []string) int { return strings.Compare(a[0], b[0]) })
	return rows, err
}

// find calls use for each lock that the flags select.
func (l *lister) find(ctx context.Context, use func(*lock) error) error {
	contention, err := l.readWaiters(ctx)
	if err != nil {
		return err
	}
	n, failed := 0, error(nil)
	err = each(ctx, &l.Conn, l.pattern, func(found *lock) bool {
		c := contention[found.Key]
		found.contention = c.Contention
		if l.waiting && found.waiting() == 0 || !found.matches(l.holder) {
			return true
		}
		if len(c.Waiters) > 0 {
			found.fields["contention"] = c.fields
		}
		n++
		failed = use(found)
		return failed == nil && n != l.limit
	})
	return errors.Join(err, failed)
}

// readWaiters returns the locks with waiters outside their queues. NOPERM is final, since each refusal goes into the audit log.
func (l *lister) readWaiters(ctx context.Context) (map[string]contended, error) {
	if l.queuesOnly {
		return nil, nil
	}
	found, err := askContention(ctx, &l.Conn, "count", countMax)
	if err != nil && strings.Contains(err.Error(), errtext.NoPerm) {
		l.queuesOnly, err = true, nil
	}
	return found, err
}

// nothing returns the message that no lock was found, with the probable reason.
func (l *lister) nothing(ctx context.Context) string {
	switch {
	case l.waiting || l.holder != "":
		return "no held lock matches the filters"
	case !isPattern(l.pattern):
		name := printable.Name(l.pattern)
		if name != l.pattern {
			return fmt.Sprintf("nobody holds %s. To see all names: %s", name, l.CommandLine("locks"))
		}
		return fmt.Sprintf("nobody holds %s. To search for a substring: %s", name, l.CommandLine("locks", "*"+name+"*"))
	}
	if others := l.otherDatabases(ctx); others != "" {
		return fmt.Sprintf("%s in database %d. Other databases have keys: %s", l.none(), l.DB, others)
	}
	return l.none()
}

// none returns the message that no lock has matched.
func (l *lister) none() string {
	none := "no lock is held"
	if l.pattern != "" && l.pattern != "*" {
		none = "no lock matches " + printable.Name(l.pattern)
	}
	if l.User != "" {
		none += " that " + printable.Name(l.User) + " may read"
	}
	return none
}

// otherDatabases lists the databases that have names, "" if there are none or if the user may not know.
func (l *lister) otherDatabases(ctx context.Context) string {
	v, _ := l.Do(ctx, "info", "keyspace")
	var others []string
	for line := range strings.Lines(operator.Value(v).Str) {
		if db, _, found := strings.Cut(line, ":keys="); found && db != fmt.Sprintf("db%d", l.DB) {
			others = append(others, "--db "+strings.TrimPrefix(db, "db"))
		}
	}
	return strings.Join(others, ", ")
}

var lockColumns = []terminal.Column{
	{Title: "NAME", Min: 16},
	{Title: "MODE", Drop: 2},
	{Title: "HOLDER", Min: 8},
	{Title: "ADDRESS", Drop: 3},
	{Title: "HELD", Right: true},
	{Title: "LEFT", Right: true},
	{Title: "TOKEN", Right: true, Drop: 1},
	{Title: "WAITING", Right: true},
	{Title: "WAITED", Right: true, Drop: 4},
}

func lockTable(rows [][]string) *terminal.Table {
	t := &terminal.Table{Columns: lockColumns}
	for _, row := range rows {
		t.Add(row...)
	}
	return t
}

// lockRow returns the cells of lockColumns. Those about a holder all describe the oldest one.
func lockRow(l *lock) []string {
	first, more, held := l.first(), "", "-"
	if len(l.Holders) > 0 {
		held = terminal.Span(first.Held)
	}
	if l.Holding > 1 {
		more = " +" + terminal.Count(l.Holding-1)
	}
	if len(l.Members) > 0 { // a short one is a library's marker, such as Redisson's "mode"
		first.Owner = slices.MaxFunc(l.Members, func(a, b string) int { return len(a) - len(b) })
	}
	return []string{
		printable.Name(l.Key), l.mode(), clientName(first.Client) + more, terminal.Safe(cmp.Or(first.Origin.Short(), first.Addr, first.Node)),
		held, leftText(first.Left), tokenText(first.Token), terminal.Count(l.waiting()), l.waitedText(),
	}
}

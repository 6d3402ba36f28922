package locks

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/server/model"
)

// NewHistory returns `redfence history`.
func NewHistory() *cobra.Command {
	var c operator.Conn
	var q model.Selection
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "history [NAME]",
		Short: "Show past overruns, expiries, breaks and deletes of locks",
		Long: `Show the incidents of one lock, of the locks with a --prefix, or of the whole database, oldest
first. They come from all nodes, and survive restarts.

  overrun  a holder tried to release or extend the lock after its lease had expired
  expire   its lease or session ended without a release; it names the next holder, if known
  delete   another client than the holder deleted it
  break    an operator broke it
  flush    the database was flushed
  gap      records of this time may be missing

With --json the output has the fields of LOCK.HISTORY.`,
		Example: `  redfence history order:17 --since 12h
  redfence history --prefix order: --since 2d`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case q.Count < 1 || q.Count > countMax:
				return exit.Usagef("--count %d: expected 1 to %d", q.Count, countMax)
			case len(args) > 0 && q.Name != "":
				return exit.Usagef("give either NAME or --prefix")
			case len(args) > 0:
				q.Name, q.Exact = args[0], true
			}
			q.DB = uint8(c.DB)
			defer c.Close()
			v, err := readHistory(cmd.Context(), &c, q)
			if err != nil {
				return err
			}
			return terminal.WriteResult(cmd.OutOrStdout(), asJSON, v, historyText(model.ParseHistory(operator.Value(v)), q))
		},
	}
	c.BindLocks(cmd)
	f := cmd.Flags()
	f.StringVar(&q.Name, "prefix", "", "only the locks whose names begin with this string")
	f.Var((*age)(&q.Since), "since", "how far to look back, such as 30m, 12h or 2d (default: no limit)")
	f.IntVar(&q.Count, "count", 100, "show at most this number of records of each event, the newest")
	f.BoolVar(&asJSON, "json", false, "print the result as JSON")
	return cmd
}

// readHistory returns the reply of LOCK.HISTORY.
func readHistory(ctx context.Context, c *operator.Conn, q model.Selection) (any, error) {
	command := []any{"lock.history", "count", q.Count}
	if q.Exact {
		command = append(command, "name", q.Name)
	} else if q.Name != "" {
		command = append(command, "prefix", q.Name)
	}
	if q.Since > 0 {
		command = append(command, "since", max(1, q.Since.Milliseconds()))
	}
	return c.Do(ctx, command...)
}

// age is the value of a flag: a positive duration that may begin with days, as in 2d or 1d12h.
type age time.Duration

func (a *age) Type() string { return "age" }

func (a *age) String() string {
	if *a == 0 {
		return "0"
	}
	return time.Duration(*a).String()
}

func (a *age) Set(text string) error {
	if days, rest, found := strings.Cut(text, "d"); found {
		if n, err := strconv.ParseFloat(days, 64); err == nil {
			text = fmt.Sprintf("%fh%s", 24*n, rest)
		}
	}
	d, err := time.ParseDuration(text)
	if err != nil || d <= 0 {
		return errors.New("expected a positive duration, such as 30m, 12h or 2d")
	}
	*a = age(d)
	return nil
}

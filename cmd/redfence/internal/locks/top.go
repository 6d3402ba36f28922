package locks

import (
	"context"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/bytesize"
	"github.com/redfence/redfence/internal/printable"
	"github.com/redfence/redfence/internal/sleep"
)

// NewTop returns `redfence top`.
func NewTop() *cobra.Command {
	s := sampler{column: sortWaiting}
	again := repeater{}
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Monitor cluster health and the most contended locks",
		Long: `Show the leader, the number of nodes that are up, the grants per second, and how much of --maxmemory
is in use. Below are the locks of a database that have the most waiters and refusals, or that
--sort puts first. REFUSED counts the failed acquires of the last minute, as of clients that poll.
With permission for REDFENCE USAGE it also shows the users that use the most memory and connections,
or the most of their quotas.

In a terminal it refreshes until q or Ctrl-C. Otherwise it prints one sample, or --count samples.

Its load on the cluster is bounded. A sample computes rates from at most 5,000 events, and reads 150
locks. The search for contended locks takes a tenth of the time. With millions of locks, results may
lag.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if again.count < 0 {
				return exit.Usagef("--count %d: expected a number of samples, or 0 for no limit", again.count)
			}
			if err := checkInterval(again.interval); err != nil {
				return err
			}
			out := cmd.OutOrStdout()
			if columns, _ := terminal.Size(out); (columns == 0 || again.lines) && !cmd.Flags().Changed("count") {
				again.count = 1
			}
			ctx, stop := exit.OnSignal(cmd.Context())
			defer stop()
			ctx, restore := terminal.QuitOnKey(ctx, cmd.InOrStdin(), out)
			defer restore()
			defer s.Close()
			return s.show(ctx, out, &again)
		},
	}
	s.BindLocks(cmd)
	f := cmd.Flags()
	f.Var(settings.Choice(&s.column, sortWaiting, sortGrants, sortHeld, sortName), "sort", "sort order: waiting (plus refusals), grants, held or name")
	f.DurationVar(&again.interval, "interval", intervalDefault, "refresh interval")
	f.IntVar(&again.count, "count", 0, "exit after this number of samples; 0 for no limit (the default in a terminal)")
	f.BoolVar(&again.lines, "json", false, "print each sample as a line of JSON")
	return cmd
}

func (s *sampler) show(ctx context.Context, out io.Writer, again *repeater) error {
	s.counter = newGrantCounter()
	go s.counter.run(ctx, s.Target)
	first := true
	return again.show(ctx, out, func(w io.Writer, columns, lines int) error {
		if first {
			sleep.For(min(again.interval, time.Second), ctx.Done()) // grants are counted for some time before there is a rate
		}
		now, err := s.take(ctx, again.interval)
		if err != nil {
			return err
		}
		first = false
		if lines == 0 && now.failed != nil {
			return now.failed
		}
		if again.lines {
			return terminal.WriteJSONLine(w, now.object())
		}
		return now.write(w, columns, lines)
	})
}

// object returns the sample for programs.
func (s *sample) object() any {
	all, up, _ := s.status.Votes()
	locks := make([]any, len(s.locks))
	for i, b := range s.locks {
		o := map[any]any{"name": b.name, "grants_per_second": rounded(b.rate), "waiting": b.waited, "refusals": b.refusals, "held_ms": b.held,
			"mode": nil, "owner": nil, "client_name": nil, "client_addr": nil, "holders": 0, "token": nil}
		if b.lock != nil {
			o["mode"], o["holders"], o["token"] = b.lock.mode(), b.lock.Holding, b.lock.fields["token"]
			if first := b.lock.first(); len(b.lock.Holders) > 0 {
				o["client_name"], o["client_addr"] = first.Name, first.Addr
				if first.HasOwner {
					o["owner"] = first.Owner
				}
			}
		}
		locks[i] = o
	}
	return map[any]any{
		"time": time.Now().Format(time.RFC3339Nano), "leader": s.status.Leader, "nodes": all, "nodes_up": up,
		"grants_per_second": rounded(s.rate), "locks": locks, "users": s.userObjects(), "searched_all": s.whole,
		"memory_bytes": s.status.Memory, "maxmemory": s.status.MaxMemory,
	}
}

func rounded(rate float64) float64 { return math.Round(rate*10) / 10 }

// rateText returns a rate with one digit behind the point where that matters.
func rateText(rate float64) string {
	if rate < 10 {
		return strconv.FormatFloat(rounded(rate), 'f', -1, 64)
	}
	return terminal.Count(int64(math.Round(rate)))
}

// memoryText returns the memory of the cluster, and the part of the limit that it takes if there is one.
func memoryText(used, limit int64) string {
	text := "memory " + terminal.Bytes(used)
	if limit > 0 {
		text += fmt.Sprintf(", %.0f%% of --maxmemory %s", 100*float64(used)/float64(limit), bytesize.Size(limit))
	}
	return text
}

// topFrame is the number of lines around the locks.
const topFrame = 6

func (s *sample) write(w io.Writer, columns, lines int) error {
	all, up, _ := s.status.Votes()
	leader := "no leader"
	if s.status.Leader != "" {
		leader = "leader " + terminal.Safe(s.status.Leader)
	}
	fmt.Fprintf(w, "%s  %s, %d of %d nodes up, %s grants/s\n", time.Now().Format(time.TimeOnly), leader, up, all, rateText(s.rate))
	_, _ = fmt.Fprintln(w, memoryText(s.status.Memory, s.status.MaxMemory))
	var away []string
	for _, m := range s.status.Members {
		if m.IsAway() || m.Fault != "" {
			away = append(away, terminal.Safe(m.Node)+" is "+m.State)
		}
	}
	if len(away) > 0 {
		fmt.Fprintf(w, "%s: see redfence cluster status\n", strings.Join(away, ", "))
	}
	fmt.Fprintln(w)
	if s.failed != nil {
		_, err := fmt.Fprintln(w, terminal.Wrap(printable.Lines(s.failed.Error()), columns))
		return err
	}
	userLines, err := s.writeUsers(w, columns)
	if err != nil {
		return err
	}
	if len(s.locks) == 0 {
		_, err := fmt.Fprintln(w, "no lock is held")
		return err
	}
	t := terminal.Table{Columns: []terminal.Column{
		{Title: "NAME", Min: 16}, {Title: "GRANTS/S", Right: true}, {Title: "WAITING", Right: true}, {Title: "WAITED", Right: true, Drop: 3},
		{Title: "HOLDER", Min: 8}, {Title: "ADDRESS", Drop: 2}, {Title: "HELD", Right: true}, {Title: "LEFT", Right: true, Drop: 1},
		{Title: "REFUSED", Right: true},
	}}
	shownLocks := s.locks
	if lines > 0 {
		shownLocks = shownLocks[:min(len(shownLocks), max(1, lines-topFrame-userLines))]
	}
	for _, b := range shownLocks {
		holder, address, held, left, waited := "-", "-", "-", "-", "-"
		if b.lock != nil {
			row := lockRow(b.lock)
			holder, address, held, left, waited = row[2], row[3], row[4], row[5], row[8]
		}
		t.Add(printable.Name(b.name), rateText(b.rate), terminal.Count(b.waited), waited, holder, address, held, left, terminal.Count(b.refusals))
	}
	if err := t.Write(w, columns); err != nil || s.whole {
		return err
	}
	_, err = fmt.Fprintln(w, "Still searching for contended locks.")
	return err
}

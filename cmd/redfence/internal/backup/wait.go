package backup

import (
	"cmp"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/fsm"
)

const (
	// waitMin covers the leases that the data doesn't show. waitMax keeps a key with a TTL of days from prolonging an outage.
	waitMin, waitMax = time.Minute, 5 * time.Minute
	// waitStep is the time between two lines with the time left.
	waitStep = 10 * time.Second
	// leasesNamed is how many of the leases that outlast the wait are listed.
	leasesNamed = 10
)

const waitHelp = `Clients may still hold locks that the data lacks, so the command waits for the longest lease in the
data, between 1 and 5 minutes, and names longer ones. If it is interrupted, run it again.`

// leaseWait waits until the leases of the former cluster have expired, like the delayed restart of Redlock.
type leaseWait struct {
	cmd    *cobra.Command
	length time.Duration
}

// bind adds --wait. Call it after settings.UseVariables: no variable may skip the wait unnoticed.
func (w *leaseWait) bind(cmd *cobra.Command) {
	w.cmd = cmd
	cmd.Flags().DurationVar(&w.length, "wait", 0, "how long to wait for the former cluster's leases; 0s if no client holds a lock (default: 1 to 5 minutes)")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if w.length < 0 {
			return exit.Usagef("--wait must not be negative")
		}
		return nil
	}
}

// after returns a function for replica.Config.AwaitLeases, which first ends progress.
func (w *leaseWait) after(progress *terminal.Progress) func(iter.Seq[fsm.Lease]) {
	return func(leases iter.Seq[fsm.Lease]) {
		length := w.length
		if !w.cmd.Flags().Changed("wait") {
			length = waitMin
			for l := range leases {
				length = min(max(length, micros(l.Max)), waitMax)
			}
		}
		progress.End()
		if length > 0 {
			printLonger(w.cmd.ErrOrStderr(), leases, length)
			countDown(w.cmd.ErrOrStderr(), length)
		}
	}
}

// printLonger lists the leases that may outlast a wait. Those that certainly do come first.
func printLonger(out io.Writer, leases iter.Seq[fsm.Lease], wait time.Duration) {
	var named []fsm.Lease
	var count int64
	for l := range leases {
		if micros(l.Max) > wait {
			count++
			named = append(named, l)
			slices.SortStableFunc(named, func(a, b fsm.Lease) int { return cmp.Compare(b.Min, a.Min) })
			named = named[:min(len(named), leasesNamed)]
		}
	}
	if count > 0 {
		fmt.Fprintf(out, "warning: %s may outlast the wait. Stop the clients that take such locks, or repeat with a longer --wait. The longest:\n",
			terminal.Plural(count, "lease"))
	}
	for _, l := range named {
		bounds := slices.Compact([]string{terminal.Span(micros(l.Min)), terminal.Span(micros(l.Max))})
		fmt.Fprintf(out, "  %s: %s\n", l.Name, strings.Join(bounds, " to "))
	}
}

func micros(n int64) time.Duration { return time.Duration(n) * time.Microsecond }

// countDown waits, and prints the time left in whole lines, which suit a terminal and a log.
func countDown(out io.Writer, length time.Duration) {
	fmt.Fprintln(out, "waiting for the leases of the former cluster to expire; --wait 0s skips this if no client holds a lock")
	end := time.Now().Add(length)
	for left := length; left > 0; left = time.Until(end) {
		fmt.Fprintf(out, "%s left\n", terminal.Span(left.Round(time.Second)))
		time.Sleep(min(left, waitStep))
	}
}

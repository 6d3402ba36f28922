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
	// waitMin covers the leases that the data doesn't show.
	waitMin = time.Minute
	// waitMax is the longest wait without --wait. A longer one prolongs an outage, perhaps for a key that is no lock, so the operator decides.
	waitMax = 5 * time.Minute
	// waitStep is the time between two lines with the time left.
	waitStep = 10 * time.Second
	// leasesNamed is how many of the leases that outlast the wait are listed.
	leasesNamed = 10
)

const waitHelp = `Clients may still hold locks that the data lacks, so the command waits for the longest lease that the
cluster has granted lately, and for at least a minute. If that is over 5 minutes, or if the data
doesn't show it, set --wait. If the command is interrupted, run it again.`

// leaseWait waits until the leases of the former cluster have expired, like the delayed restart of Redlock.
type leaseWait struct {
	cmd    *cobra.Command
	length time.Duration
}

// bind adds --wait. Call it after settings.UseVariables: no variable may skip the wait unnoticed.
func (w *leaseWait) bind(cmd *cobra.Command) {
	w.cmd = cmd
	cmd.Flags().DurationVar(&w.length, "wait", 0, "how long to wait for the former cluster's leases; 0s if no client holds a lock (default: the longest recent lease)")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if w.length < 0 {
			return exit.Usagef("--wait must not be negative")
		}
		return nil
	}
}

// planner returns a function for replica.Config.PlanWait, which ends progress before it prints anything.
func (w *leaseWait) planner(progress *terminal.Progress) func(iter.Seq[fsm.Lease], bool) (func(), error) {
	return func(leases iter.Seq[fsm.Lease], isRemembered bool) (func(), error) {
		out := w.cmd.ErrOrStderr()
		var longest time.Duration
		for l := range leases {
			longest = max(longest, micros(l.Min))
		}
		length, err := w.choose(longest, isRemembered)
		if err != nil {
			progress.End()
			printLonger(out, leases, waitMax, "more than "+terminal.Span(waitMax))
			return nil, err
		}
		return func() {
			progress.End()
			if length == 0 {
				return
			}
			if length < longest || !isRemembered {
				printLonger(out, leases, length, "longer than --wait, so make sure that no client holds such a lock")
			}
			countDown(out, length)
		}, nil
	}
}

// choose returns the length of the wait, or a usage error if the operator must choose it.
func (w *leaseWait) choose(longest time.Duration, isRemembered bool) (time.Duration, error) {
	const remedy = "Set --wait to the longest lease that your clients take for a lock, less the time since the former cluster stopped, " +
		"or to 0s if no client holds a lock"
	switch {
	case w.cmd.Flags().Changed("wait"):
		return w.length, nil
	case !isRemembered:
		return 0, exit.Usagef("the data doesn't show how long the former cluster's leases were: it is from before version 0.9.0, "+
			"or from the first 32 days after the upgrade. %s", remedy)
	case longest > waitMax:
		return 0, exit.Usagef("the former cluster has granted a lease of %s, and a client may still hold one like it. %s", terminal.Span(longest), remedy)
	}
	return max(waitMin, longest), nil
}

// printLonger lists the leases that may outlast a wait, under a title that ends with howLong. Those that certainly do come first.
func printLonger(out io.Writer, leases iter.Seq[fsm.Lease], wait time.Duration, howLong string) {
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
		fmt.Fprintf(out, "warning: %s may last %s. The longest:\n", terminal.Plural(count, "lease"), howLong)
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

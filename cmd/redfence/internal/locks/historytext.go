package locks

import (
	"fmt"
	"strings"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/printable"
	"github.com/redfence/redfence/server/model"
)

// historyTime has milliseconds and the zone, for a comparison with the logs of clients.
const historyTime = "2006-01-02 15:04:05.000 MST"

// historyText returns the incidents in order, each gap at its start, and what else may be missing.
func historyText(h model.History, q model.Selection) string {
	var b strings.Builder
	gaps := h.Gaps
	for _, x := range h.Incidents {
		for ; len(gaps) > 0 && gaps[0].From.Before(x.Time); gaps = gaps[1:] {
			writeGap(&b, gaps[0])
		}
		writeIncident(&b, &x)
	}
	for _, g := range gaps {
		writeGap(&b, g)
	}
	if len(h.Incidents) == 0 {
		fmt.Fprintf(&b, "No overrun, expiry, break or delete by another client was found in database %d.\n", q.DB)
		if prefix, _, found := strings.Cut(q.Name, "*"); found && printable.Name(q.Name) == q.Name {
			fmt.Fprintf(&b, "A * is taken literally. For all names with a prefix, use %s\n", terminal.ShellLine([]string{"--prefix", prefix}))
		} else if q.Exact {
			b.WriteString("A framework may add a prefix to the name, or use another --db. Omit the name to see all locks.\n")
		}
	}
	if h.More {
		fmt.Fprintf(&b, "Older records are left out by --count %d: raise it, or select fewer locks.\n", q.Count)
	}
	if h.Nodes < h.Members {
		effect := ""
		if h.Nodes <= h.Members/2 {
			effect = ", so the newest records may be missing"
		}
		fmt.Fprintf(&b, "%d of %d nodes didn't answer%s: see redfence cluster status\n", h.Members-h.Nodes, h.Members, effect)
	}
	return b.String()
}

func writeGap(b *strings.Builder, g model.Gap) {
	from, to := "earlier", g.To.Format(historyTime)
	if !g.From.IsZero() {
		from = g.From.Format(historyTime)
	}
	fmt.Fprintf(b, "%-*s  gap      until %s\n  records may be missing: %s\n\n", len(to), from, to, terminal.Safe(strings.Join(g.Events, ", ")))
}

func writeIncident(b *strings.Builder, x *model.Incident) {
	name := printable.Name(x.Name)
	if x.Event == model.Flush {
		name = "all names"
	}
	fmt.Fprintf(b, "%s  %-7s  %s\n", x.Time.Format(historyTime), terminal.Safe(x.Event), name)
	line := func(title, format string, args ...any) {
		fmt.Fprintf(b, "  %-9s%s\n", title, fmt.Sprintf(format, args...))
	}
	if x.Holder != nil {
		line("holder", "%s", clientText(x.Holder))
		line("held", "for %v%s", x.Held, withToken(x.Token))
	}
	if x.Lease > 0 {
		line("lease", "%v", x.Lease)
	}
	if x.Stall > 0 {
		line("stall", "the cluster was stalled until %v after the expiry, and may have delayed a release or renewal that was sent in time", x.Stall)
	}
	if x.By != nil {
		line("by", "%s", clientText(x.By))
	}
	if x.Event == model.Expire && x.Next != nil {
		line("next", "%s%s", clientText(x.Next), withToken(x.NextToken))
		line("acquired", "%v after the expiry: both ran at once if the holder was still working", x.NextAfter)
	}
	if x.Event == model.Overrun {
		line("late", "the holder tried to release or extend it (%s) %v after the lease had expired", printable.Name(strings.ToUpper(x.Command)), x.Late)
		if x.Next == nil {
			line("overlap", "none: no other client acquired the lock in that time")
		} else {
			line("next", "%s%s", clientText(x.Next), withToken(x.NextToken))
			line("overlap", "both clients may have run at once for %v", x.Overlap)
		}
		if x.Grants > 1 {
			line("grants", "%s while the holder was late, so more clients may have overlapped with it", terminal.Count(x.Grants))
		}
	}
	b.WriteByte('\n')
}

func withToken(token uint64) string {
	if token == 0 {
		return ""
	}
	return ", with token " + tokenText(token)
}

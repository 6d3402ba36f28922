package compare

import (
	"fmt"
	"strings"
)

func holdersWords(v verdict) string {
	if v.TwoHolders == 0 {
		return "never two holders"
	}
	times := "once"
	if v.TwoHolders > 1 {
		times = fmt.Sprintf("%d times", v.TwoHolders)
	}
	return fmt.Sprintf("**two holders at once** (%s, up to %.0f ms)", times, v.Overlap)
}

func deniedWords(v verdict) string {
	if v.Denied == 1 {
		return "the other client was refused once"
	}
	return fmt.Sprintf("the other client was refused %d times", v.Denied)
}

func lateWords(v verdict) string {
	if v.LateAccepted > 0 {
		return fmt.Sprintf("**late write accepted** (%d of %d)", v.LateAccepted, v.LateAll)
	}
	return fmt.Sprintf("late write refused by its token (%d of %d)", v.LateAll, v.LateAll)
}

func seconds(s float64) string { return fmt.Sprintf("%.2f s", s) }

func workersWord(n int) string {
	if n == 1 {
		return "1 worker"
	}
	return fmt.Sprintf("%d workers", n)
}

// mode tells how thorough the run was.
func (r *Report) mode() string {
	if r.Quick {
		return "quick"
	}
	return "full"
}

func (r *Report) markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "# Plain Redlock and Redfence, side by side\n\n")
	fmt.Fprintf(&b, "%s run of %s, %.0f s, seed %d. Redfence %s, redis-server %s, redsync on go-redis; %s.\n",
		r.mode(), r.Began.Format("2006-01-02 15:04 MST"), r.Took, r.Seed, r.Version, r.Redis, r.Machine)
	b.WriteString("Every figure was measured in this run. The clients and all servers shared this one machine.\n\n## Faults\n\n")
	b.WriteString("The proxy starts each fault on the leader. A partition cuts that node off from the other nodes, but not from the proxy.\n\n")
	b.WriteString("| fault |")
	systems := r.faultSystems()
	for _, s := range systems {
		fmt.Fprintf(&b, " %s |", s)
	}
	b.WriteString("\n|" + strings.Repeat(" --- |", len(systems)+1) + "\n")
	for _, k := range r.Faults {
		fmt.Fprintf(&b, "| **%s.** %s |", k.Title, k.What)
		for _, s := range systems {
			fmt.Fprintf(&b, " %s |", r.verdict(k.ID, s).words(k))
		}
		b.WriteString("\n")
	}
	b.WriteString("\nA client is a holder from its acquire until it releases the lock, or its lease expires by its own clock.\n" +
		"A gap is the longest time in which no client acquired an uncontended lock.\n")
	for _, t := range r.tables() {
		t.markdown(&b)
	}
	r.markdownSpeed(&b, "Throughput, lock cycles per second", "%.0f", throughput)
	r.markdownSpeed(&b, "Acquire latency, p50 in ms", "%.2f", p50)
	r.markdownSpeed(&b, "Acquire latency, p99 in ms", "%.2f", p99)
	return displayed(b.String())
}

func (t table) markdown(b *strings.Builder) {
	fmt.Fprintf(b, "\n## %s\n\n%s\n\n| system | %s |\n", t.Title, t.Note, strings.Join(t.Columns, " | "))
	b.WriteString("|" + strings.Repeat(" --- |", len(t.Columns)+1) + "\n")
	for _, row := range t.Rows {
		fmt.Fprintf(b, "| %s |\n", strings.Join(row, " | "))
	}
}

func (r *Report) markdownSpeed(b *strings.Builder, title, format string, figure measure) {
	fmt.Fprintf(b, "\n## %s\n\nMedian of the rounds, with the range if there were several.\n\n| system |", title)
	workers := r.workers()
	for _, w := range workers {
		fmt.Fprintf(b, " %s |", workersWord(w))
	}
	b.WriteString("\n|" + strings.Repeat(" --- |", len(workers)+1) + "\n")
	for _, s := range r.Systems {
		fmt.Fprintf(b, "| %s |", s)
		for _, w := range workers {
			cell := r.speedOf(s, w, format, figure)
			b.WriteString(" " + cell.Text)
			if cell.More != "" {
				fmt.Fprintf(b, " (%s)", cell.More)
			}
			b.WriteString(" |")
		}
		b.WriteString("\n")
	}
}

package incident

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/server/internal/counters"
)

// Indexes of counts.totals.
const (
	acquires = iota
	refusals
	overruns
	overlapping
	foreignDeletes
)

// totalMetrics has the name and the help of each total. Those up to overruns are also exported by prefix.
var totalMetrics = [...][2]string{
	{"acquires", "Locks granted."},
	{"refusals", "Acquires refused because the lock was taken; once for all seats."},
	{"overruns", "Locks that their holder released or extended after the lease had expired."},
	{"overlaps", "Overruns during which another client acquired the lock."},
	{"foreign_deletes", "Locks deleted by another client than the holder."},
}

type counts struct {
	totals      [len(totalMetrics)]uint64
	prefixes    []*prefix // the longest first
	writeErrors uint64
}

type prefix struct {
	text   string
	totals [len(totalMetrics)]uint64
	held   counters.Histogram
}

func newCounts(prefixes []string) (c counts) {
	for _, text := range slices.Compact(slices.Sorted(slices.Values(prefixes))) {
		c.prefixes = append(c.prefixes, &prefix{text: text})
	}
	slices.SortFunc(c.prefixes, func(a, b *prefix) int { return cmp.Compare(len(b.text), len(a.text)) })
	return c
}

// prefixOf returns the longest configured prefix of a name, or nil. It needs no lock.
func (c *counts) prefixOf(name string) *prefix {
	for _, p := range c.prefixes {
		if strings.HasPrefix(name, p.text) {
			return p
		}
	}
	return nil
}

func (r *Recorder) count(total int, name string) {
	if r.entry.replayed {
		return
	}
	r.counts.totals[total]++
	if p := r.counts.prefixOf(name); p != nil {
		p.totals[total]++
	}
}

func (r *Recorder) isStandby(name string) bool {
	return slices.ContainsFunc(r.cfg.StandbyPrefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

func newWaitHistogram() prometheus.Histogram {
	return prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "redfence_lock_wait_seconds",
		Help: "Waits that have ended: in a lock's queue, by polling, or for a library's signal. The client's node counts them.",
		// From a lock that is handed over at once up to a job that waits for the end of another one.
		Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300, 1800, 3600},
	})
}

// Describe sends nothing, like the node's other collector.
func (Waits) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (w Waits) Collect(out chan<- prometheus.Metric) {
	w.Ended.Collect(out)
	samples := w.samples()
	oldest, unsaved := map[*prefix]time.Duration{}, uint64(0) // nil stands for all names
	sleepers := w.Subscriptions(func(channel string) bool { return locksOfSignal(channel) != nil })
	for at, l := range w.find(func(_ uint8, name string) bool { return !w.isStandby(name) }, sleepers) {
		p := w.counts.prefixOf(at.name)
		oldest[p], oldest[nil] = max(oldest[p], l.stuck), max(oldest[nil], l.stuck)
	}
	for i := range journalEvents {
		unsaved += w.unsaved(i)
	}
	samples = append(samples,
		sample{"lock_oldest_wait_seconds", "Age of the oldest wait for a lock, except for --standby-prefixes and for polls of a lease that is never renewed.", nil, oldest[nil].Seconds()},
		sample{"history_unsaved_records", "Records of the lock history that this node has not written to disk yet.", nil, float64(unsaved)})
	for _, p := range w.counts.prefixes {
		labels := prometheus.Labels{"prefix": p.text}
		samples = append(samples, byPrefix("oldest_wait_seconds", labels, oldest[p].Seconds()))
		count, sum, upTo := p.held.Read()
		help := "How long locks were held, by --metrics-prefixes." + wholeCluster
		out <- prometheus.MustNewConstHistogram(prometheus.NewDesc("redfence_prefix_held_seconds", help, nil, labels), count, sum, upTo)
	}
	for _, s := range samples {
		kind := prometheus.GaugeValue
		if strings.HasSuffix(s.name, "_total") {
			kind = prometheus.CounterValue
		}
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc("redfence_"+s.name, s.help, nil, s.labels), kind, s.value)
	}
}

const wholeCluster = " Cluster-wide on each node."

type sample struct {
	name, help string
	labels     prometheus.Labels
	value      float64
}

func byPrefix(name string, labels prometheus.Labels, value float64) sample {
	return sample{"prefix_" + name, "redfence_lock_" + name + " by --metrics-prefixes.", labels, value}
}

// samples returns the values that the lock guards.
func (r *Recorder) samples() (list []sample) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, m := range totalMetrics {
		list = append(list, sample{"lock_" + m[0] + "_total", m[1] + wholeCluster, nil, float64(r.counts.totals[i])})
	}
	for _, p := range r.counts.prefixes {
		for i, m := range totalMetrics[:overruns+1] {
			list = append(list, byPrefix(m[0]+"_total", prometheus.Labels{"prefix": p.text}, float64(p.totals[i])))
		}
	}
	for i, events := range journalEvents {
		const help = "Records that this node's lock history has dropped to stay within its limits."
		list = append(list, sample{"history_dropped_total", help, prometheus.Labels{"event": events[0]}, float64(r.journals[i].dropped)})
	}
	now, polled := r.leaseNow(), int64(0)
	for _, c := range &r.contention.names {
		if c != nil && c.last-c.since > polled && c.refusals(now) > 0 && !r.isStandby(c.name) {
			polled = c.last - c.since
		}
	}
	const pollHelp = "Longest time for which a lock has refused polling clients without a new grant, except for --standby-prefixes."
	return append(list, sample{"lock_oldest_poll_seconds", pollHelp, nil, micros(polled).Seconds()},
		sample{"history_write_errors_total", "Failed writes of this node's lock history.", nil, float64(r.counts.writeErrors)})
}

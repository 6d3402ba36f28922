package incident

import (
	"cmp"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/server/replica/counters"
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

// Collector exports the metrics of a Recorder.
type Collector struct {
	*Recorder
	Queues Queues
}

// Describe sends nothing, like the node's other collector.
func (Collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c Collector) Collect(out chan<- prometheus.Metric) {
	samples, now := c.samples()
	oldest, unsaved := map[*prefix]int64{}, uint64(0) // nil stands for all names
	c.Queues(func(_ uint8, name string, _ int, since int64) {
		if p := c.counts.prefixOf(name); now-since > oldest[p] && !c.isStandby(name) {
			oldest[p], oldest[nil] = now-since, max(oldest[nil], now-since)
		}
	})
	for i := range journalEvents {
		unsaved += c.unsaved(i)
	}
	samples = append(samples,
		sample{"lock_oldest_wait_seconds", "Age of the oldest wait in a lock's queue, except for --standby-prefixes.", nil, micros(oldest[nil]).Seconds()},
		sample{"history_unsaved_records", "Records of the lock history that this node has not written to disk yet.", nil, float64(unsaved)})
	for _, p := range c.counts.prefixes {
		labels := prometheus.Labels{"prefix": p.text}
		samples = append(samples, byPrefix("oldest_wait_seconds", labels, micros(oldest[p]).Seconds()))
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

// samples returns the values that the lock guards, and the lease time.
func (r *Recorder) samples() (list []sample, now int64) {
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
		sample{"history_write_errors_total", "Failed writes of this node's lock history.", nil, float64(r.counts.writeErrors)}), now
}

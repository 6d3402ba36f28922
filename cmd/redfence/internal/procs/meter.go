package procs

import (
	"runtime/metrics"
	"syscall"
	"time"
)

// waitsPerSample is how many waits of a goroutine there are for each one that the runtime records.
const waitsPerSample = 8

// meter measures the load of this process. One goroutine may use it.
type meter struct {
	samples      [2]metrics.Sample
	at           time.Time // of the last measurement
	used, waited float64   // seconds from the start of the process until then
}

func newMeter() *meter {
	m := &meter{samples: [...]metrics.Sample{{Name: "/sched/latencies:seconds"}, {Name: "/gc/heap/live:bytes"}}}
	m.next(time.Now())
	return m
}

// next returns the load since the last call. due is when this call should have begun.
func (m *meter) next(due time.Time) load {
	late := time.Since(due)
	metrics.Read(m.samples[:])
	now, used, waited := time.Now(), processorTime().Seconds(), waitsPerSample*sum(m.samples[0].Value.Float64Histogram())
	passed := max(now.Sub(m.at), period).Seconds() // a tick may follow a late one at once
	l := load{used: (used - m.used) / passed, waiting: (waited - m.waited) / passed, late: late, heap: m.samples[1].Value.Uint64()}
	m.at, m.used, m.waited = now, used, waited
	return l
}

// sum returns the sum of the values in a histogram of times. Each counts as the lower bound of its bucket.
func sum(h *metrics.Float64Histogram) (seconds float64) {
	for i, n := range h.Counts {
		seconds += float64(n) * max(h.Buckets[i], 0)
	}
	return seconds
}

// processorTime returns how long the threads of this process have run.
func processorTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // it fails only for wrong arguments
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

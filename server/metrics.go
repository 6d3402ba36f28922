package server

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// metrics is the node's own registry. It has the histograms; other numbers are read from their
// counters when /metrics is.
type metrics struct {
	registry *prometheus.Registry
	runTime  prometheus.Histogram
	runSize  prometheus.Histogram
	runs     atomic.Uint64 // what runTime has counted, for the console's charts
	runNanos atomic.Int64
	waitTime prometheus.Histogram
}

const (
	runSecondsHelp  = "Time from sending a pipeline's commands to the state machine until their replies."
	runCommandsHelp = "Commands that a pipeline sent to the state machine together."
	lockWaitHelp    = "Time that commands waited in a lock's queue, until they acquired it or gave up. The client's node counts it."
)

func newMetrics(s *Server) *metrics {
	m := &metrics{
		registry: prometheus.NewRegistry(),
		runTime: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "redfence_run_seconds",
			Help: runSecondsHelp,
			// From what one commit on a fast disk takes up to the time-outs of clients.
			Buckets: []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10},
		}),
		runSize: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "redfence_run_commands",
			Help:    runCommandsHelp,
			Buckets: []float64{1, 2, 4, 8, 16, 32, 64, 128, 256, 1024},
		}),
		waitTime: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "redfence_lock_wait_seconds",
			Help: lockWaitHelp,
			// From a lock that is handed over at once up to a job that waits for the end of another one.
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300, 1800, 3600},
		}),
	}
	m.registry.MustRegister(m.runTime, m.runSize, m.waitTime, &collector{server: s},
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

func (m *metrics) observe(took time.Duration, commands int) {
	if commands == 0 {
		return
	}
	m.runTime.Observe(took.Seconds())
	m.runs.Add(1)
	m.runNanos.Add(int64(took))
	m.runSize.Observe(float64(commands))
}

func (m *metrics) handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{Registry: m.registry})
}

// Registry returns the registry, to which other parts of the process add their metrics, as
// raft does.
func (s *Server) Registry() *prometheus.Registry { return s.metrics.registry }

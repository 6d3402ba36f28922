package server

import (
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redfence/redfence/server/internal/stats"
)

// Handler returns the handler for HTTP: /healthz (the process works, also without a leader and
// while it loads), /readyz (the node can serve; 503 and the reason if not; with ?maxclients also if it refuses new clients), /metrics, the
// console at / and below, and with Config.Profiles /debug/pprof. It accepts GET and HEAD, and from the console's own pages POST.
func (s *Server) Handler() http.Handler { return s.web.Handler() }

// HTTPServer returns an http.Server for Handler that bounds how long a client may keep a
// connection busy. It should be given listeners of HTTPListener.
func (s *Server) HTTPServer() *http.Server { return s.web.Server() }

// HTTPListener returns a listener for an http.Server. All listeners that it has returned have
// at most HTTPConnectionsMax connections together: without a bound HTTP could take the file
// descriptors that the log needs, which ends the node.
func (s *Server) HTTPListener(ln net.Listener) net.Listener {
	return s.web.Listener(retryListener{ln, s})
}

// Registry returns the registry, to which other parts of the process add their metrics, as
// raft does.
func (s *Server) Registry() *prometheus.Registry { return s.reporter.Registry }

// scrape returns the metrics with names that users and clients chose. A login that fails gets opaque labels, and no error: the alerts must
// go on.
func (s *Server) scrape(r *http.Request) prometheus.Collector {
	return stats.Scrape{Reporter: s.reporter, Key: s.backend.LabelKey(), May: s.console.Permissions(r)}
}

// OptionalMetrics returns the metrics that a node shows only once it has a value for them. It is for the page that lists all metrics.
func OptionalMetrics() []stats.Metric { return stats.OptionalMetrics }

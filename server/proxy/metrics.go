package proxy

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// counters count what a proxy does.
type counters struct {
	clients, pinned            atomic.Int64
	rejected, resends, unknown atomic.Int64
	pooled, flights            atomic.Int64
	moves                      [len(causes)]atomic.Int64
}

func describe(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("redfence_proxy_"+name, help, labels, nil)
}

var (
	nodeDesc     = describe("node", "1 for the node in use, or 0 if it is not ready or --seats is wrong. Absent before the first node is ready.", "node", "address")
	movesDesc    = describe("moves_total", "Moves to another node.", "cause")
	resendsDesc  = describe("resent_commands_total", "Commands that were sent again after a failure.")
	pooledDesc   = describe("pooled_commands_total", "Commands that went to the node together with those of other clients.")
	flightsDesc  = describe("pooled_rounds_total", "Round trips that carried those commands.")
	unknownDesc  = describe("unknown_outcomes_total", "Commands that the proxy answered with ERR outcome unknown.")
	clientsDesc  = describe("clients", "Open connections of clients.")
	pinnedDesc   = describe("pinned_clients", "Connections that end with their node, such as those with ephemeral locks.")
	rejectedDesc = describe("rejected_clients_total", "Connections that were refused at --maxclients.")
	bufferedDesc = describe("buffered_bytes", "Memory for large requests and replies, open transactions and unread messages.")
)

// Describe implements prometheus.Collector.
func (p *Proxy) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{nodeDesc, movesDesc, resendsDesc, pooledDesc, flightsDesc, unknownDesc, clientsDesc, pinnedDesc, rejectedDesc, bufferedDesc} {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (p *Proxy) Collect(to chan<- prometheus.Metric) {
	send := func(d *prometheus.Desc, kind prometheus.ValueType, value int64, labels ...string) {
		if m, err := prometheus.NewConstMetric(d, kind, float64(value), labels...); err == nil { // a label may be invalid UTF-8
			to <- m
		}
	}
	c := &p.counters
	if id, addr, ready := p.router.current(); addr != "" {
		send(nodeDesc, prometheus.GaugeValue, ready, id, addr)
	}
	for i, why := range causes {
		send(movesDesc, prometheus.CounterValue, c.moves[i].Load(), string(why))
	}
	send(resendsDesc, prometheus.CounterValue, c.resends.Load())
	send(pooledDesc, prometheus.CounterValue, c.pooled.Load())
	send(flightsDesc, prometheus.CounterValue, c.flights.Load())
	send(unknownDesc, prometheus.CounterValue, c.unknown.Load())
	send(rejectedDesc, prometheus.CounterValue, c.rejected.Load())
	send(clientsDesc, prometheus.GaugeValue, c.clients.Load())
	send(pinnedDesc, prometheus.GaugeValue, c.pinned.Load())
	send(bufferedDesc, prometheus.GaugeValue, p.totals.InputHeld.Load()+p.totals.OutputHeld.Load()+int64(len(p.large))*heldLarge)
}

// current returns the node of the route, if there is one, and 1 if the proxy is ready.
func (r *router) current() (id, addr string, ready int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.route == nil {
		return "", "", 0
	}
	if r.whyUnready(time.Now()) == nil {
		ready = 1
	}
	return r.route.node.report.Node, r.route.node.addr, ready
}

package server

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/server/model"
)

// A proxy probes every node, so each node knows all proxies and the processes of their clients, without the log or a query.

// proxyReport is what a proxy has said in its last probe.
type proxyReport struct {
	origin.Proxy
	at time.Time
}

// noteProxy stores what the options of a probe say about the proxy and its clients.
func (c *connection) noteProxy(options []string) {
	for _, option := range options {
		option = option[:min(len(option), probeOptionMax)]
		if lines, ok := strings.CutPrefix(option, relay.AboutProcesses); ok {
			c.server.processes.Add(lines)
		}
		var p origin.Proxy
		if text, ok := strings.CutPrefix(option, relay.AboutProxy); ok && json.Unmarshal([]byte(text), &p) == nil {
			for _, s := range [...]*string{&p.ID, &p.Host, &p.Version, &p.Node, &p.Cause} {
				*s = strings.Clone(origin.Word(*s))
			}
			c.relay.about.Store(&proxyReport{p, time.Now()})
		}
	}
}

// proxies returns the proxies that probe this node, sorted by host.
func (s *Server) proxies() (list []model.Proxy) {
	for _, c := range s.conns.matching(func(c *connection) bool { return c.relay.about.Load() != nil }) {
		if r := c.relay.about.Load(); time.Since(r.at) < proxySilenceMax {
			list = append(list, model.Proxy{Proxy: r.Proxy, Addr: c.addr})
		}
	}
	slices.SortStableFunc(list, func(a, b model.Proxy) int { return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.ID, b.ID)) })
	return slices.CompactFunc(list, func(a, b model.Proxy) bool { return a.ID == b.ID })
}

package proxy

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redfence/redfence/internal/onecluster"
)

var errRolledBack = errors.New("the cluster was rolled back and may have forgotten locks: recover it, and then restart the proxy")

// choice is the router's cluster, by the rule of package onecluster. The router's lock is held for all methods in this file.
type choice struct {
	cluster    string // id; "" until it is chosen, and then it never changes
	undecided  error  // why none is chosen yet
	rolledBack bool   // it has lost entries that the proxy has seen; that is final too, although its log grows again
}

// choose takes a cluster if the probes allow it.
func (r *router) choose() {
	entries := make([]onecluster.Entry, len(r.cfg.Nodes))
	for rank, name := range r.cfg.Nodes {
		entries[rank].Name = name
	}
	for _, n := range r.nodes {
		if n.rank < len(entries) {
			entries[n.rank].Answers = append(entries[n.rank].Answers, n.claim)
		}
	}
	r.cluster, r.undecided = onecluster.Choose(entries)
	for _, n := range r.nodes {
		r.warnIfForeign(n)
		if r.isForeign(n) {
			n.fail(r.foreignFault(n))
		}
	}
}

// listed returns the names and addresses whose membership a probe asks about: none once the cluster is chosen.
func (r *router) listed() []string {
	if r.cluster != "" {
		return nil
	}
	addrs := slices.Clone(r.cfg.Nodes)
	for _, n := range r.nodes {
		addrs = append(addrs, n.addr)
	}
	return addrs
}

// isForeign reports whether a node has reported another cluster than the proxy's.
func (r *router) isForeign(n *node) bool {
	return r.cluster != "" && n.claim.Cluster != "" && n.claim.Cluster != r.cluster
}

func (r *router) warnIfForeign(n *node) {
	if r.isForeign(n) {
		r.cfg.Log.Warn("ignoring a node of another cluster", "address", n.addr, "its_cluster", n.claim.Cluster, "cluster", r.cluster)
	}
}

// checkCluster notes the cluster in the answer to a probe. It gives the answer a fault if the node must not serve the proxy.
func (r *router) checkCluster(n *node, a *answer) {
	former := n.claim.Cluster
	n.claim = onecluster.Answer{Addr: n.addr, Cluster: a.report.Cluster, Members: slices.Concat(a.members, strings.Fields(a.report.Listed))}
	if n.claim.Cluster != former {
		r.warnIfForeign(n)
	}
	if a.rolledBack && !r.rolledBack {
		r.rolledBack = true
		r.cfg.Log.Error("commands fail until the proxy is restarted", "reason", errRolledBack, "index", a.report.Index, "seen_index", r.since)
		r.setRoute(r.route.node, errRolledBack)
	}
	switch {
	case r.rolledBack:
		a.fault = fault{unready, errRolledBack.Error()}
	case r.isForeign(n):
		a.fault = r.foreignFault(n)
	}
}

func (r *router) foreignFault(n *node) fault {
	const text = "it belongs to cluster %s, not to %s: if that was restored or replaced, restart the proxy"
	return fault{unready, fmt.Sprintf(text, n.claim.Cluster, r.cluster)}
}

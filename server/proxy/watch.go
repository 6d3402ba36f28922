package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/redfence/redfence/internal/origin"
	"github.com/redfence/redfence/internal/relay"
)

// watch probes the nodes and moves between them until the proxy is closed. The lock is held for all other methods in this file.
func (r *router) watch() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for r.ctx.Err() == nil {
		r.mu.Lock()
		timer.Reset(r.step(time.Now()))
		r.mu.Unlock()
		select {
		case <-timer.C:
		case <-r.wake:
		case <-r.ctx.Done():
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.nodes {
		if !n.asking {
			n.probe.close()
		}
	}
}

// step carries out the decisions, and starts the probes that are due. It returns the time until the next step.
func (r *router) step(now time.Time) time.Duration {
	r.resolveIfDue(now)
	if r.cluster == "" {
		r.choose()
	}
	if r.cluster != "" {
		r.steer(now)
	}
	r.checkOutage(now)
	next, search := probeInterval, refreshInterval
	if r.route == nil {
		search = backoff(now.Sub(r.startedAt))
	}
	for _, n := range r.nodes {
		if r.isUsed(n) && (n.state == failing || n.doubt(now) >= max(2*n.latency, probeIntervalMin)) {
			search = min(search, backoff(n.doubt(now)))
		}
	}
	for _, n := range r.nodes {
		if !n.asking && now.Sub(n.askedAt) >= r.interval(n, search, now) {
			r.startProbe(n, now)
		}
		if r.isUsed(n) && (n.late || n.asking) {
			next = min(next, backoff(n.doubt(now)))
		}
	}
	return min(next, search)
}

// backoff returns the time between probes when a doubt has lasted for some time.
func backoff(doubt time.Duration) time.Duration {
	return min(max(doubt/16, probeIntervalMin), probeInterval)
}

func (r *router) isUsed(n *node) bool { return n.pins > 0 || r.route != nil && n == r.route.node }

// interval returns the time between the probes of a node. search is that of all nodes, which is short while one in use is in doubt.
func (r *router) interval(n *node, search time.Duration, now time.Time) time.Duration {
	switch {
	case n.state == failing:
		return max(search, backoff(n.doubt(now)))
	case n.late:
		return min(search, 2*lateMin)
	case n.pins > 0 || r.isUsed(n) && r.waiting > 0:
		return min(search, probeInterval)
	}
	return search
}

func (r *router) startProbe(n *node, now time.Time) {
	q := question{discover: r.wantsMembers(now), cluster: r.cluster, since: r.since, padded: n.padded, listed: r.listed()}
	q.overdue = r.route != nil && n == r.route.node && now.Sub(r.route.began) >= catchUpTime
	if r.route != nil && n != r.route.node {
		mayReturn := n.rank < r.route.node.rank && !now.Before(n.returnAt(r.route.began))
		q.redial = mayReturn || n.dialFailed || r.route.node.isBlocked(now, failedAfter)
	}
	if r.route != nil && n.claim.Cluster == r.cluster {
		q.about, q.processes = r.about(now), r.processes
	}
	n.late = false
	n.ask(now)
	go func() {
		a := n.probe.ask(r.ctx, r.cfg, n, q)
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.ctx.Err() != nil {
			n.probe.close()
			return
		}
		n.asking = false
		r.record(n, q, &a, time.Now())
		r.notify()
	}()
}

// about returns the option of a probe that describes the proxy. There is a route.
func (r *router) about(now time.Time) string {
	p := origin.Proxy{ID: r.id, Host: r.cfg.Host, Version: r.cfg.Version, Node: r.route.node.report.Node, Clients: r.counters.clients.Load()}
	if r.movedFor != "" {
		p.Moved, p.Cause = now.Sub(r.movedAt), string(r.movedFor)
	}
	text, _ := json.Marshal(p) // strings and numbers can't fail
	return relay.AboutProxy + string(text)
}

// record notes the answer to a probe.
func (r *router) record(n *node, q question, a *answer, now time.Time) {
	r.checkCluster(n, a)
	if a.dialed {
		n.connect(now)
	}
	if a.fault.cause != "" {
		if r.route == nil && n.state != failing {
			r.cfg.Log.Warn("node is not ready", "address", n.addr, "reason", a.fault.text)
		}
		n.fail(a.fault)
		return
	}
	n.succeed(a.latency, now)
	n.report, n.padded = a.report, n.padded && !q.padded
	for _, other := range r.nodes {
		other.noteRival(n.askedAt, now)
	}
	if r.route != nil && n == r.route.node {
		r.since = max(r.since, n.report.Index)
		r.distance.Store(int64(n.floor))
		r.checkOutage(now)
		r.announce()
	}
	if a.members != nil {
		r.setMembers(a.report.Cluster, a.members, now)
	}
}

// announce wakes the sessions that wait for a node.
func (r *router) announce() {
	r.change()
	r.changed, r.change = context.WithCancel(r.ctx)
}

// steer moves if that is the decision, and ends the connections that have stayed on failed nodes.
func (r *router) steer(now time.Time) {
	s := situation{now: now, current: none, since: r.startedAt, clients: int(r.counters.clients.Load()), resolving: r.resolving > 0}
	for _, n := range r.nodes {
		s.nodes = append(s.nodes, n.health)
	}
	if r.route != nil {
		s.current, s.since = slices.Index(r.nodes, r.route.node), r.route.began
	}
	for _, n := range r.nodes {
		if n.pins > 0 && s.hasFailed(&n.health) {
			n.endLife()
			n.life, n.endLife = context.WithCancel(r.ctx)
		}
	}
	if to, why := s.decide(); to != none {
		r.move(r.nodes[to], why, now)
	}
}

// move makes a ready node the one of all rounds.
func (r *router) move(to *node, why cause, now time.Time) {
	log := r.cfg.Log.With("node", to.report.Node, "address", to.addr)
	switch {
	case r.route == nil:
		log.Info("connected to the cluster", "cluster", to.report.Cluster)
		if r.cfg.Seats != 0 && r.cfg.Seats != to.report.Seats {
			log.Error("clients of the seats are refused: --seats must list as many as the cluster has", "seats", to.report.Seats)
		}
	case why == preferred:
		log.Info("moved to another node", "from", r.route.node.addr, "cause", string(why), "detail", "a preferred address of --addr is ready")
		to.returnedAt = now
	default:
		log.Warn("moved to another node", "from", r.route.node.addr, "cause", string(why), "detail", r.route.node.why().text)
		r.route.node.delayReturn(now)
	}
	if r.route != nil {
		r.counters.moves[slices.Index(causes[:], why)].Add(1)
		r.movedFor, r.movedAt = why, now
	}
	r.since = max(r.since, to.report.Index)
	r.setRoute(to, errors.New("the proxy has left the node"))
}

// delayReturn sets the time for which a node that the proxy has left must be ready again.
func (n *node) delayReturn(now time.Time) {
	n.fail(n.why())
	if now.Sub(n.returnedAt) < returnAfterMax {
		n.returnAfter = min(2*n.returnAfter, returnAfterMax)
	} else {
		n.returnAfter = returnAfter
	}
}

// setRoute ends the attempts of the present route.
func (r *router) setRoute(to *node, why error) {
	if r.route != nil {
		r.route.end(why)
	}
	r.distance.Store(int64(to.floor))
	r.route = &route{node: to, cluster: r.cluster, began: time.Now(), spares: make(chan socket)}
	r.route.ctx, r.route.end = context.WithCancelCause(r.ctx)
	r.announce()
}

// checkOutage gives up all rounds while there has been no node for giveUpAfter.
func (r *router) checkOutage(now time.Time) {
	was := r.outage
	r.outage = nil
	if r.route == nil && now.Sub(r.startedAt) >= giveUpAfter || r.route != nil && r.route.node.isLost(now) {
		r.outage = r.faults(now)
	}
	switch {
	case r.outage != nil && was == nil:
		r.cfg.Log.Error("commands fail until a node is ready", "reason", r.outage)
		if r.route != nil {
			r.setRoute(r.route.node, r.outage)
		}
		r.announce()
	case r.outage == nil && was != nil:
		r.cfg.Log.Info("a node is ready again", "node", r.route.node.report.Node, "address", r.route.node.addr)
	}
}

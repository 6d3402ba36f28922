package proxy

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"
)

// watch probes the nodes and moves between them until the proxy is closed. It rests while the proxy is idle and has a cluster.
func (r *router) watch() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-r.wake:
		case <-r.ctx.Done():
		}
		r.mu.Lock()
		if r.step(time.Now()) {
			timer.Reset(tick)
		}
		r.mu.Unlock()
		if r.ctx.Err() != nil {
			return
		}
	}
}

// step makes the decisions that are due, and starts the probes. It returns false if the router can rest. The lock is held, as for all
// methods in this file but watch.
func (r *router) step(now time.Time) bool {
	if r.ctx.Err() != nil {
		for _, n := range r.nodes {
			n.probe.close()
		}
		return false
	}
	idle := r.rounds == 0 && now.Sub(r.usedAt) >= idleAfter
	if idle && r.cluster != "" && !slices.ContainsFunc(r.nodes, func(n *node) bool { return n.pins > 0 }) {
		r.wokeAt, r.outage = time.Time{}, false
		return false
	}
	r.awaken(now)
	r.resolveIfDue(now)
	if r.cluster == "" {
		r.choose(now)
	}
	r.decide(now)
	alarm := r.route == nil || now.Sub(r.stuckAt) < refreshInterval || slices.ContainsFunc(r.nodes, func(n *node) bool {
		return (n == r.route.node || n.pins > 0) && (!n.badSince.IsZero() || n.badFor(now) >= probeInterval)
	})
	for _, n := range r.nodes {
		if n.probe != nil && r.isDue(n, now, alarm) {
			r.startProbe(n, now)
		}
	}
	return true
}

// awaken forgets all suspicions after a time in which the router has not looked: it has rested, or the process was stopped.
func (r *router) awaken(now time.Time) {
	if r.wokeAt.IsZero() || now.Sub(r.lookedAt) >= stoppedAfter {
		r.wokeAt = now
		for _, n := range r.nodes {
			if n.badSince = (time.Time{}); n.probe == nil {
				n.askedAt = now
			}
		}
	}
	r.lookedAt = now
}

// isDue reports whether a node needs a probe now. alarm says that the proxy may need another node.
func (r *router) isDue(n *node, now time.Time, alarm bool) bool {
	current, pause := r.route != nil && n == r.route.node, now.Sub(n.askedAt)
	switch {
	case current && n.readyAt.IsZero() && n.badSince.IsZero():
		return true
	case alarm || n.pins > 0 || current && r.rounds > 0:
		return pause >= probeInterval
	}
	return pause >= refreshInterval && (current || n.rank < r.route.node.rank)
}

func (r *router) startProbe(n *node, now time.Time) {
	p, q := n.probe, question{discover: r.wantsMembers(now), cluster: r.cluster, since: r.since}
	q.overdue = r.route != nil && n == r.route.node && now.Sub(r.route.began) >= electionTime
	n.probe, n.askedAt = nil, now
	go func() {
		a := p.ask(r.ctx, r.cfg, n, q)
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.ctx.Err() != nil {
			p.close()
			return
		}
		now := time.Now()
		if !r.wokeAt.IsZero() {
			r.awaken(now)
		}
		n.probe = p
		r.record(n, &a, now)
		r.step(now)
	}()
}

// record notes the answer to a probe.
func (r *router) record(n *node, a *answer, now time.Time) {
	r.checkCluster(n, a)
	if a.fault.cause != "" {
		if n.fault, n.readySince = a.fault, (time.Time{}); n.badSince.IsZero() {
			n.badSince = n.askedAt
			if r.route == nil {
				r.cfg.Log.Warn("node is not ready", "address", n.addr, "reason", a.fault.text)
			}
		}
		return
	}
	recovered := !n.badSince.IsZero() || n.readyAt.IsZero() || now.Sub(n.askedAt) >= suspectAfter
	if n.report, n.readyAt, n.latency, n.badSince = a.report, now, now.Sub(n.askedAt), (time.Time{}); n.readySince.IsZero() {
		n.readySince = now
	}
	if r.route != nil && n == r.route.node {
		r.since, r.sinceAt = max(r.since, n.report.Index), now
		if recovered {
			r.announce()
		}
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

// decide leaves the nodes that have failed.
func (r *router) decide(now time.Time) {
	best := r.best(now, suspectAfter, func(*node) bool { return true })
	for _, n := range r.nodes {
		if n.pins > 0 && r.hasFailed(n, best, now) {
			r.endLife(n)
		}
	}
	if r.route == nil {
		pending := func(n *node) bool { return n.rank < best.rank && !n.isSuspect(now) }
		if best != nil && (!slices.ContainsFunc(r.nodes, pending) && r.resolving == 0 || now.Sub(r.wokeAt) >= suspectAfter) {
			r.move(best, fault{}, now)
		} else {
			r.checkOutage(now.Sub(r.wokeAt), now)
			return
		}
	}
	current := r.route.node
	other := r.best(now, suspectAfter, func(n *node) bool { return n.report.Node != current.report.Node })
	better := r.best(now, 2*refreshInterval, func(n *node) bool {
		return n.rank < current.rank && n.badFor(now) < probeInterval && now.Sub(n.readySince) >= n.returnAfter &&
			now.Sub(r.route.began) >= returnAfter
	})
	switch {
	case best != nil && r.hasFailed(current, best, now):
		if !r.awaitsBetter(best, now) {
			r.move(best, current.why(now), now)
		}
	case other != nil && now.Sub(r.stuckAt) < refreshInterval:
		if !r.awaitsBetter(other, now) {
			r.stuckAt = now.Add(-refreshInterval)
			r.move(other, fault{stuck, "a command has failed for " + stuckAfter.String()}, now)
		}
	case better != nil:
		better.returnedAt = now
		r.move(better, fault{preferred, "a preferred address of --addr is ready"}, now)
	}
	r.checkOutage(r.route.node.badFor(now), now)
}

// awaitsBetter reports whether a node before best was probed just now. Its answer may save a second move.
func (r *router) awaitsBetter(best *node, now time.Time) bool {
	return slices.ContainsFunc(r.nodes, func(n *node) bool {
		return n.rank < best.rank && n != r.route.node && n.probe == nil && n.badFor(now) < tick
	})
}

// hasFailed reports whether a node should be left for best, which may be nil.
func (r *router) hasFailed(n, best *node, now time.Time) bool {
	switch {
	case best == nil || !n.isSuspect(now):
		return n.badFor(now) >= giveUpAfter
	case n.why(now).cause == unready:
		// If a third node is gone, best may be ready only because it hasn't missed its leader yet. And after an election the nodes become
		// ready one after the other.
		electing := n.badFor(now) < electionTime && slices.ContainsFunc(r.nodes, func(third *node) bool {
			return third.report.Cluster == r.cluster && third.badFor(now) >= probeInterval && third.why(now).cause != unready
		})
		return !electing && n.probe != nil && n.askedAt.Sub(best.readySince) >= probeInterval
	case n.why(now).cause == silent: // all nodes may be far away
		return n.badFor(now) >= 2*best.latency
	}
	return true
}

// best returns the first of the nodes that were ready within some time, and of one name the nearest. It is nil if none fits.
func (r *router) best(now time.Time, within time.Duration, fits func(*node) bool) (best *node) {
	for _, n := range r.nodes {
		if !n.isReady(now, within) || n.report.Cluster != r.cluster || !fits(n) {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(n.rank, best.rank), cmp.Compare(n.latency, best.latency)) < 0 {
			best = n
		}
	}
	return best
}

// move makes a ready node the one of all rounds. why is zero for the first.
func (r *router) move(to *node, why fault, now time.Time) {
	log := r.cfg.Log.With("node", to.report.Node, "address", to.addr)
	if old := r.route; old == nil {
		log.Info("connected to the cluster", "cluster", to.report.Cluster)
		if r.cfg.Seats != 0 && r.cfg.Seats != to.report.Seats {
			log.Error("clients of the seats are refused: --seats must list as many as the cluster has", "seats", to.report.Seats)
		}
	} else {
		r.counters.moves[slices.Index(causes[:], why.cause)].Add(1)
		log = log.With("from", old.node.addr, "cause", string(why.cause), "detail", why.text)
		if why.cause == preferred {
			log.Info("moved to another node")
		} else {
			log.Warn("moved to another node")
			r.noteFailure(old.node, now)
		}
	}
	r.since, r.sinceAt = max(r.since, to.report.Index), to.readyAt
	r.setRoute(to, errors.New("the proxy has left the node: "+why.text))
}

// noteFailure ends the pinned connections of a node, and delays the return to it.
func (r *router) noteFailure(n *node, now time.Time) {
	r.endLife(n)
	n.readySince = time.Time{}
	if now.Sub(n.returnedAt) < returnAfterMax {
		n.returnAfter = min(2*n.returnAfter, returnAfterMax)
	} else {
		n.returnAfter = returnAfter
	}
}

func (r *router) endLife(n *node) {
	n.endLife()
	n.life, n.endLife = context.WithCancel(r.ctx)
}

// setRoute ends the attempts of the present route, and fences them.
func (r *router) setRoute(to *node, why error) {
	if r.route != nil {
		r.route.end(why)
	}
	r.fence = r.attempts + 1
	r.route = &route{node: to, cluster: r.cluster, began: time.Now()}
	r.route.ctx, r.route.end = context.WithCancelCause(r.ctx)
	r.announce()
}

// checkOutage gives up all rounds once there has been no node for giveUpAfter.
func (r *router) checkOutage(lasts time.Duration, now time.Time) {
	switch was := r.outage; {
	case lasts >= giveUpAfter && !was:
		why := r.whyUnready(now)
		r.cfg.Log.Error("commands fail until a node is ready", "reason", why)
		if r.outage = true; r.route != nil {
			r.setRoute(r.route.node, why)
		}
		r.announce()
	case was && r.route != nil && lasts < giveUpAfter:
		r.outage = false
		r.cfg.Log.Info("a node is ready again", "node", r.route.node.report.Node, "address", r.route.node.addr)
	}
}

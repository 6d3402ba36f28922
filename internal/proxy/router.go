package proxy

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"
)

// router chooses the node for all sessions. This file has what sessions ask of it; watch.go has its probes and decisions, discover.go
// its list of nodes, and cluster.go its cluster.
type router struct {
	mu       sync.Mutex
	nodes    []*node
	route    *route          // nil before the first node is ready
	changed  context.Context // ends when next may answer differently
	change   context.CancelFunc
	attempts uint64 // the last number given
	fence    uint64
	since    uint64    // the newest log index that a probe has reported
	sinceAt  time.Time // of that probe
	rounds   int       // that are in flight or wait for a node
	usedAt   time.Time
	wokeAt   time.Time // when the probes last began after an idle time; zero while they rest
	lookedAt time.Time // of the last step
	stuckAt  time.Time // when a round last made the router suspect a ready node
	outage   bool      // no node has been ready for giveUpAfter
	discovery
	choice

	ctx      context.Context
	cfg      *Config
	counters *counters
	wake     chan struct{}
}

// route is the time for which one node serves the proxy.
type route struct {
	node    *node
	cluster string
	began   time.Time
	ctx     context.Context // ends with the route, for a cause
	end     context.CancelCauseFunc
}

// attempt has all that one sending of a round needs.
type attempt struct {
	route                *route
	number, fence, since uint64 // see fsm.Tag
	discover             bool
}

// delay says why there is no attempt now.
type delay struct {
	changed  context.Context // if not nil, ask again when it has ended
	troubled bool            // a node has failed, and the proxy doesn't just wait for its first probe
	outage   error           // if not nil, give up
}

func newRouter(ctx context.Context, cfg *Config, c *counters) *router {
	r := &router{ctx: ctx, cfg: cfg, counters: c, wake: make(chan struct{}, 1), usedAt: time.Now()}
	r.changed, r.change = context.WithCancel(ctx)
	r.unresolved = make([]string, len(cfg.Nodes))
	go r.watch()
	return r
}

// enter and leave surround a round. The router probes its node meanwhile.
func (r *router) enter() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rounds++; r.wokeAt.IsZero() {
		r.notify()
	}
}

func (r *router) leave() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rounds, r.usedAt = r.rounds-1, time.Now()
}

func (r *router) notify() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// next returns the next attempt, or why there is none. It must be called between enter and leave.
func (r *router) next() (attempt, delay) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if d := r.obstacle(now, idleAfter); d.changed != nil || d.outage != nil {
		return attempt{}, d
	}
	r.attempts++
	return attempt{r.route, r.attempts, r.fence, r.since, r.wantsMembers(now)}, delay{}
}

// obstacle returns the zero delay if the node of the route has been ready within some time. The lock is held.
func (r *router) obstacle(now time.Time, within time.Duration) delay {
	troubled := r.route != nil && r.route.node.isSuspect(now)
	// Only the wall clock runs while the host is suspended.
	fresh := now.Sub(r.sinceAt) < within && now.Round(0).Sub(r.sinceAt).Abs() < within
	switch {
	case r.outage, r.rolledBack:
		return delay{outage: r.whyUnready(now)}
	case r.route != nil && !troubled && fresh:
		return delay{}
	case r.route != nil && !troubled:
		r.route.node.readyAt = time.Time{} // makes its probe due
		r.notify()
	}
	return delay{changed: r.changed, troubled: troubled || r.route == nil && !r.wokeAt.IsZero() && now.Sub(r.wokeAt) >= suspectAfter}
}

// ready waits for a recent probe, and returns nil if a node is ready.
func (r *router) ready(ctx context.Context) error {
	r.enter()
	defer r.leave()
	for {
		r.mu.Lock()
		d := r.obstacle(time.Now(), 2*refreshInterval)
		if d.troubled || d.changed != nil && ctx.Err() != nil {
			d = delay{outage: r.whyUnready(time.Now())}
		}
		r.mu.Unlock()
		if d.changed == nil {
			return d.outage
		}
		select {
		case <-d.changed.Done():
		case <-ctx.Done():
		}
	}
}

// whyUnready returns an error with the fault of each node. The lock is held.
func (r *router) whyUnready(now time.Time) error {
	if r.rolledBack {
		return errRolledBack
	}
	var faults []string
	if r.undecided != nil {
		faults = append(faults, r.undecided.Error())
	}
	for i, why := range r.unresolved {
		if why != "" {
			faults = append(faults, r.cfg.Nodes[i]+": "+why)
		}
	}
	for _, n := range r.nodes {
		if n.badFor(now) > 0 {
			faults = append(faults, n.addr+": "+n.why(now).text)
		}
	}
	return errors.New("the proxy has no ready node (" + strings.Join(faults, "; ") + ")")
}

// failed reports that an attempt has failed. isStuck says that its round has been failing for stuckAfter.
func (r *router) failed(on *route, isStuck bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if on != r.route {
		return
	}
	if isStuck && now.Sub(r.stuckAt) >= giveUpAfter {
		r.stuckAt = now
	}
	if n := on.node; n.probe != nil && now.Sub(n.askedAt) >= pauseMin {
		r.startProbe(n, now)
	}
}

// giveUp keeps an attempt, and all before it, from running after a later one.
func (r *router) giveUp(attempt uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fence = max(r.fence, attempt+1)
}

// pin makes the router probe the node of a route until unpin is called. The context ends if that node fails.
func (r *router) pin(on *route) (life context.Context, unpin func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	on.node.pins++
	r.notify()
	return on.node.life, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		on.node.pins--
	}
}

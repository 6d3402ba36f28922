package proxy

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redfence/redfence/internal/onecluster"
	"github.com/redfence/redfence/internal/relay"
	"github.com/redfence/redfence/internal/sleep"
)

// router chooses the node for all sessions. This file has what sessions ask of it; watch.go has its probes and moves, discover.go its list
// of nodes, and cluster.go its cluster.
type router struct {
	mu       sync.Mutex
	nodes    []*node
	route    *route          // nil before the first node is ready
	changed  context.Context // ends when next may answer differently
	change   context.CancelFunc
	attempts uint64 // the last number given
	fence    uint64
	since    uint64 // the newest log index that a probe of a node in use has reported
	waiting  int    // rounds and subscribers
	outage   error  // if not nil, no node has been ready for giveUpAfter
	movedFor cause  // of the last move, or ""
	movedAt  time.Time
	discovery
	choice

	distance  atomic.Int64 // the floor of the route's node
	ctx       context.Context
	cfg       *Config
	counters  *counters
	processes *processes
	id        string // tells a node that two addresses lead to it
	wake      chan struct{}
	startedAt time.Time
}

// node is one address of a node. The router's lock guards all but name and addr.
type node struct {
	name, addr string // see Config.Dial
	health
	probe      prober            // it belongs to the probe while one runs
	claim      onecluster.Answer // of the last probe that has ended, ready or not
	report     relay.Report      // of the last successful probe
	late       bool              // a round has been late since the last probe began
	padded     bool              // a link has been silent, so the node must show that long requests reach it
	returnedAt time.Time         // when the proxy last returned to it

	pins    int             // connections that can't follow a move
	life    context.Context // ends when the node has clearly failed
	endLife context.CancelFunc
}

// route is the time for which one node serves the proxy.
type route struct {
	node    *node
	cluster string
	began   time.Time
	spares  chan socket     // see spare.go
	ctx     context.Context // ends with the route, for a cause
	end     context.CancelCauseFunc
}

// attempt has all that one sending of a round needs.
type attempt struct {
	route                *route
	number, fence, since uint64 // see fsm.Tag
	discover             bool
	dialFailed           bool // see health
	lateAfter, grace     time.Duration
}

func newRouter(ctx context.Context, cfg *Config, c *counters, ps *processes) *router {
	r := &router{ctx: ctx, cfg: cfg, counters: c, processes: ps, id: rand.Text(), wake: make(chan struct{}, 1), startedAt: time.Now()}
	r.changed, r.change = context.WithCancel(ctx)
	r.unresolved = make([]string, len(cfg.Nodes))
	go r.watch()
	return r
}

// addWaiting counts the clients that wait for a reply or for messages. While there are any, the router probes its node more often.
func (r *router) addWaiting(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting += n
}

func (r *router) notify() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// next returns the next attempt, on the present route unless stay is another. Without one it returns a context to wait for, or the reason
// to give up.
func (r *router) next(stay *route) (to attempt, changed context.Context, outage error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	switch {
	case r.rolledBack:
		return to, nil, errRolledBack
	case r.outage != nil:
		return to, nil, r.outage
	case r.route == nil || !r.route.node.serves(now, 0):
		return to, r.changed, nil
	}
	// Only the wall clock runs while the host is suspended.
	if n := r.route.node; max(now.Sub(n.shownAt), now.Round(0).Sub(n.shownAt).Abs()) >= indexKept {
		n.late = true
		r.notify()
		return to, r.changed, nil
	}
	to = attempt{route: r.route, since: r.since, discover: r.wantsMembers(now)}
	if stay != nil {
		to.route = stay
	}
	n := to.route.node
	to.lateAfter = n.lateAfter()
	to.grace = n.grace()
	to.dialFailed = n.dialFailed
	return to, nil, nil
}

// number gives an attempt its number and its fence.
func (r *router) number(to *attempt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.attempts++
	to.number, to.fence = r.attempts, r.fence
}

// ready returns nil if the proxy can serve all its ports. It waits for the first probes.
func (r *router) ready(ctx context.Context) error {
	for {
		r.mu.Lock()
		err, changed := r.whyUnready(time.Now()), r.changed
		starting := r.route == nil && time.Since(r.startedAt) < failedAfter
		r.mu.Unlock()
		if !starting || ctx.Err() != nil {
			return err
		}
		sleep.For(probeInterval, changed.Done())
	}
}

// whyUnready returns nil if the proxy can serve all its ports. The lock is held.
func (r *router) whyUnready(now time.Time) error {
	switch {
	case r.rolledBack:
		return errRolledBack
	case r.route == nil || !r.route.node.serves(now, failedAfter):
		return r.faults(now)
	case r.cfg.Seats != 0 && r.cfg.Seats != r.route.node.report.Seats:
		return fmt.Errorf("the cluster has %d seats, and --seats must list as many, not %d", r.route.node.report.Seats, r.cfg.Seats)
	}
	return nil
}

// faults returns an error with the fault of each node. The lock is held.
func (r *router) faults(now time.Time) error {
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
		if !n.serves(now, 0) {
			faults = append(faults, n.addr+": "+n.why().text)
		}
	}
	return errors.New("the proxy has no ready node (" + strings.Join(faults, "; ") + ")")
}

// suspect asks a node whether it reaches a quorum, since a round is late or has failed there.
func (r *router) suspect(n *node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !n.late {
		n.late = true
		r.notify()
	}
}

// shownAt returns when the last probe began that a node has answered with a quorum.
func (r *router) shownAt(n *node) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return n.shownAt
}

// pad makes the probes of a node longer than one packet until one succeeds. A path with a wrong MTU passes short ones only.
func (r *router) pad(n *node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n.padded = true
}

// giveUp keeps the attempts so far from running after a later one. Those that are still wanted are sent again.
func (r *router) giveUp(attempt uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if attempt >= r.fence {
		r.fence = r.attempts + 1
	}
}

// pin makes the router probe a node until unpin is called. The context ends if that node clearly fails.
func (r *router) pin(n *node) (life context.Context, unpin func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n.pins++
	return n.life, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		n.pins--
	}
}

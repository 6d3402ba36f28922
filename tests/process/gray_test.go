package process_test

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
)

var allPartialFaults = flag.Bool("all-partial-faults", false, "run every row of the table of partial faults, each for longer than a lease")

const (
	outageMax   = 10 * time.Second // without a grant
	holderLease = 30 * time.Second
)

// partialFault leaves a node running and reachable by clients.
type partialFault struct {
	name   string
	inject injector
}

type injector func(*testing.T, *process.Network, *process.Node) (heal func())

var partialFaults = []partialFault{
	{"large-packets", dropLargePackets},
	{"inbound-dropped", drop(process.Inbound, relay.DropAll)},
	{"outbound-dropped", drop(process.Outbound, relay.DropAll)},
	{"inbound-rejected", func(_ *testing.T, nw *process.Network, n *process.Node) func() { return nw.Refuse(n) }},
	{"outbound-rejected", func(t *testing.T, nw *process.Network, n *process.Node) func() { return nw.Reject(t, n) }},
	{"packet-loss", drop(process.Both, relay.Filter{Percent: 20})},
	{"slow-disk", func(t *testing.T, _ *process.Network, n *process.Node) func() {
		return n.DelaySyncs(t, 1500*time.Millisecond)
	}},
	// The pauses are shorter than the heartbeat timeout.
	{"throttled-cpu", func(_ *testing.T, _ *process.Network, n *process.Node) func() {
		return n.Throttle(5*time.Millisecond, 250*time.Millisecond)
	}},
}

// gateRows run without -all-partial-faults.
var gateRows = []string{"large-packets,leader,3", "inbound-rejected,leader,3", "outbound-dropped,follower,3"}

func drop(d process.Direction, f relay.Filter) injector {
	return func(t *testing.T, nw *process.Network, n *process.Node) func() { return nw.Drop(t, n, d, f) }
}

// dropLargePackets also sends a large command to each node once a second.
func dropLargePackets(t *testing.T, nw *process.Network, victim *process.Node) func() {
	heal, w := nw.Drop(t, victim, process.Both, relay.Filter{Above: 1400}), newWorkers(t)
	for _, n := range nw.Nodes() {
		conn := n.Redis()
		w.repeat(time.Second, func(int) { conn.Set(w.ctx, "large", largeValue[:4000], time.Minute) })
	}
	return func() { w.cancel(); heal() }
}

// TestPartialFaults checks that clients with default settings go on locking, and holders keep their locks, beside one impaired node.
func TestPartialFaults(t *testing.T) {
	t.Parallel()
	for _, f := range partialFaults {
		for _, role := range []string{"leader", "follower"} {
			for _, size := range []int{3, 5} {
				if name := fmt.Sprintf("%s,%s,%d", f.name, role, size); *allPartialFaults || slices.Contains(gateRows, name) {
					t.Run(name, func(t *testing.T) { partialFaultRow(t, f, role, size) })
				}
			}
		}
	}
}

func partialFaultRow(t *testing.T, f partialFault, role string, size int) {
	t.Parallel()
	c, nw := process.NewApart(t, size)
	for _, n := range c.Nodes {
		n.Seats = freeport.Addrs(t, size)
		n.Start()
	}
	c.Ready()
	victim := c.Leader()
	if role == "follower" {
		victim = c.Others(victim)[0]
	}
	lockThrough(t, c, victim, func() func() { return f.inject(t, nw, victim) })
}

// lockThrough runs clients and holders through a fault of victim, and logs the longest time without a grant of each client.
func lockThrough(t *testing.T, c *process.Cluster, victim *process.Node, inject func() (heal func())) {
	lasts := outageMax + 5*time.Second
	if *allPartialFaults {
		lasts = holderLease + 2*time.Second
	}
	healthy, w := c.Others(victim), newWorkers(t)
	victimFirst := append([]*process.Node{victim}, healthy...)
	lockers := []*locker{
		startLocker(t, w, "redsync", redsyncLock(redsyncOnSeats(t, c))),
		startLocker(t, w, "Go at the victim", nativeLock(ours(t, victimFirst...))),
		startLocker(t, w, "new Go clients", newClientLock(victimFirst)),
		startLocker(t, w, "Go elsewhere", nativeLock(ours(t, append(c.Others(victim), victim)...))),
	}
	defer w.cancel()
	holders := []func(){holdOnSeats(t, w, redsyncOnSeats(t, c))}
	for _, n := range healthy {
		holders = append(holders, holdNative(t, n))
	}
	before, began := term(t, healthy[0]), time.Now()
	heal := sync.OnceFunc(inject())
	defer heal()
	pause(t, lasts)
	var figures []string
	for _, l := range lockers {
		outage, grants, err := l.since(began)
		figures = append(figures, fmt.Sprintf("%s %.1f s (%d grants)", l.name, outage.Seconds(), grants))
		if outage > outageMax {
			t.Errorf("%s got no lock for %v; the fault of %s began at %s; last error: %v", l.name, outage, victim.ID, began.Format(time.StampMilli), err)
		}
	}
	t.Logf("%s: longest outage: %s; %d new terms", t.Name(), strings.Join(figures, ", "), term(t, healthy[0])-before)
	for _, verify := range holders {
		verify()
	}
	heal()
	c.Ready()
}

func term(t *testing.T, n *process.Node) int { return counter(t, n, "redfence_term") }

// workers are goroutines that end with their test, or by cancel.
type workers struct {
	sync.WaitGroup
	ctx    context.Context
	cancel context.CancelFunc
}

func newWorkers(t *testing.T) *workers {
	w := &workers{}
	w.ctx, w.cancel = context.WithCancel(t.Context())
	t.Cleanup(w.Wait)
	return w
}

// repeat starts a worker that calls step, with a pause after each call.
func (w *workers) repeat(pause time.Duration, step func(round int)) {
	w.Go(func() {
		for round := 0; w.ctx.Err() == nil; round++ {
			step(round)
			select {
			case <-time.After(pause):
			case <-w.ctx.Done():
			}
		}
	})
}

// lockFunc acquires a lock. A release that fails leaves it to expire.
type lockFunc func(ctx context.Context, name string) (release func(), err error)

func nativeLock(c *client.Client) lockFunc {
	return func(ctx context.Context, name string) (func(), error) {
		g, err := c.Mutex(name).Lock(ctx)
		return func() { _ = g.Unlock(ctx) }, err
	}
}

// newClientLock connects anew for each lock, as a short job does.
func newClientLock(nodes []*process.Node) lockFunc {
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.Client)
	}
	return func(ctx context.Context, name string) (func(), error) {
		c, err := client.New(addrs...)
		if err != nil {
			return nil, err
		}
		release, err := nativeLock(c)(ctx, name)
		if err != nil {
			c.Close()
		}
		return func() { release(); c.Close() }, err
	}
}

func redsyncLock(r *redsync.Redsync) lockFunc {
	return func(ctx context.Context, name string) (func(), error) {
		m := r.NewMutex(name)
		return func() { _, _ = m.UnlockContext(ctx) }, m.LockContext(ctx)
	}
}

// redsyncOnSeats uses seat i of the i-th node.
func redsyncOnSeats(t *testing.T, c *process.Cluster) *redsync.Redsync {
	var pools []redsyncredis.Pool
	for i, n := range c.Nodes {
		conn := redis.NewClient(&redis.Options{Addr: n.Seats[i]})
		t.Cleanup(func() { conn.Close() })
		pools = append(pools, goredis.NewPool(conn))
	}
	return redsync.New(pools...)
}

// locker acquires one free lock after the other.
type locker struct {
	name string

	mu      sync.Mutex
	grants  []time.Time
	lastErr error
}

// startLocker returns after the first grant.
func startLocker(t *testing.T, w *workers, name string, lock lockFunc) *locker {
	l, began := &locker{name: name}, time.Now()
	w.repeat(100*time.Millisecond, func(round int) {
		release, err := lock(w.ctx, fmt.Sprint(name, ":", round))
		l.mu.Lock()
		defer l.mu.Unlock()
		if err != nil {
			l.lastErr = err
			return
		}
		l.grants = append(l.grants, time.Now())
		w.Go(release)
	})
	process.Until(t, name+" locks", func() bool { _, grants, _ := l.since(began); return grants > 0 })
	return l
}

// since returns the longest time without a grant between from and now, the number of grants, and the last error.
func (l *locker) since(from time.Time) (outage time.Duration, grants int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, at := range l.grants {
		if at.After(from) {
			outage, grants, from = max(outage, at.Sub(from)), grants+1, at
		}
	}
	return max(outage, time.Since(from)), grants, l.lastErr
}

// holdNative holds a lock by a Go client of one node. verify checks that the lease was renewed and never lost.
func holdNative(t *testing.T, n *process.Node) (verify func()) {
	g := granted(t)(ours(t, n).Mutex("held at "+n.ID, client.WithTTL(holderLease)).Lock(t.Context()))
	firstEnd := time.Now().Add(holderLease + time.Second)
	return func() {
		process.Until(t, "the lease is renewed or lost", func() bool { return g.Context().Err() != nil || g.Left() > time.Until(firstEnd) })
		if err := context.Cause(g.Context()); err != nil {
			t.Errorf("the holder at %s lost its lock: %v", n.ID, err)
		}
		unlock(t, g)
	}
}

// holdOnSeats is holdNative for redsync. It extends the lock after a third of the lease, and retries every second.
func holdOnSeats(t *testing.T, w *workers, r *redsync.Redsync) (verify func()) {
	m := r.NewMutex("held on seats", redsync.WithExpiry(holderLease))
	check(t, m.Lock())
	var until atomic.Pointer[time.Time]
	first := m.Until()
	until.Store(&first)
	w.repeat(time.Second, func(int) {
		if end := *until.Load(); time.Until(end) < holderLease*2/3 {
			if ok, _ := m.ExtendContext(w.ctx); ok && time.Now().Before(end) {
				end = m.Until()
				until.Store(&end)
			}
		}
	})
	return func() {
		process.Until(t, "the lease is extended or lost", func() bool { return until.Load().After(first) || time.Now().After(first) })
		if time.Now().After(*until.Load()) {
			t.Error("the holder on seats lost its lock")
		}
	}
}

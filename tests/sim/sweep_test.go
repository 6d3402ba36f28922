package sim

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/seed"
)

const (
	fastest          = 100 * time.Microsecond
	slowestSync      = 500 * time.Millisecond
	slowestRoundTrip = 100 * time.Millisecond
	// Grants resume within resumeWithin plus the time of resumeCommits commits.
	resumeWithin  = 10 * time.Second
	resumeCommits = 30
	// sweepsPerRun is how many seeds the sweep takes for each of -runs.
	sweepsPerRun = 5
)

// sweep is a cluster with default settings, and with disks and links of chosen speeds.
type sweep struct {
	*cluster
	rng  *rand.Rand
	keys atomic.Int64
}

func newSweep(t *testing.T, seed uint64, size int) *sweep {
	s := &sweep{rng: rand.New(rand.NewPCG(seed, 3000))}
	s.cluster = newClusterOf(t, s.rng, size)
	s.roundTrip = fastest
	for _, n := range s.nodes {
		n.disk.Sync, n.snapshotBytes = n.sync, 0
	}
	return s
}

func (s *sweep) setSync(takes time.Duration, nodes ...*node) {
	for _, n := range nodes {
		n.fsync.Store(int64(takes))
	}
}

// stall holds the fsyncs of some nodes until resume is called.
func (s *sweep) stall(nodes ...*node) (resume func()) {
	over := make(chan struct{})
	for _, n := range nodes {
		n.stalled.Store(&over)
	}
	return sync.OnceFunc(func() { close(over) })
}

// draw returns a time in a range: uniform in half of the draws, and uniform in its logarithm otherwise.
func (s *sweep) draw(from, to time.Duration) time.Duration {
	if s.rng.IntN(2) == 0 {
		return from + time.Duration(s.rng.Int64N(int64(to-from)))
	}
	return time.Duration(float64(from) * math.Pow(float64(to)/float64(from), s.rng.Float64()))
}

func (s *sweep) anyNode() *node { return s.nodes[s.rng.IntN(len(s.nodes))] }

func (s *sweep) oneOrAll() []*node {
	if s.rng.IntN(2) == 0 {
		return []*node{s.anyNode()}
	}
	return s.nodes
}

func (s *sweep) except(n *node) []*node {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(o *node) bool { return o == n })
}

// eachLink calls f for both directions of each link of a node.
func (s *sweep) eachLink(n *node, f func(from, to string)) {
	for _, o := range s.except(n) {
		f(n.host, o.host)
		f(o.host, n.host)
	}
}

// earlyElections returns how many the nodes have begun.
func (s *sweep) earlyElections() (sum uint64) {
	for _, n := range s.nodes {
		sum += n.replica.Stats().EarlyElections.Load()
	}
	return sum
}

// awaitLeader returns the leader once it serves all nodes that run.
func (s *sweep) awaitLeader() (leader *node) {
	s.t.Helper()
	s.until("a leader serves all nodes", func() bool {
		leader = s.leader()
		return leader != nil && !slices.ContainsFunc(s.nodes, func(n *node) bool {
			if n.replica == nil {
				return false
			}
			id, _ := n.replica.Leader()
			return id != leader.id
		})
	})
	return leader
}

// lockAt acquires free locks at some nodes until stop is called, which returns the times of each node's grants.
func (s *sweep) lockAt(nodes ...*node) (stop func() [][]time.Time) {
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	grants := make([][]time.Time, len(nodes))
	for i, n := range nodes {
		r, pause := n.replica, s.draw(50*time.Millisecond, 300*time.Millisecond)
		clients.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(pause) {
				acquire := fsm.Command{Args: []string{"set", fmt.Sprint(s.keys.Add(1)), "v", "nx", "px", "60000"}}
				if answers, err := r.Do(ctx, fsm.Client{}, []fsm.Command{acquire}); err == nil && answers[0].Value.Str == "OK" {
					grants[i] = append(grants[i], time.Now())
				}
			}
		})
	}
	return func() [][]time.Time { cancel(); clients.Wait(); return grants }
}

// longestOutage locks at some nodes for a time, and returns the longest time for which one of them granted nothing.
func (s *sweep) longestOutage(lasts time.Duration, nodes ...*node) (longest time.Duration) {
	began, stop := time.Now(), s.lockAt(nodes...)
	time.Sleep(lasts)
	for _, grants := range stop() {
		last := began
		for _, at := range append(grants, began.Add(lasts)) {
			longest, last = max(longest, at.Sub(last)), at
		}
	}
	return longest
}

// TestSweep checks that a cluster that can commit can also elect (promise 7). After one fault, on any disks and links, every healthy node
// grants locks again in time, and goes on doing so.
//
// A seed determines the cluster, its speeds and the fault. It doesn't determine raft's random timeouts, which come from the process's global
// source and decide which node leads, nor the order of goroutines that wake at the same virtual time. So repeat a failed seed many times:
//
//	go test ./tests/sim -run TestSweep/seed=N, -seed N -count 200
func TestSweep(t *testing.T) {
	bubble.Parallel(t)
	for _, s := range seed.Range(t, *seedFlag, *runs*sweepsPerRun, 7000217) {
		fault := sweepFaults[s%uint64(len(sweepFaults))]
		t.Run(fmt.Sprintf("seed=%d,%s", s, fault.name), func(t *testing.T) {
			bubble.Parallel(t)
			bubble.Test(t, func(t *testing.T) { newSweep(t, s, 3+2*rand.New(rand.NewPCG(s, 0)).IntN(2)).run(fault) })
		})
	}
}

func (s *sweep) run(fault sweepFault) {
	fsync, slow := s.draw(fastest, slowestSync), s.oneOrAll()
	roundTrip, distant := s.draw(fastest, slowestRoundTrip), s.oneOrAll()
	busy, atLeader := s.rng.IntN(2) == 0, s.rng.IntN(4) > 0
	s.handshake = time.Duration(s.rng.IntN(2)) * roundTrip * 5 / 2 // the rest of TCP's, TLS and the cluster secret
	for _, n := range distant {
		n.roundTrip = roundTrip
	}
	s.start()
	defer s.stop()
	time.Sleep(time.Second)
	s.awaitLeader()
	s.setSync(fastest, s.nodes...)
	s.setSync(fsync, slow...) // an idle cluster meets the fault before it has measured this
	if busy {
		defer s.lockAt(s.nodes...)()
	}
	term := s.term()
	time.Sleep(s.draw(time.Second, 6*time.Second))
	s.awaitLeader()
	if s.term() != term {
		if len(slow) > 1 {
			s.t.Error("storage that is equally slow on all nodes caused an election")
		}
		time.Sleep(30 * time.Second) // a slow leader was replaced, and elections back off from a second fault so soon
	}
	victim := s.anyNode()
	if atLeader {
		victim = s.awaitLeader()
	}
	s.timeline.Note("%d nodes, fsync %v at %v, round trip %v at %v, handshake %v, busy %v; fault at %v, leader %v",
		len(s.nodes), fsync, slow, roundTrip, distant, s.handshake, busy, victim, s.leader())
	healthy := s.nodes
	heal := fault.inject(s, victim)
	if heal != nil {
		healthy = s.except(victim)
	}
	// A commit is a round trip and an fsync. A slow disk counts only if no quorum can do without it.
	commit := roundTrip
	if fast := slices.DeleteFunc(slices.Clone(healthy), func(n *node) bool { return slices.Contains(slow, n) }); len(fast) <= len(s.nodes)/2 {
		commit += fsync
	}
	limit := resumeWithin + resumeCommits*commit
	if !busy { // the cluster recovers by itself, and the first commands have the last third of the time
		time.Sleep(limit * 2 / 3)
		if !fault.recurs() {
			limit /= 3
		}
	}
	outage := s.longestOutage(limit*3/2, healthy...)
	s.t.Logf("longest outage %v, %d%% of the limit", outage, 100*outage/limit)
	if outage > limit {
		s.t.Errorf("a healthy node granted no lock for %v, want at most %v", outage, limit)
	}
	if heal != nil {
		s.timeline.Note("end of the fault")
		heal()
	}
	s.ready()
}

func (n *node) String() string { return n.id }

package process_test

import (
	"flag"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/seed"
)

var stableTime = flag.Duration("stable", 0, "how long the leader must stay under each load of TestNoElection")

// TestNoElection checks that loads which slow down all nodes alike cause no election.
func TestNoElection(t *testing.T) {
	if *stableTime == 0 {
		t.Skip("make stable runs it")
	}
	t.Run("saturation", stableUnderSaturation)
	t.Run("snapshots", stableUnderSnapshots)
	t.Run("scripts", stableUnderScripts)
	t.Run("latency", stableUnderLatency)
}

func stableUnderSaturation(t *testing.T) {
	s := newStability(t, process.Start(t, 3))
	s.lock(s.c.Nodes, 128, 1, 0)
	s.lock(s.c.Nodes, 16, 256, 0)
	s.watch()
}

func stableUnderSnapshots(t *testing.T) {
	const locks, batch, metric = 1_000_000, 2000, "redfence_snapshots_total"
	s := newStability(t, process.Start(t, 3, "--snapshot-bytes", "4mb", "--maxmemory", "0"))
	leader, lease := s.c.Leader(), (*stableTime + time.Hour).Milliseconds()
	for first := 0; first < locks; first += batch {
		check(t, pipeline(t, leader.Redis(), batch, func(i int) []any { return []any{"LOCK.ACQUIRE", fmt.Sprint("held:", first+i), "owner", lease} }))
	}
	before := counter(t, leader, metric)
	s.lock(s.c.Others(leader), 8, 1, 10*time.Millisecond)
	conn := leader.Redis()
	s.repeat(50*time.Millisecond, func(int) { conn.Set(s.ctx, "filler", largeValue[:64<<10], 0) }) // makes the next snapshot due
	s.watch()
	taken := counter(t, leader, metric) - before
	t.Logf("%d snapshots", taken)
	if taken < 2 {
		t.Error("too few snapshots to judge")
	}
}

func stableUnderScripts(t *testing.T) {
	s := newStability(t, process.Start(t, 3))
	var stopped atomic.Int64
	for _, n := range s.c.Nodes {
		conn := n.Redis()
		for _, script := range endlessScripts {
			s.repeat(0, func(round int) {
				if script.step(t, conn, int64(round)) {
					stopped.Add(1)
				}
			})
		}
	}
	s.lock(s.c.Nodes, 4, 1, 10*time.Millisecond)
	s.watch()
	t.Logf("%d scripts reached their budget", stopped.Load())
	if stopped.Load() == 0 {
		t.Error("too few scripts to judge")
	}
}

// stableUnderLatency has round trips of 100 to 200 ms. One follower has only an occasional client, and so few samples of them.
func stableUnderLatency(t *testing.T) {
	c, nw := process.NewApart(t, 3)
	nw.SetRoundTrip(150 * time.Millisecond)
	nw.SetJitter(25*time.Millisecond, seed.New(t, *seedFlag))
	for _, n := range c.Nodes {
		n.Start()
	}
	c.Ready()
	s, quiet := newStability(t, c), c.Others(c.Leader())[:1]
	s.lock(c.Others(quiet[0]), 8, 1, 10*time.Millisecond)
	s.lock(quiet, 1, 1, 3*time.Second)
	s.watch()
}

// stability is a cluster under load whose term must not change.
type stability struct {
	*workers
	t              *testing.T
	c              *process.Cluster
	term           int
	cycles, failed atomic.Int64
}

func newStability(t *testing.T, c *process.Cluster) *stability {
	return &stability{workers: newWorkers(t), t: t, c: c, term: term(t, c.Leader())}
}

// lock starts clients at each of the nodes. Each sends pipelines of depth lock cycles, with a pause between them.
func (s *stability) lock(nodes []*process.Node, clients, depth int, pause time.Duration) {
	for _, n := range nodes {
		conn := n.Redis()
		for id := range clients {
			name := fmt.Sprintf("%s:%d:%d", n.ID, depth, id)
			cycle := [][]any{{"LOCK.ACQUIRE", name, "owner", 30_000}, {"LOCK.RELEASE", name, "owner"}}
			s.repeat(pause, func(int) {
				if pipeline(s.t, conn, 2*depth, func(i int) []any { return cycle[i%2] }) == nil {
					s.cycles.Add(int64(depth))
				} else {
					s.failed.Add(1)
				}
			})
		}
	}
}

// watch fails the test as soon as a node has a new term.
func (s *stability) watch() {
	for began := time.Now(); time.Since(began) < *stableTime; {
		pause(s.t, time.Second)
		for _, n := range s.c.Nodes {
			if now := term(s.t, n); now != s.term {
				s.t.Fatalf("an election after %v: %s went from term %d to %d", time.Since(began).Round(time.Second), n.ID, s.term, now)
			}
		}
	}
	s.t.Logf("no election in %v: %d lock cycles, %d failed pipelines", *stableTime, s.cycles.Load(), s.failed.Load())
	if s.cycles.Load() == 0 {
		s.t.Error("no lock was granted")
	}
}

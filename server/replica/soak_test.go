package replica

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/tests/seed"
)

var (
	soakSeed = flag.Uint64("seed", 0, "of the faults of TestFaultsOfEveryKind; 0 picks one")
	soakTime = flag.Duration("soak", 0, "run TestFaultsOfEveryKind for this long, in real time and on real sockets")
)

const soakCounters = 8

// soak is a cluster on real disks under load while faults happen.
type soak struct {
	*cluster
	network *firewall // -soak uses real sockets
	rng     *rand.Rand
	counts  [soakCounters]outcomes
	stop    atomic.Bool
	workers sync.WaitGroup

	mu sync.Mutex // of cluster.nodes
}

// TestFaultsOfEveryKind checks that each acknowledged INCR counts once, that no read is stale, and that all state machines
// are equal in the end, while nodes are killed, wiped, cut off and made to hand over at random.
//
//	go test -run FaultsOfEveryKind ./server/replica -seed=7 -soak=1m
func TestFaultsOfEveryKind(t *testing.T) {
	if *soakTime > 0 {
		runSoak(t, *soakTime)
		return
	}
	inVirtualTime(t, func(t *testing.T) {
		networkOf(t).Delay(localhost, localhost, 5*time.Millisecond) // limits the load, and so the CPU time
		runSoak(t, 4*time.Second)
	})
}

func runSoak(t *testing.T, duration time.Duration) {
	s := &soak{network: newFirewall(), rng: rand.New(rand.NewPCG(seed.New(t, *soakSeed), 0))}
	s.cluster = newCluster(t, 3, s.network.install, func(cfg *Config) {
		cfg.NoLeaderWait, cfg.AnswerWait, cfg.SnapshotBytes = time.Second, 2*time.Second, 200_000
	})
	defer s.stop.Store(true) // after a failure
	for i := range 24 {
		s.workers.Add(1)
		go s.write(i)
	}
	for i := range 6 {
		s.workers.Add(1)
		go s.read(i)
	}
	for end := time.Now().Add(duration); time.Now().Before(end) && !t.Failed(); {
		s.fault()
		s.wait(700)
	}
	s.stop.Store(true)
	s.workers.Wait()
	s.check()
}

// node returns a node, or nil while it is stopped.
func (s *soak) node(i int) *Node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.nodes[i%len(s.nodes)]
}

func (s *soak) set(i int, n *Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes[i] = n
}

// wait waits for a random time below so many milliseconds.
func (s *soak) wait(most int) { <-time.After(time.Duration(s.rng.IntN(most)) * time.Millisecond) }

func (s *soak) fault() {
	i := s.rng.IntN(len(s.nodes))
	switch dice := s.rng.IntN(12); {
	case dice < 4:
		s.restart(i, dice == 0)
	case dice < 7:
		s.setLinks(i, noRoute)
		s.wait(900)
		s.setLinks(i, nil)
	case dice < 10:
		for _, n := range s.nodes {
			_ = n.Handover(context.Background()) // it may fail while a node is away
		}
	default:
		_ = s.nodes[i].Snapshot() // there may be nothing new
	}
}

// setLinks applies a rule to the dials from and to a node.
func (s *soak) setLinks(i int, r rule) {
	for _, n := range s.nodes {
		s.network.set(r, n, s.nodes[i])
		s.network.set(r, s.nodes[i], n)
	}
}

// restart kills a node, wipes its disk if wipe is set, and waits until all nodes have a vote.
func (s *soak) restart(i int, wipe bool) {
	n := s.nodes[i]
	s.set(i, nil)
	n.port.Shutdown()
	if err := n.Close(); err != nil {
		s.t.Error(err)
	}
	if wipe {
		s.wipe(i)
	}
	s.wait(600)
	n = start(s.t, s.cfgs[i])
	s.set(i, n)
	ready(s.t, n)
	eventually(s.t, 20*time.Second, "all vote", func() bool {
		// A node that has just joined knows no members yet.
		voters := 0
		for _, m := range n.Status().Members {
			if m.Voter {
				voters++
			}
		}
		return voters == len(s.nodes)
	})
}

func (s *soak) write(worker int) {
	defer s.workers.Done()
	c := &s.counts[worker%soakCounters]
	cmds := cmds("incr", fmt.Sprint("c", worker%soakCounters))
	for !s.stop.Load() {
		n := s.node(worker)
		if n == nil {
			<-time.After(5 * time.Millisecond)
			continue
		}
		answers, err := n.Do(context.Background(), fsm.Client{}, cmds)
		switch {
		case err == nil && answers[0].Value.Kind == reply.Int:
			c.acked.Add(1)
		case err == nil || errors.Is(err, ErrUnknownOutcome):
			c.unknown.Add(1)
		default:
			c.refused.Add(1)
			<-time.After(time.Millisecond)
		}
	}
}

// read checks that a read returns all writes that were acknowledged before it was sent, and all that an earlier read
// returned.
func (s *soak) read(worker int) {
	defer s.workers.Done()
	var seen [soakCounters]int64
	for !s.stop.Load() {
		n := s.node(worker)
		if n == nil {
			<-time.After(5 * time.Millisecond)
			continue
		}
		k := rand.IntN(soakCounters)
		least := max(s.counts[k].acked.Load(), seen[k])
		answers, err := n.Do(context.Background(), fsm.Client{}, cmds("get", fmt.Sprint("c", k)))
		if err != nil {
			<-time.After(time.Millisecond)
			continue
		}
		seen[k], _ = strconv.ParseInt(answers[0].Value.Str, 10, 64)
		if seen[k] < least {
			s.t.Errorf("a stale read through %s: c%d is %d, want at least %d", n.cfg.NodeID, k, seen[k], least)
		}
	}
}

func (s *soak) check() {
	s.ready()
	for k := range soakCounters {
		s.counts[k].check(s.t, do(s.t, s.nodes[k%len(s.nodes)], "incrby", fmt.Sprint("c", k), "0").Int)
	}
	eventually(s.t, 10*time.Second, "equal state machines", func() bool {
		i1, h1 := s.nodes[0].StateHash()
		i2, h2 := s.nodes[1].StateHash()
		i3, h3 := s.nodes[2].StateHash()
		return i1 == i2 && i2 == i3 && h1 == h2 && h2 == h3
	})
}

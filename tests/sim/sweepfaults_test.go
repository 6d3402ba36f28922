package sim

import (
	"context"
	"math/rand/v2"
	"strings"
	"sync"
	"time"
)

// transferTries is how often the sweep asks for one transfer at most.
const transferTries = 3

// sweepFault is a fault of the sweep. inject returns as soon as a quorum can commit. heal is nil if the fault is over by then.
type sweepFault struct {
	name   string
	inject func(s *sweep, victim *node) (heal func())
}

// recurs reports whether the fault can cause an election at any time while it lasts.
func (f sweepFault) recurs() bool { return f.name == "packet-loss" || f.name == "throttled-cpu" }

var sweepFaults = []sweepFault{
	{"pause", func(s *sweep, n *node) func() {
		defer s.freeze(n)()
		time.Sleep(s.draw(50*time.Millisecond, 2*time.Second))
		return nil
	}},
	{"crash", func(_ *sweep, n *node) func() { n.crash(); return n.start }},
	{"hang", (*sweep).freeze},
	{"partition", (*sweep).partition},
	{"all-disks-stall", func(s *sweep, n *node) func() {
		defer s.stall(s.nodes...)()
		n.beginWrite(1)
		time.Sleep(s.draw(500*time.Millisecond, 50*time.Second))
		return nil
	}},
	{"one-disk-stalls", func(s *sweep, n *node) func() {
		defer n.beginWrite(1)
		return s.stall(n)
	}},
	{"transfer", (*sweep).transfer},
	{"full-restart", func(s *sweep, _ *node) func() { s.outage(time.Second, s.nodes...); return nil }},

	// The partial faults of make gray.
	{"large-packets", func(s *sweep, n *node) func() {
		s.setMTU(n, smallMTU)
		n.beginWrite(4000)
		return func() { s.setMTU(n, 0) }
	}},
	{"inbound-dropped", filter(func(s *sweep, victim, other string, on bool) { s.net.Block(other, victim, on) })},
	{"outbound-dropped", filter(func(s *sweep, victim, other string, on bool) { s.net.Block(victim, other, on) })},
	{"inbound-rejected", filter(func(s *sweep, victim, other string, on bool) { s.reject(other, victim, on) })},
	{"outbound-rejected", filter(func(s *sweep, victim, other string, on bool) { s.reject(victim, other, on) })},
	{"packet-loss", (*sweep).losePackets},
	{"slow-disk", func(s *sweep, n *node) func() {
		s.setSync(1500*time.Millisecond, n)
		n.beginWrite(1)
		return func() { s.setSync(fastest, n); n.beginWrite(1) }
	}},
	{"throttled-cpu", (*sweep).throttle},
}

// beginWrite sends a write and abandons it. Faults of disks and of large packets have no effect before a write.
func (n *node) beginWrite(size int) { _ = n.write(size, 10*time.Millisecond) }

// transfer moves leadership as an operator does. A distant successor that must first connect can lose its election, so the command is
// repeated if it says so.
func (s *sweep) transfer(n *node) (heal func()) {
	var err error
	for range transferTries {
		_, err = n.replica.TransferLeadership(s.t.Context(), "")
		if err == nil || !strings.HasSuffix(err.Error(), "try again") {
			break
		}
	}
	if err != nil && s.earlyElections() == 0 { // a slow leader may be replaced meanwhile
		s.t.Errorf("transfer: %v", err)
	}
	return nil
}

func (s *sweep) partition(n *node) (heal func()) {
	s.eachLink(n, s.net.Cut)
	return func() { s.eachLink(n, s.net.Mend) }
}

// freeze stops a node's links and its disk. Unlike those of a stopped process, its timers go on.
func (s *sweep) freeze(n *node) (thaw func()) {
	heal, resume := s.partition(n), s.stall(n)
	return func() { heal(); resume() }
}

// filter returns a fault that applies a firewall rule between the victim and each other node.
func filter(rule func(s *sweep, victim, other string, on bool)) func(*sweep, *node) func() {
	return func(s *sweep, n *node) func() {
		set := func(on bool) {
			for _, o := range s.except(n) {
				rule(s, n.host, o.host, on)
			}
		}
		set(true)
		return func() { set(false) }
	}
}

func (s *sweep) reject(from, to string, on bool) {
	s.net.Reject(from, to, on)
	s.net.Reset(from, to)
}

// losePackets loses a fifth of a node's packets. TCP's retransmission timeout starts at 200 ms, and doubles.
func (s *sweep) losePackets(n *node) (heal func()) {
	var mu sync.Mutex
	rng := rand.New(rand.NewPCG(s.rng.Uint64(), 0))
	retransmissions := func() (delay time.Duration) {
		mu.Lock()
		defer mu.Unlock()
		for timeout := 200 * time.Millisecond; rng.IntN(5) == 0 && delay < 10*time.Second; timeout *= 2 {
			delay += timeout
		}
		return delay
	}
	s.eachLink(n, func(from, to string) { s.net.Jitter(from, to, retransmissions) })
	return func() { s.eachLink(n, func(from, to string) { s.net.Jitter(from, to, nil) }) }
}

// throttle lets a node run for 5 ms in every 250 ms.
func (s *sweep) throttle(n *node) (heal func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var throttling sync.WaitGroup
	throttling.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
			thaw := s.freeze(n)
			time.Sleep(245 * time.Millisecond)
			thaw()
		}
	})
	return func() { cancel(); throttling.Wait() }
}

package sim

import (
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

// TestRefusedPort checks which faults of the simulation lead to an early election: a crash and a living leader that refuses both
// followers do, one that refuses a single follower doesn't.
func TestRefusedPort(t *testing.T) {
	for name, c := range map[string]struct {
		refused int // followers
		crash   bool
		terms   uint64
	}{"crash": {0, true, 1}, "one is refused": {1, false, 0}, "both are refused": {2, false, 1}} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				cl := newCluster(t, rand.New(rand.NewPCG(1, 0)))
				cl.start()
				defer cl.stop()
				leader := cl.leader()
				term, left := leader.replica.Status().Term, c.refused
				for _, n := range cl.nodes {
					if n != leader && left > 0 {
						left--
						cl.net.Reject(n.host, leader.host, true)
						cl.net.Reset(n.host, leader.host)
					}
				}
				if c.crash {
					leader.crash()
				}
				for _, wait := range []time.Duration{50 * time.Millisecond, 3 * time.Second} {
					time.Sleep(wait)
					// A living leader may not know yet that it was deposed.
					if !slices.ContainsFunc(cl.nodes, func(n *node) bool { return n.leadsIn(term + c.terms) }) {
						t.Fatalf("after %v no node leads in term %d", wait, term+c.terms)
					}
				}
			})
		})
	}
}

func (n *node) leadsIn(term uint64) bool {
	if n.replica == nil {
		return false
	}
	s := n.replica.Status()
	return s.Role == replica.RoleLeader && s.Term == term
}

// TestNewLeaderWithSlowHandshakes checks that a new leader keeps its term if a new connection takes longer than the heartbeat timeout.
func TestNewLeaderWithSlowHandshakes(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newSweep(t, 1, 3)
		s.roundTrip, s.handshake = slowestRoundTrip, slowestRoundTrip*5/2
		s.start()
		defer s.stop()
		deposed := 0
		watchLeader := func() {
			s.until("a node leads", func() bool { return s.leader() != nil })
			term := s.term()
			time.Sleep(5 * time.Second)
			if s.term() != term {
				deposed++
			}
		}
		for range 10 {
			s.outage(time.Second, s.nodes...)
			watchLeader()
			former := s.awaitLeader()
			former.crash()
			watchLeader()
			former.start()
		}
		if deposed > 1 { // raft's timers are random, and another node may pass its pre-vote before it hears of the winner
			t.Errorf("%d of 20 new leaders lost their term", deposed)
		}
	})
}

// TestReturnWithANewerTerm cuts off the target of a leadership transfer, which begins a term that no other node sees. After its return it
// refuses the leader's heartbeats, and the others refuse its pre-votes. Raft ignores a refusal that comes after a quorum's answers.
func TestReturnWithANewerTerm(t *testing.T) {
	for _, roundTrip := range []time.Duration{time.Millisecond, zoneRoundTrip} {
		inZones(t, roundTrip, time.Millisecond, func(s *sweep, nodes []*node) {
			f := &faults{c: s.cluster}
			var transfer sync.WaitGroup
			transfer.Go(func() { f.handover(nodes[0]) })
			found := -1
			for deadline := time.Now().Add(time.Second); found < 0; time.Sleep(100 * time.Microsecond) {
				if time.Now().After(deadline) {
					s.t.Fatal("the transfer has no candidate")
				}
				found = slices.IndexFunc(nodes, func(n *node) bool { return n.replica.Status().Role == replica.RoleCandidate })
			}
			target := nodes[found]
			s.net.Isolate(target.host)
			transfer.Wait()
			time.Sleep(5 * time.Second) // the outage, in virtual time
			if st := nodes[0].replica.Status(); st.Role != replica.RoleLeader || st.Term >= target.replica.Status().Term {
				s.t.Fatalf("the old leader is %s in term %d, so it hasn't missed a term", st.Role, st.Term)
			}
			f.others(target, func(host string) { s.net.Delay(target.host, host, roundTrip+20*time.Millisecond) })
			s.net.Rejoin(target.host)
			s.ready()
		})
	}
}

package sim

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

// operatorSync is the fsync time up to which the bootstrap and an operator's commands must work.
const operatorSync = 2 * time.Second

func TestBootstrapOnSlowDisks(t *testing.T) {
	for name, fast := range map[string]int{"all": 0, "one": 2} {
		t.Run(name, func(t *testing.T) {
			bubble.Test(t, func(t *testing.T) {
				s := newSweep(t, 1, 3)
				s.setSync(operatorSync, s.nodes[fast:]...)
				for _, n := range s.nodes {
					n.disk.Sync = n.syncRaft
					n.start()
				}
				defer s.stop()
				s.until("raft runs", func() bool { return s.term() > 0 })
				s.awaitLeader()
				for _, n := range s.nodes {
					s.until(n.id+" commits a write", func() bool { return n.write(1, time.Minute) == nil })
				}
			})
		})
	}
}

// operatorCommands are sent to the node at, and concern the follower other.
var operatorCommands = map[string]func(s *sweep, at, other *node) error{
	"transfer": func(s *sweep, at, other *node) error {
		_, err := at.replica.TransferLeadership(s.t.Context(), other.id)
		return err
	},
	"remove": func(s *sweep, at, other *node) error {
		other.crash()
		return at.replica.Remove(s.t.Context(), other.id)
	},
	"backup": func(s *sweep, at, _ *node) error {
		_, err := at.replica.Backup(s.t.Context())
		return err
	},
	"verify": func(s *sweep, at, _ *node) error {
		_, members, err := at.replica.Verify(s.t.Context())
		if slices.ContainsFunc(members, func(m replica.MemberHash) bool { return m.Result != replica.HashEqual }) {
			s.t.Errorf("the hashes are %v", members)
		}
		return err
	},
	"add": func(s *sweep, at, _ *node) error {
		n := s.newFourth(at, rand.New(rand.NewPCG(1, 0)))
		s.setSync(operatorSync, n)
		n.start()
		s.until("it is a member", func() bool { return len(at.replica.Status().Members) == 4 })
		s.until("it follows", func() bool { return n.replica.Status().Leader != "" })
		s.until("it is a voter", func() bool { return s.voters() == 4 })
		s.until("it commits a write", func() bool { return n.write(1, time.Minute) == nil })
		return nil
	},
}

// TestOperatorOnSlowDisks runs each command on a busy cluster, and on an idle one that has yet to measure its disks.
func TestOperatorOnSlowDisks(t *testing.T) {
	for name, command := range operatorCommands {
		for _, c := range []struct {
			name     string
			at, fast int // the leader is 0, and the first to be fast
			busy     bool
		}{{"busy leader", 0, 0, true}, {"busy follower", 1, 0, true}, {"idle follower", 1, 0, false}, {"fast leader", 0, 1, false}} {
			onDisks(t, name+"/"+c.name, 3, func(s *sweep, leader *node) {
				nodes := append([]*node{leader}, s.except(leader)...)
				s.setSync(operatorSync, nodes[c.fast:]...)
				if c.busy {
					defer s.lockAt(nodes[:2]...)()
					time.Sleep(5 * operatorSync)
				}
				began := time.Now()
				if err := command(s, nodes[c.at], nodes[2]); err != nil {
					s.t.Error(err)
				}
				s.t.Logf("took %v", time.Since(began))
			})
		}
	}
}

// TestOperatorDeadline checks that slow disks don't extend the caller's deadline.
func TestOperatorDeadline(t *testing.T) {
	onDisks(t, "transfer", 3, func(s *sweep, leader *node) {
		s.slowDown(operatorSync)
		for _, at := range []*node{leader, s.except(leader)[0]} {
			ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
			began := time.Now()
			_, err := at.replica.TransferLeadership(ctx, "")
			cancel()
			if !errors.Is(err, replica.ErrUnknownOutcome) || time.Since(began) != time.Second {
				s.t.Errorf("%s returned %v after %v", at, err, time.Since(began))
			}
		}
	})
}

package sim

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv/simnet"
	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/seed"
)

// answersWithin returns true if a write at a node is answered in time.
func (s *sweep) answersWithin(limit time.Duration, at *node, name string) bool {
	ctx, cancel := context.WithTimeout(s.t.Context(), limit)
	defer cancel()
	return s.newVoter(at, at.addr)[0].Set(ctx, name, "v", 0).Err() == nil
}

// TestReadAfterAnEarlyReply: promise 5. One follower has answered a write, and its acknowledgement is on a slow link. The other one confirms
// the leader's reads, but can't write.
func TestReadAfterAnEarlyReply(t *testing.T) {
	inZones(t, 2*time.Millisecond, 300*time.Microsecond, func(s *sweep, nodes []*node) {
		const slow = 40 * time.Millisecond
		s.answersWithin(time.Second, nodes[0], "warm")
		reader := s.newVoter(nodes[0], nodes[0].addr)[0]
		s.net.Delay(nodes[1].host, nodes[0].host, slow)
		defer s.stall(nodes[2])()
		if !s.answersWithin(slow*3/2, nodes[1], "door") {
			s.t.Fatal("the follower has waited for the leader's result")
		}
		if got, err := reader.Get(s.t.Context(), "door").Result(); got != "v" {
			s.t.Errorf("the leader read %q, %v after an acknowledged write", got, err)
		}
	})
}

// TestEarlyReplyNeedsTheLeadersDisk: promise 4. The follower has the entry, but no second disk has it.
func TestEarlyReplyNeedsTheLeadersDisk(t *testing.T) {
	inZones(t, 2*time.Millisecond, 300*time.Microsecond, func(s *sweep, nodes []*node) {
		s.answersWithin(time.Second, nodes[0], "warm")
		defer s.stall(nodes[0], nodes[2])()
		if s.answersWithin(100*time.Millisecond, nodes[1], "door") {
			s.t.Error("a write was answered that is on one disk")
		}
	})
}

// TestEarlyReplySurvivesTheLeader: promise 4. The leader crashes before it knows of the commit.
func TestEarlyReplySurvivesTheLeader(t *testing.T) {
	inZones(t, zoneRoundTrip, time.Millisecond, func(s *sweep, nodes []*node) {
		s.answersWithin(time.Second, nodes[0], "warm")
		s.net.Cut(nodes[0].host, nodes[2].host)
		if !s.answersWithin(zoneRoundTrip*5/4, nodes[1], "door") {
			s.t.Fatal("the follower has waited for the leader's result")
		}
		nodes[0].crash()
		nodes[1].crash()
		s.net.Mend(nodes[0].host, nodes[2].host)
		nodes[1].start()
		s.awaitLeader()
		if got, err := s.newVoter(nodes[2], nodes[2].addr)[0].Get(s.t.Context(), "door").Result(); got != "v" {
			s.t.Errorf("the next leader read %q, %v after an acknowledged write", got, err)
		}
	})
}

// TestNoEarlyReplyAmongFive: promise 4. The leader and one follower are no quorum.
func TestNoEarlyReplyAmongFive(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		s := newSweep(t, seed.New(t, *seedFlag), 5)
		s.roundTrip = 2 * time.Millisecond
		s.start()
		defer s.stop()
		time.Sleep(3 * time.Second)
		followers := s.except(s.awaitLeader())
		s.answersWithin(time.Second, followers[0], "warm")
		defer s.stall(followers[1:]...)()
		if s.answersWithin(100*time.Millisecond, followers[0], "door") {
			t.Error("a write was answered that is on two of five disks")
		}
	})
}

// wantEarlyReplies fails the test unless a node's counter rises by want while work runs.
func (s *sweep) wantEarlyReplies(at *node, want uint64, work func()) {
	s.t.Helper()
	counter := &at.replica.Stats().EarlyReplies
	before := counter.Load()
	work()
	last := at.replica.Status().LastIndex
	s.until(at.id+" has applied its log", func() bool { return at.replica.Status().AppliedIndex >= last })
	if got := counter.Load() - before; got != want {
		s.t.Errorf("%s counts %d early replies, want %d", at.id, got, want)
	}
}

// TestCountOfEarlyReplies checks that each command counts once, and only at the follower that has answered it.
func TestCountOfEarlyReplies(t *testing.T) {
	inZones(t, zoneRoundTrip, time.Millisecond, func(s *sweep, nodes []*node) {
		ctx, c := s.t.Context(), s.newVoter(nodes[1], nodes[1].addr)[0]
		s.answersWithin(time.Second, nodes[0], "warm")
		s.wantEarlyReplies(nodes[1], 320, func() { s.medianAcquire(4, zoneRoundTrip, nodes[1], nodes[1].addr) })
		s.wantEarlyReplies(nodes[1], 0, func() { c.Get(ctx, "warm") })
		s.wantEarlyReplies(nodes[1], 2, func() {
			var waiter sync.WaitGroup
			waiter.Go(func() { c.BLPop(ctx, 0, "jobs") })
			s.until("BLPOP waits", func() bool { return nodes[0].replica.Status().Waiting == 1 })
			c.RPush(ctx, "jobs", "job")
			waiter.Wait()
		})
		s.wantEarlyReplies(nodes[1], 0, func() { s.medianAcquire(4, zoneRoundTrip, nodes[0], nodes[0].addr) })
		for _, n := range []*node{nodes[0], nodes[2]} {
			if got := n.replica.Stats().EarlyReplies.Load(); got != 0 {
				s.t.Errorf("%s counts %d early replies", n.id, got)
			}
		}
	})
}

// TestLateResultIsNoEarlyReply: the follower answers from its own state machine because the leader's result is held up.
func TestLateResultIsNoEarlyReply(t *testing.T) {
	for _, c := range []struct {
		voters    int
		roundTrip time.Duration
		nextEntry bool // brings the commit index; else a message without entries does
	}{{3, fastest, true}, {5, zoneRoundTrip, false}} {
		bubble.Test(t, func(t *testing.T) {
			s := newSweep(t, seed.New(t, *seedFlag), c.voters)
			s.roundTrip = c.roundTrip
			s.start()
			defer s.stop()
			s.setSync(time.Millisecond, s.nodes...)
			leader := s.awaitLeader()
			follower := s.except(leader)[0]
			s.medianAcquire(4, time.Millisecond, leader, leader.addr) // the leader measures its disk and its links
			s.net.Hold(follower.host, leader.host, simnet.Replies)
			defer s.net.Hold(follower.host, leader.host, 0)
			if c.nextEntry {
				time.AfterFunc(20*time.Millisecond, func() { s.answersWithin(time.Second, leader, "next") })
			}
			s.wantEarlyReplies(follower, 0, func() {
				if !s.answersWithin(3*time.Second, follower, "door") {
					t.Error("the follower has not answered")
				}
			})
		})
	}
}

// TestEarlyRepliesKeepTheConnection: the follower sends further batches while the leader counts the answered ones as open.
func TestEarlyRepliesKeepTheConnection(t *testing.T) {
	inZones(t, zoneRoundTrip, 100*time.Microsecond, func(s *sweep, nodes []*node) {
		links := &nodes[1].replica.Stats().LinksMade
		before := links.Load()
		voters := make([]voter, 100)
		for i := range voters {
			voters[i] = s.newVoter(nodes[1], nodes[1].seatAddr)
		}
		s.answersWithin(time.Second, nodes[0], "warm")
		for _, n := range nodes[1:] {
			s.net.Hold(nodes[0].host, n.host, simnet.Replies)
			time.AfterFunc(4*zoneRoundTrip, func() { s.net.Hold(nodes[0].host, n.host, 0) })
		}
		var all sync.WaitGroup
		for i, v := range voters {
			time.Sleep(500 * time.Microsecond)
			all.Go(func() { v.acquire(s.t, fmt.Sprint(i), "owner") })
		}
		all.Wait()
		if links.Load() != before {
			s.t.Error("the follower has reconnected")
		}
	})
}

// TestSeatsInTurn checks that no entry waits for the other votes of a client that sends each after the previous reply. An early reply
// lets the second one arrive with the leader's commit.
func TestSeatsInTurn(t *testing.T) {
	const roundTrip, fsync = 2 * time.Millisecond, 500 * time.Microsecond
	inZones(t, roundTrip, fsync, func(s *sweep, nodes []*node) {
		s.medianAcquire(4, roundTrip, nodes[0], nodes[0].addr)
		v := s.newVoter(nodes[1], nodes[1].seatAddr, nodes[0].seatAddr, nodes[2].seatAddr)
		other := s.newVoter(nodes[0], nodes[0].addr)
		for i := range 50 {
			// The leader notices its commit only after this write.
			time.AfterFunc(roundTrip*3/2+fsync/2, func() { other.acquire(s.t, fmt.Sprint("other", i), "owner") })
			began := time.Now()
			for _, seat := range v {
				voter{seat}.acquire(s.t, fmt.Sprint(i), "owner")
			}
			if took := time.Since(began); i > 10 && took > 5*roundTrip+5*fsync {
				s.t.Fatalf("acquire %d took %v", i, took)
			}
		}
	})
}

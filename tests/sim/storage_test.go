package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

// onDisks runs a subtest on an idle cluster whose disks are fast so far.
func onDisks(t *testing.T, name string, size int, run func(s *sweep, leader *node)) {
	t.Run(name, func(t *testing.T) {
		bubble.Test(t, func(t *testing.T) {
			s := newSweep(t, 1, size)
			s.start()
			defer s.stop()
			time.Sleep(time.Second)
			run(s, s.awaitLeader())
		})
	})
}

func (s *sweep) hasLogged(text string) bool { return strings.Contains(s.timeline.String(), text) }

// slowDown sets the fsync time of all nodes, and writes until they have measured it.
func (s *sweep) slowDown(fsync time.Duration) {
	s.setSync(fsync, s.nodes...)
	s.wantWrites(time.Minute, s.nodes...)
}

// TestElectionOnSlowDisks checks that a crash costs one election of four fsyncs in a row, and that failover is fast again once the disks
// are.
//
// Library assumption (promise 7): hashicorp/raft sets a new term in the state Candidate only in electSelf (raft.go).
func TestElectionOnSlowDisks(t *testing.T) {
	for _, fsync := range []time.Duration{20 * time.Millisecond, 150 * time.Millisecond, slowestSync} {
		onDisks(t, fsync.String(), 3, func(s *sweep, leader *node) {
			s.slowDown(fsync)
			time.Sleep(time.Second)
			if shown, logged := leader.replica.Status().Fsync, s.hasLogged("slow storage"); (shown-fsync).Abs() > fsync/100 || logged != (fsync >= replica.SlowFsync) {
				s.t.Errorf("the status shows an fsync of %v; slow storage is logged: %v", shown, logged)
			}
			term := s.term()
			leader.crash()
			time.Sleep(4*fsync + 10*time.Millisecond)
			if s.leader() == nil || !s.awaitLeader().leadsIn(term+1) {
				s.t.Errorf("no leader of term %d after four fsyncs; the term is %d", term+1, s.term())
			}
			s.setSync(0, s.nodes...)
			leader.start()
			s.ready()
			time.Sleep(time.Second)
			leader = s.awaitLeader()
			s.partition(leader)
			s.wantWrites(200*time.Millisecond, s.except(leader)...)
		})
	}
}

// TestSlowVoter checks that a candidate with a fast disk waits for a vote that it needs, up to the slowest disk that can commit, and that
// the status and the log name the failed elections.
//
// Library assumption (promise 7): a candidate of hashicorp/raft restarts its timer if ReloadConfig (api.go) lowers the heartbeat timeout.
func TestSlowVoter(t *testing.T) {
	for fsync, elections := range map[time.Duration]uint64{slowestSync: 2, 4 * time.Second: 4} {
		onDisks(t, fsync.String(), 3, func(s *sweep, leader *node) {
			voter, candidate := s.except(leader)[0], s.except(leader)[1]
			s.net.Cut(leader.host, voter.host)
			s.wantWrites(time.Second, candidate) // now only it can win
			s.setSync(fsync, voter)
			term := s.term()
			leader.crash()
			s.until("the candidate reports a failure", func() bool {
				return strings.Contains(fmt.Sprint(candidate.replica.Ready()), "elections are failing") && s.hasLogged("election failed")
			})
			s.awaitLeader()
			if s.term() > term+elections {
				s.t.Errorf("%d elections, want at most %d", s.term()-term, elections)
			}
			s.until("the failures are forgotten", func() bool { return candidate.replica.Status().FailedElections == 0 })
		})
	}
}

// TestShortPauseOnSlowDisks checks that a leader is not deposed for a pause that is shorter than an election.
func TestShortPauseOnSlowDisks(t *testing.T) {
	for _, fsync := range []time.Duration{60 * time.Millisecond, 150 * time.Millisecond, slowestSync} {
		onDisks(t, fsync.String(), 3, func(s *sweep, leader *node) {
			s.slowDown(fsync)
			defer s.lockAt(s.nodes...)()
			s.wantTerm(func() {
				for range 10 {
					time.Sleep(5 * time.Second)
					thaw := s.freeze(leader)
					go s.except(leader)[0].beginWrite(1)
					time.Sleep(170 * time.Millisecond)
					thaw()
				}
			})
		})
	}
}

// TestStallOfAQuorum checks that no node is ready during a long stall, that all outlast it, and that leases pause as in an election.
func TestStallOfAQuorum(t *testing.T) {
	for name, size := range map[string]int{"single node": 1, "all": 3, "followers": 3} {
		onDisks(t, name, size, func(s *sweep, leader *node) {
			do := func(args ...string) string {
				answers, err := leader.replica.Do(s.t.Context(), fsm.Client{}, []fsm.Command{{Args: args}})
				if err != nil {
					s.t.Fatal(err)
				}
				return answers[0].Value.Str
			}
			stalled := s.nodes
			s.setSync(time.Millisecond, s.nodes...)
			for lasts := 55 * time.Second; lasts > 15*time.Second; lasts -= 2 * time.Second { // the end of a stall is a race
				leader = s.awaitLeader()
				if name == "followers" {
					stalled = s.except(leader)
				}
				do("set", "door", "alice", "px", "15000")
				resume := s.stall(stalled...)
				time.Sleep(lasts)
				for _, n := range s.nodes {
					if n.replica.Ready() == nil {
						s.t.Errorf("%s is ready", n)
					}
				}
				resume()
				s.ready()
				if do("set", "door", "bob", "nx") == "OK" {
					s.t.Error("the lease has expired while it could not be renewed")
				}
			}
		})
	}
}

// TestLeaderWithAHungDisk checks that the first command that waits has its reply within 2.5 s, at any node of an idle or a busy cluster.
func TestLeaderWithAHungDisk(t *testing.T) {
	for i := range 12 {
		size, busy, waits := 3+i/6*2, i%6 >= 3, i%3
		onDisks(t, fmt.Sprintf("%d nodes, busy %v, client %d", size, busy, waits), size, func(s *sweep, leader *node) {
			s.slowDown(5 * time.Millisecond)
			if busy {
				defer load(3*time.Millisecond, s.nodes...)()
			}
			time.Sleep(time.Second + time.Duration(i)*9*time.Millisecond) // at any time between two ticks
			defer s.stall(leader)()
			s.wantWrites(2500*time.Millisecond, append([]*node{leader}, s.except(leader)...)[waits])
		})
	}
}

// TestSharedStall checks that a stall of all disks causes no election, also if it meets a write that only the leader has yet to finish.
func TestSharedStall(t *testing.T) {
	for _, lasts := range []time.Duration{1500 * time.Millisecond, 2 * time.Second, 2500 * time.Millisecond, 4500 * time.Millisecond} {
		for _, followersAfter := range []time.Duration{0, 5 * time.Millisecond} {
			onDisks(t, fmt.Sprint(lasts, ",", followersAfter), 3, func(s *sweep, leader *node) {
				s.slowDown(time.Millisecond)
				s.wantTerm(func() {
					resumeLeader := s.stall(leader)
					go leader.beginWrite(1)
					time.Sleep(followersAfter)
					resumeFollowers := s.stall(s.except(leader)...)
					time.Sleep(lasts)
					resumeLeader()
					resumeFollowers()
					time.Sleep(10 * time.Second)
				})
			})
		}
	}
}

// TestSlowStorageKeepsTheLeader checks that disks which all become slow at once cause no election, in an idle or a busy cluster.
func TestSlowStorageKeepsTheLeader(t *testing.T) {
	for _, fsync := range []time.Duration{350 * time.Millisecond, 700 * time.Millisecond, 2 * time.Second, 4 * time.Second} {
		for _, busy := range []bool{false, true} {
			onDisks(t, fmt.Sprint(fsync, ", busy ", busy), 3, func(s *sweep, _ *node) {
				if busy {
					defer s.lockAt(s.nodes...)()
				}
				time.Sleep(2 * time.Second)
				s.wantTerm(func() {
					s.setSync(fsync, s.nodes...)
					defer s.lockAt(s.nodes...)()
					time.Sleep(time.Minute)
				})
			})
		}
	}
}

// TestFailoverAfterASlowCommand checks that a late reply after an idle time doesn't delay the next probe of the leader.
func TestFailoverAfterASlowCommand(t *testing.T) {
	for i := range time.Duration(4) {
		idle := time.Second + i*250*time.Millisecond
		onDisks(t, idle.String(), 3, func(s *sweep, leader *node) {
			time.Sleep(idle)
			resume := s.stall(leader)
			defer load(0, s.except(leader)[0])()
			time.Sleep(30 * time.Millisecond)
			s.partition(leader)
			resume()
			time.Sleep(200 * time.Millisecond)
			if s.earlyElections() == 0 {
				s.t.Error("no election has begun after 200 ms")
			}
		})
	}
}

// TestHungLeaderForwards checks that the commands at a leader with a hung disk reach its successor, once each.
func TestHungLeaderForwards(t *testing.T) {
	onDisks(t, "three nodes", 3, func(s *sweep, leader *node) {
		resume := s.stall(leader)
		defer resume()
		for i := range int64(60) {
			began := time.Now()
			answers, err := leader.replica.Do(s.t.Context(), fsm.Client{}, []fsm.Command{{Args: []string{"incr", "c"}}})
			if err != nil || answers[0].Value.Int != i+1 || time.Since(began) > 5*time.Second {
				s.t.Fatalf("increment %d returned %v, %v after %v", i+1, answers, err, time.Since(began))
			}
			if i == 50 {
				role, err := leader.replica.Status().Role, leader.replica.Ready()
				if role != replica.RoleFollower || !strings.Contains(fmt.Sprint(err), "the disk is slow") || leader.replica.IsCurrent() {
					s.t.Errorf("it is a %s and says %v; current: %v", role, err, leader.replica.IsCurrent())
				}
				resume()
			}
			time.Sleep(time.Second)
		}
		s.ready()
		s.alike()
	})
}

// TestFormerLeaderProbesItsSuccessor checks that failover stays early for a node that was served before it had written the leader's term.
func TestFormerLeaderProbesItsSuccessor(t *testing.T) {
	onDisks(t, "three nodes", 3, func(s *sweep, leader *node) {
		resume := s.stall(leader)
		s.wantWrites(5*time.Second, leader)
		resume()
		time.Sleep(10 * time.Second)
		next := s.awaitLeader()
		s.partition(next)
		s.wantWrites(200*time.Millisecond, s.except(next)...)
	})
}

package replica

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/tests/seed"
)

var tokenRuns = flag.Int("token-runs", 8, "number of sequences in TestTokensWithWrongClocks")

// wallAhead returns a wall clock with an offset.
func wallAhead(by time.Duration) func() int64 {
	return func() int64 { return testWall() + by.Microseconds() }
}

// nextToken takes and releases a lock, and returns its token.
func (c *cluster) nextToken() int64 {
	c.t.Helper()
	n := c.nodes[c.leader()]
	do(c.t, n, "set", "door", "v", "nx")
	defer do(c.t, n, "del", "door")
	return do(c.t, n, "lock.token", "door").Int
}

// TestTokensWithWrongClocks checks that tokens rise (promise 3) through random sequences of elections, full stops, backups and restores.
// A minority of the clocks is wrong by a second to a year, but not that of the restoring machine.
func TestTokensWithWrongClocks(t *testing.T) {
	first := seed.New(t, 0)
	for run := range uint64(*tokenRuns) {
		runInVirtualTime(t, fmt.Sprint("seed ", first+run), func(t *testing.T) {
			s := &clockSequence{random: rand.New(rand.NewPCG(first+run, 0))}
			s.cluster = planCluster(t, 3+2*s.random.IntN(2))
			s.drawClocks()
			s.startAll()
			s.backUp()
			steps := []func(){s.transfer, s.transfer, s.killLeader, s.fullStop, s.backUp, s.restore, s.addKey}
			for range 6 {
				s.checkToken()
				steps[s.random.IntN(len(steps))]()
			}
			s.checkToken()
			s.restore()
			s.checkToken()
		})
	}
}

// clockSequence is one run of TestTokensWithWrongClocks.
type clockSequence struct {
	*cluster
	random  *rand.Rand
	right   int // a node with a right clock
	backups []string
	last    int64 // token
}

// drawClocks chooses the wrong clocks for the next start.
func (s *clockSequence) drawClocks() {
	for rank, i := range s.random.Perm(len(s.cfgs)) {
		if rank >= len(s.cfgs)/2 {
			s.cfgs[i].Wall, s.right = testWall, i
			continue
		}
		seconds := math.Pow(365*24*3600, s.random.Float64()) * float64(1-2*s.random.IntN(2))
		s.cfgs[i].Wall = wallAhead(time.Duration(seconds * 1e9))
	}
}

func (s *clockSequence) checkToken() {
	token := s.nextToken()
	if token <= s.last {
		s.t.Fatalf("token %d after %d", token, s.last)
	}
	s.last = token
}

func (s *clockSequence) startAll() {
	for i, n := range s.nodes {
		if n == nil {
			s.start(i)
		}
	}
	s.ready()
	for _, n := range s.nodes {
		eventually(s.t, time.Minute, "all nodes vote", n.members.HasVote)
	}
}

// stopAll stops the cluster for 1 to 100 s of virtual time, during which other clocks go wrong.
func (s *clockSequence) stopAll() {
	for i := range s.nodes {
		s.kill(i)
	}
	time.Sleep(time.Duration(1+s.random.IntN(100)) * time.Second)
	synctest.Wait() // for the last goroutines of the stopped nodes
	s.drawClocks()
}

func (s *clockSequence) transfer() {
	to := s.cfgs[s.random.IntN(len(s.cfgs))].NodeID
	eventually(s.t, time.Minute, "a transfer to "+to, func() bool {
		_, err := s.nodes[s.leader()].TransferLeadership(s.t.Context(), to)
		return err == nil
	})
}

func (s *clockSequence) killLeader() {
	s.kill(s.leader())
	s.checkToken()
	s.startAll()
}

// fullStop restarts a bare quorum first, in which the wrong clocks may be the majority.
func (s *clockSequence) fullStop() {
	s.stopAll()
	for _, i := range s.random.Perm(len(s.nodes))[:len(s.nodes)/2+1] {
		s.start(i)
	}
	s.checkToken()
	s.startAll()
}

// addKey ends the time in which the cluster is empty, and so accepts jumps of its clocks.
func (s *clockSequence) addKey() { do(s.t, s.nodes[s.leader()], "set", "key", "v") }

func (s *clockSequence) backUp() { s.backups = append(s.backups, saveBackup(s.t, s.nodes[s.leader()])) }

func (s *clockSequence) restore() {
	s.stopAll()
	for i := range s.cfgs {
		s.cfgs[i].Dir = s.t.TempDir()
	}
	if _, err := RestoreBackup(s.backups[s.random.IntN(len(s.backups))], s.cfgs[s.right], 0); err != nil {
		s.t.Fatal(err)
	}
	s.startAll()
}

// TestTokensOfOldDisksWithASlowClock checks that old disks raise their tokens before the first grant if the slow clock is behind their
// log, and otherwise as soon as a quorum of right clocks runs.
func TestTokensOfOldDisksWithASlowClock(t *testing.T) {
	const age = time.Minute // of the copies
	for _, lag := range []time.Duration{age / 2, 2 * age, time.Hour, 20 * 365 * 24 * time.Hour} {
		runInVirtualTime(t, lag.String(), func(t *testing.T) {
			c := newCluster(t, 3)
			old := []string{c.copyData(0), c.copyData(1), c.copyData(2)}
			time.Sleep(age) // virtual
			if _, err := c.nodes[0].TransferLeadership(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
			last := c.nextToken()
			for i := range c.nodes {
				c.kill(i)
				c.cfgs[i].Dir = old[i]
			}
			c.cfgs[0].Wall = wallAhead(-lag)
			c.start(0)
			c.start(1)
			if token := c.nextToken(); lag > age && token <= last {
				t.Errorf("token %d after %d", token, last)
			}
			c.start(2)
			eventually(t, 3*time.Second, "a higher token", func() bool { return c.nextToken() > last })
		})
	}
}

// TestTokenFloorOfOneInitialMember checks that the median of the clocks doesn't outvote a floor that only one node has.
func TestTokenFloorOfOneInitialMember(t *testing.T) {
	const floor = 90_000_000_000_000
	for i := range 3 {
		runInVirtualTime(t, fmt.Sprint("node ", i), func(t *testing.T) {
			c := planCluster(t, 3)
			c.cfgs[i].TokenFloor = floor
			for i := range c.nodes {
				c.start(i)
			}
			if token := c.nextToken(); token <= floor {
				t.Errorf("the first token is %d", token)
			}
		})
	}
}

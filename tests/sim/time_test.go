package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/internal/belief"
)

// trueTime is the time of a right wall clock. A bubble begins in 2000.
func trueTime() time.Time { return time.Now().AddDate(30, 0, 0) }

// TestTimeUnderFaults checks TIME on a quiet cluster that stores a key. The clocks differ by up to 80 ms. With an even seed, one clock also
// jumps.
func TestTimeUnderFaults(t *testing.T) {
	bubble.Parallel(t)
	eachSeed(t, (*runs+1)/2, func(t *testing.T, s uint64) { bubble.Test(t, func(t *testing.T) { timeRun(t, s) }) }, 70, 80, 3822993556)
}

func timeRun(t *testing.T, s uint64) {
	rng := rand.New(rand.NewPCG(s, 0))
	c := newCluster(t, rng)
	c.chooseSettings(s)
	for _, n := range c.nodes {
		n.wallJump.Store(rng.Int64N(int64(80 * time.Millisecond)))
	}
	c.start()
	defer c.stop()
	c.do("SET", "key", "without a TTL")
	times := belief.Times{Now: trueTime}
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	for i, n := range c.nodes {
		clients.Go(func() {
			conn := c.redis(fmt.Sprintf("10.0.1.%d", i+1), n)
			defer conn.Close()
			for round := 1; ctx.Err() == nil; round++ {
				times.Check(func() (time.Time, error) { return askTime(ctx, conn, round%200 == 0) })
				time.Sleep(time.Duration(50+7*i) * time.Millisecond)
			}
		})
	}
	f := &faults{c: c, rng: rand.New(rand.NewPCG(s, 1000))}
	// Over a slow link a follower learns the cluster time only within the round trip. If it leads before its next exact sample, TIME may
	// go back by the difference between the clocks, as docs/safety.md says. So the next fault waits for that sample.
	slow := func(n *node) {
		f.slow(n)
		time.Sleep(1500 * time.Millisecond)
	}
	kinds := []func(*node){f.partition, f.oneWay, f.crash, f.handover, slow, f.reset, f.reject, f.restart, f.lostQuorum, f.fullStop}
	if s%2 == 0 {
		// After a full stop a wrong clock is outvoted only by both others: see TestFullStopWithTwoClocksThatDiffer. So the next fault
		// must wait until all three nodes serve.
		kinds[len(kinds)-1] = func(n *node) {
			f.fullStop(n)
			c.ready()
		}
		f.wallJump(c.nodes[0])
		kinds = append(kinds, func(*node) { f.wallJump(c.nodes[0]) })
	}
	f.runKinds(runTime, kinds)
	c.ready()
	f.rest(1000, 2000)
	cancel()
	clients.Wait()
	replies, worst, err := times.Result()
	t.Logf("%d replies, off by at most %v", replies, worst)
	if err != nil || replies < 20 {
		t.Errorf("%d replies: %v", replies, err)
	}
}

func askTime(ctx context.Context, conn *redis.Client, inScript bool) (time.Time, error) {
	if !inScript {
		return conn.Time(ctx).Result()
	}
	micros, err := conn.Eval(ctx, "local t = redis.call('time') return t[1] * 1e6 + t[2]", nil).Int64()
	return time.UnixMicro(micros), err
}

// do sends a command to the last node.
func (c *cluster) do(args ...any) *redis.Cmd {
	c.t.Helper()
	conn := c.redis("10.0.1.9", c.nodes[len(c.nodes)-1])
	defer conn.Close()
	cmd := conn.Do(c.t.Context(), args...)
	if cmd.Err() != nil {
		c.t.Fatal(cmd)
	}
	return cmd
}

// wantTime fails the test unless TIME is ahead of true time by want, within 200 ms.
func (c *cluster) wantTime(when string, want time.Duration) {
	c.t.Helper()
	got, _ := c.do("TIME").Int64Slice()
	if off := time.Unix(got[0], got[1]*1000).Sub(trueTime()); (off - want).Abs() > 200*time.Millisecond {
		c.t.Errorf("%s: TIME is off by %v, want %v", when, off, want)
	}
}

// wantOffset fails the test unless the leader reports a node's clock offset, within 200 ms.
func (c *cluster) wantOffset(n *node, want time.Duration) {
	c.t.Helper()
	if m := c.leader().replica.Status().Members[n.seat-1]; !m.HasClockOffset || (m.ClockOffset-want).Abs() > 200*time.Millisecond {
		c.t.Errorf("the offset of %s is %v (known: %v), want %v", n.id, m.ClockOffset, m.HasClockOffset, want)
	}
}

// setClocks sets the wall clocks of nodes ahead of true time, and lets time pass.
func setClocks(ahead, pass time.Duration, nodes ...*node) {
	for _, n := range nodes {
		n.wallJump.Store(int64(ahead))
	}
	time.Sleep(pass)
}

const years = 5 * 365 * 24 * time.Hour

// withLock runs a scenario on a cluster of a size, and checks that it shortens no lease.
func withLock(t *testing.T, size int, scenario func(*cluster)) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, rand.New(rand.NewPCG(1, 0)))
		c.nodes = c.nodes[:size]
		c.start()
		defer c.stop()
		began := time.Now()
		c.do("SET", "door", "alice", "EX", 1000)
		scenario(c)
		if left, _ := c.do("TTL", "door").Int(); float64(left) < 999-time.Since(began).Seconds() {
			t.Errorf("after %v a lease of 1000 s has %d s left", time.Since(began), left)
		}
	})
}

func TestOneWrongClockMovesNothing(t *testing.T) {
	for _, wrong := range []time.Duration{years, -time.Hour} {
		withLock(t, 3, func(c *cluster) {
			n := c.leader()
			setClocks(wrong, time.Minute, n)
			c.wantTime("under a leader with a wrong clock", 0)
			c.wantOffset(n, wrong)
			c.outage(time.Minute, c.nodes...)
			c.wantTime("after a full stop", 0)
			c.ready()
			if _, err := n.replica.TransferLeadership(c.t.Context(), n.id); err != nil && c.leader() != n {
				c.t.Fatal(err)
			}
			c.do("DEL", "door")
			time.Sleep(2 * time.Second)
			c.wantTime("without keys", 0)
			c.do("SET", "door", "alice", "EX", 1000)
		})
	}
}

// The followers can elect another leader as soon as they have confirmed a read. If its clock is behind, its TIME stands still. So the
// reply must not include the time that the confirmation takes to reach the old leader.
func TestTimeIsReadBeforeConfirmation(t *testing.T) {
	const delay = 40 * time.Millisecond
	withLock(t, 3, func(c *cluster) {
		leader := c.leader()
		conn := c.redis("10.0.1.1", leader)
		defer conn.Close()
		for _, n := range c.nodes {
			c.net.Delay(n.host, leader.host, delay)
		}
		got, err := conn.Time(c.t.Context()).Result()
		confirmed := trueTime().Add(-delay)
		if late := got.Sub(confirmed); err != nil || late > delay/10 { // the monotonic clocks drift
			c.t.Errorf("TIME is %v after the followers' confirmation, error: %v", late, err)
		}
	})
}

// After a full stop, two nodes can't tell which of their clocks is wrong. TIME may lag then, but must not run ahead.
func TestFullStopWithTwoClocksThatDiffer(t *testing.T) {
	for wrong, want := range map[time.Duration]time.Duration{years: 0, -30 * time.Second: -30 * time.Second} {
		withLock(t, 3, func(c *cluster) {
			c.nodes[0].crash()
			setClocks(wrong, 0, c.nodes[1])
			c.outage(time.Minute, c.nodes[1:]...)
			c.until("a node is ready", func() bool { return c.nodes[2].replica.Ready() == nil })
			c.wantTime("with two nodes", want)
			c.nodes[0].start()
			c.ready()
			time.Sleep(time.Second)
			c.wantTime("with three nodes", 0)
		})
	}
}

func TestAllClocksAreWrong(t *testing.T) {
	testenv.Long(t)
	for name, scenario := range map[string]func(*cluster){
		"a jump is resisted until a rolling restart": func(c *cluster) {
			setClocks(time.Hour, 50*time.Second, c.nodes...)
			c.wantTime("after the jump", time.Second/2)
			c.wantOffset(c.nodes[0], time.Hour-time.Second/2)
			for _, n := range c.nodes {
				c.outage(0, n)
				c.ready()
			}
			time.Sleep(time.Second)
			c.wantTime("after the restarts", time.Hour)
			c.wantOffset(c.nodes[0], 0)
		},
		"a start years ahead": func(c *cluster) {
			setClocks(years, 0, c.nodes...)
			c.outage(0, c.nodes...)
			c.wantTime("after the start", years)
			setClocks(0, 12*time.Second, c.nodes...)
			c.wantTime("after the correction", 0)
			c.do("SET", "other", "bob", "NX", "PXAT", trueTime().UnixMilli()+500)
		},
		"a start years ahead, and a right one": func(c *cluster) {
			for _, ahead := range []time.Duration{years, 0} {
				setClocks(ahead, 0, c.nodes...)
				c.outage(0, c.nodes...)
				c.wantTime("after the start", ahead)
				c.do("INCR", "starts")
			}
		},
		"a start before the clock is set": func(c *cluster) {
			setClocks(-10*years, 0, c.nodes...)
			c.outage(0, c.nodes...)
			time.Sleep(11 * time.Minute)
			setClocks(0, 2*time.Second, c.nodes...)
			c.wantTime("after the correction", 0)
		},
		"a start before NTP has corrected the clock": func(c *cluster) {
			setClocks(-time.Minute, 0, c.nodes...)
			c.outage(2*time.Minute, c.nodes...)
			time.Sleep(5 * time.Second)
			if err := c.leader().replica.Handover(c.t.Context()); err != nil {
				c.t.Fatal(err)
			}
			setClocks(0, 2*time.Second, c.nodes...)
			c.wantTime("after the correction", 0)
			time.Sleep(10 * time.Minute)
			setClocks(time.Hour, 5*time.Second, c.nodes...)
			c.wantTime("after a later jump", 0)
		},
		"a jump back and its correction": func(c *cluster) {
			setClocks(-time.Hour, 5*time.Second, c.nodes...)
			c.wantTime("soon after the jump", 0)
			time.Sleep(time.Minute)
			setClocks(0, 2*time.Second, c.nodes...)
			c.wantTime("after the correction", 0)
		},
		"a jump without keys": func(c *cluster) {
			c.do("DEL", "door")
			setClocks(time.Hour, 1100*time.Millisecond, c.nodes...)
			c.do("SET", "door", "alice", "EX", 1000)
			time.Sleep(2 * time.Second)
			c.wantTime("after the next key", time.Hour)
		},
	} {
		t.Run(name+"/1", func(t *testing.T) { withLock(t, 1, scenario) })
		t.Run(name+"/3", func(t *testing.T) { withLock(t, 3, scenario) })
	}
}

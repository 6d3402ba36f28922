package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
	"github.com/redfence/redfence/tests/seed"
)

const smallMTU = 1400

// withRoles runs a test on three nodes, of which n1 leads by its priority.
func withRoles(t *testing.T, roundTrip time.Duration, run func(c *cluster, leader *node, followers []*node)) {
	bubble.Test(t, func(t *testing.T) {
		c := newCluster(t, rand.New(rand.NewPCG(1, 0)))
		c.roundTrip, c.nodes[0].priority = roundTrip, 1
		c.start()
		defer c.stop()
		c.until("n1 leads", func() bool { return c.leader() == c.nodes[0] })
		time.Sleep(3 * time.Second)
		c.ready()
		run(c, c.nodes[0], c.nodes[1:])
	})
}

// write sets a key to a value of a size, and returns the error.
func (n *node) write(size int, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, err := n.replica.Do(ctx, fsm.Client{}, []fsm.Command{{Args: []string{"set", "filler", strings.Repeat("x", size)}}})
	return err
}

// load writes at some nodes until stop is called.
func load(pause time.Duration, nodes ...*node) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var writers sync.WaitGroup
	for _, n := range nodes {
		writers.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(pause) {
				_ = n.write(1, time.Second) // it fails during a fault
			}
		})
	}
	return func() { cancel(); writers.Wait() }
}

func (c *cluster) setMTU(n *node, mtu int) {
	for _, o := range c.nodes {
		c.net.SetMTU(n.host, o.host, mtu)
		c.net.SetMTU(o.host, n.host, mtu)
	}
}

// firewall drops all that the other nodes send to a node's port. Its own connections work.
func (c *cluster) firewall(n *node, drops bool) {
	for _, o := range c.nodes {
		c.net.Block(o.host, n.host, drops)
	}
}

func (c *cluster) wantWrites(within time.Duration, nodes ...*node) {
	c.t.Helper()
	began := time.Now()
	for _, n := range nodes {
		if err := n.write(1, within); err != nil || time.Since(began) > within {
			c.t.Fatalf("a write at %s returned %v after %v, want success within %v", n.id, err, time.Since(began), within)
		}
	}
}

// wantTerm checks that no node begins a term while a function runs.
func (c *cluster) wantTerm(during func()) {
	c.t.Helper()
	before := c.term()
	during()
	if c.term() != before {
		c.t.Errorf("term %d became %d", before, c.term())
	}
}

// term returns the newest term of the nodes that run.
func (c *cluster) term() (term uint64) {
	for _, n := range c.nodes {
		if n.replica != nil {
			term = max(term, n.replica.Status().Term)
		}
	}
	return term
}

// TestStalledLeaderIsReplaced checks that a leader which sends heartbeats, but commits nothing for the others, is replaced wherever the
// work waits, and that its priority doesn't bring it back.
func TestStalledLeaderIsReplaced(t *testing.T) {
	for name, fault := range map[string]func(*cluster, *node){
		"MTU":            func(c *cluster, l *node) { c.setMTU(l, smallMTU); _ = l.write(4000, 5*time.Second) },
		"firewall, idle": func(c *cluster, l *node) { c.firewall(l, true); time.Sleep(7 * time.Second) },
		"firewall, a read": func(c *cluster, l *node) {
			c.firewall(l, true)
			began := time.Now()
			_, err := c.nodes[1].replica.Do(c.t.Context(), fsm.Client{}, []fsm.Command{{Args: []string{"get", "filler"}}})
			if err != nil || time.Since(began) > 3*time.Second {
				c.t.Errorf("the read returned %v after %v", err, time.Since(began))
			}
		},
		"firewall, busy": func(c *cluster, l *node) {
			defer load(time.Millisecond, c.nodes...)()
			c.firewall(l, true)
			time.Sleep(4 * time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withRoles(t, time.Millisecond, func(c *cluster, leader *node, followers []*node) {
				fault(c, leader)
				c.wantWrites(100*time.Millisecond, followers...)
				c.wantTerm(func() { time.Sleep(90 * time.Second) })
				c.setMTU(leader, 0)
				c.firewall(leader, false)
				c.until("n1 leads again", func() bool { return c.leader() == leader })
			})
		})
	}
}

// TestFormerLeaderIsNotReady checks that an election doesn't restart the time after which a node with stuck commands is not ready.
func TestFormerLeaderIsNotReady(t *testing.T) {
	withRoles(t, time.Millisecond, func(c *cluster, leader *node, followers []*node) {
		c.setMTU(leader, smallMTU)
		_ = leader.write(4000, 4400*time.Millisecond)
		c.wantWrites(100*time.Millisecond, followers...)
		if leader.replica.Ready() == nil {
			c.t.Error("the former leader is ready")
		}
	})
}

// TestFollowerWithABrokenLink checks that only that follower is not ready, that the leader stays, and that it names the link.
func TestFollowerWithABrokenLink(t *testing.T) {
	for want, fault := range map[string]func(c *cluster, l, f *node){
		"n1 -> n3 carries heartbeats but no entries": func(c *cluster, l, f *node) { c.setMTU(f, smallMTU); _ = l.write(4000, time.Second) },
		"n1 -> n3 is broken":                         func(c *cluster, _, f *node) { c.firewall(f, true) },
		"n3 -> n1 is broken":                         func(c *cluster, l, f *node) { c.net.Block(f.host, l.host, true) },
	} {
		t.Run(want, func(t *testing.T) {
			withRoles(t, time.Millisecond, func(c *cluster, leader *node, followers []*node) {
				faultOf := func(i int) string { return leader.replica.Status().Members[i].Fault }
				c.wantTerm(func() {
					fault(c, leader, followers[1])
					time.Sleep(7 * time.Second)
					for range 100 {
						for i, n := range c.nodes {
							if err := n.replica.Ready(); (err != nil) != (i == 2) || (faultOf(i) != "") != (i == 2) || !strings.Contains(faultOf(2), want) {
								c.t.Fatalf("%s says %v; the leader says %q of it, and %q of n3", n.id, err, faultOf(i), faultOf(2))
							}
						}
						time.Sleep(300 * time.Millisecond)
					}
				})
				c.setMTU(followers[1], 0)
				c.firewall(followers[1], false)
				c.firewall(leader, false)
				c.ready()
				c.until("the fault is gone", func() bool { return faultOf(2) == "" })
			})
		})
	}
}

// TestStuckFollowerRefuses checks that commands don't queue behind one that its link can't carry, and that the follower recovers.
func TestStuckFollowerRefuses(t *testing.T) {
	withRoles(t, time.Millisecond, func(c *cluster, leader *node, followers []*node) {
		f := followers[0]
		c.net.SetMTU(f.host, leader.host, smallMTU)
		if err := f.write(4000, 6*time.Second); !errors.Is(err, replica.ErrUnknownOutcome) {
			c.t.Errorf("the command that was sent returned %v", err)
		}
		began := time.Now()
		if err := f.write(1, time.Second); !errors.Is(err, replica.ErrNoLeader) || time.Since(began) > 0 || f.replica.Ready() == nil {
			c.t.Errorf("the next one returned %v after %v; the node says %v", err, time.Since(began), f.replica.Ready())
		}
		c.ready()
		c.wantWrites(time.Second, f)
	})
}

// TestAllLinksDropLargePackets checks that no node is ready, and that no election begins, since none would help.
func TestAllLinksDropLargePackets(t *testing.T) {
	withRoles(t, time.Millisecond, func(c *cluster, leader *node, _ []*node) {
		c.wantTerm(func() {
			for _, n := range c.nodes {
				c.setMTU(n, smallMTU)
			}
			_ = leader.write(4000, 5*time.Second)
			for range 100 {
				if i := slices.IndexFunc(c.nodes, func(n *node) bool { return n.replica.Ready() == nil }); i >= 0 {
					c.t.Fatalf("%s is ready", c.nodes[i].id)
				}
				time.Sleep(300 * time.Millisecond)
			}
		})
	})
}

// TestHungLeaderIsReplacedEarly checks the failover while a command waits at either follower.
func TestHungLeaderIsReplacedEarly(t *testing.T) {
	for waits := range 2 {
		t.Run(fmt.Sprint("follower ", waits), func(t *testing.T) {
			withRoles(t, time.Millisecond, func(c *cluster, leader *node, followers []*node) {
				for _, f := range followers {
					c.net.Cut(leader.host, f.host)
					c.net.Cut(f.host, leader.host)
				}
				c.wantWrites(200*time.Millisecond, followers[waits], followers[1-waits])
			})
		})
	}
}

// TestDistantLeaderStays checks that timeouts grow with the round trip: one of 150 ms with jitter causes no election.
func TestDistantLeaderStays(t *testing.T) {
	withRoles(t, 150*time.Millisecond, func(c *cluster, _ *node, _ []*node) {
		defer load(100*time.Millisecond, c.nodes...)()
		rng := rand.New(rand.NewPCG(seed.New(c.t, *seedFlag), 0))
		c.wantTerm(func() {
			for range 1200 {
				c.net.Delay(c.nodes[rng.IntN(3)].host, c.nodes[rng.IntN(3)].host, time.Duration(50+rng.IntN(50))*time.Millisecond)
				time.Sleep(50 * time.Millisecond)
			}
		})
	})
}

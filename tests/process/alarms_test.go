package process_test

import (
	"context"
	"flag"
	"os/exec"
	"strings"
	"testing"

	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

var alarmRounds = flag.Int("alarms", 1, "how often each harmless event comes that a mistake with a disk could be taken for")

// harmless are events after which each node must serve again, on the data that it has.
var harmless = map[string]func(*testing.T, *process.Cluster, *process.Node){
	"kill-and-start-at-once": func(_ *testing.T, _ *process.Cluster, n *process.Node) {
		n.Kill()
		n.Start()
	},
	"kill-during-start": func(_ *testing.T, _ *process.Cluster, n *process.Node) {
		for range 5 {
			n.Kill()
			n.Start()
		}
	},
	"kill-all-and-start": func(_ *testing.T, c *process.Cluster, _ *process.Node) {
		for _, n := range c.Nodes {
			n.Kill()
		}
		for _, n := range c.Nodes {
			n.Start()
		}
	},
	"move-to-another-address": func(t *testing.T, c *process.Cluster, n *process.Node) {
		n.Kill()
		n.Raft = freeport.Addrs(t, 1)[0]
		n.Args = append(n.Args, "--raft-advertise", n.Raft)
		n.Start()
	},
	// The --cluster lines of the others still have the old addresses.
	"swap-addresses": func(t *testing.T, c *process.Cluster, n *process.Node) {
		other := c.Others(n)[0]
		n.Kill()
		other.Kill()
		n.Raft, other.Raft = other.Raft, n.Raft
		for _, m := range []*process.Node{n, other} {
			m.Args = append(m.Args, "--raft-advertise", m.Raft)
			m.Start()
		}
	},
	"stop-and-continue": func(t *testing.T, c *process.Cluster, n *process.Node) {
		n.Stop()
		firstSuccess(t, c.Others(n)[0])
		n.Continue()
		n.Kill()
		n.Start()
	},
}

// TestHarmlessEvents: no node takes what happens to it for a mistake with its disk, and stops to serve.
func TestHarmlessEvents(t *testing.T) {
	for name, event := range harmless {
		for _, born := range []string{"cluster", "join"} {
			t.Run(name+"/"+born, func(t *testing.T) {
				t.Parallel()
				c := newGrown(t, born)
				for round := range *alarmRounds {
					n := c.Nodes[round%3]
					if round%2 == 0 {
						n = c.Leader()
					}
					stop := load(t, c.Others(n)[round%2])
					event(t, c, n)
					c.Ready()
					stop()
				}
				noAlarm(t, c)
			})
		}
	}
}

// newGrown starts a cluster of three nodes that began together, or with one that the others joined.
func newGrown(t *testing.T, born string) *process.Cluster {
	c := process.New(t, 3)
	for i, n := range c.Nodes {
		if born == "join" {
			n.Args = nil
			if i > 0 {
				n.Args = []string{"--join", c.Nodes[0].Raft}
			}
		}
		n.Start()
		if born == "join" {
			n.Ready()
		}
	}
	c.Ready()
	return c
}

func noAlarm(t *testing.T, c *process.Cluster) {
	t.Helper()
	for _, n := range c.Nodes {
		if log := n.Log(); strings.Contains(log, "node halted") {
			t.Errorf("%s was told to stop: %s", n.ID, log[strings.Index(log, "node halted"):])
		}
	}
}

// TestLeaderCutOffRestarts: a node that is cut off from the others, and starts again meanwhile, serves when it reaches them.
func TestLeaderCutOffRestarts(t *testing.T) {
	t.Parallel()
	c, nw := process.StartApart(t, 3)
	for range *alarmRounds {
		n := c.Leader()
		nw.Isolate(n, c.Others(n))
		firstSuccess(t, c.Others(n)[0])
		n.Kill()
		n.Start()
		firstSuccess(t, c.Others(n)[1])
		nw.Heal()
		c.Ready()
	}
	noAlarm(t, c)
}

// TestRestartsOnASlowDisk: the nodes write little in a second, and start again and again.
func TestRestartsOnASlowDisk(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	for round := range *alarmRounds {
		n := c.Nodes[round%3]
		n.Kill()
		n.Start()
		slowDisk(t, n, 4<<20)
		c.Ready()
	}
	noAlarm(t, c)
}

// TestRemovedNodeDisturbsNobody: a node that was taken out starts again, and so do the others.
func TestRemovedNodeDisturbsNobody(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	for range *alarmRounds {
		gone := c.Others(c.Leader())[0]
		gone.Kill()
		if out, err := exec.Command(process.Binary(t), "remove", gone.ID, "--addr", c.Leader().Client).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		gone.Start()
		for _, n := range c.Others(gone) {
			n.Kill()
			n.Start()
			n.Ready()
		}
		process.Until(t, "the removed node says so", func() bool { return strings.Contains(gone.Log(), "not a member") })
		gone.Kill()
		gone.Dir = t.TempDir()
		gone.Start()
		c.Ready()
	}
	noAlarm(t, c)
}

// TestLeftOverOfAnotherCluster: a node of an abandoned cluster still dials an address where another cluster lives now.
func TestLeftOverOfAnotherCluster(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1, 3} {
		old := process.Start(t, 3)
		for _, n := range old.Nodes[:2] {
			n.Kill()
		}
		next := process.New(t, size)
		next.Nodes[0].Raft = old.Nodes[0].Raft
		if size > 1 {
			next.Nodes[1].Raft = old.Nodes[1].Raft
			for _, n := range next.Nodes {
				n.Args = []string{"--cluster", "n1=" + next.Nodes[0].Raft + ",n2=" + next.Nodes[1].Raft + ",n3=" + next.Nodes[2].Raft}
			}
		}
		for _, n := range next.Nodes {
			n.Start()
		}
		next.Ready()
		for range *alarmRounds {
			old.Nodes[2].Kill()
			old.Nodes[2].Start()
			process.Until(t, "the old node is refused", func() bool { return strings.Contains(old.Nodes[2].Log(), "refused this node") })
			next.Nodes[0].Kill()
			next.Nodes[0].Start()
			next.Ready()
			if err := next.Nodes[0].Redis().Set(context.Background(), "x", 1, 0).Err(); err != nil {
				t.Error(err)
			}
		}
		noAlarm(t, next)
	}
}

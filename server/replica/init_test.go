package replica

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/internal/wire"
)

func awaitInit(cfg *Config) { cfg.AwaitsInit = true }

// wantWaiting checks that no running node enters a cluster within a minute, and that each says why.
func (c *cluster) wantWaiting() {
	c.t.Helper()
	time.Sleep(time.Minute)
	synctest.Wait()
	for _, n := range c.nodes {
		if why := fmt.Sprint(n.Ready()); n.self.Get().Cluster != "" || !strings.Contains(why, "run redfence cluster init") {
			c.t.Fatalf("%s has the cluster %q: %s", n.cfg.NodeID, n.self.Get().Cluster, why)
		}
	}
}

func wantInitRefused(t *testing.T, n *Node, reason string) {
	t.Helper()
	if created, err := n.Init(t.Context()); created || !strings.Contains(fmt.Sprint(err), reason) {
		t.Fatalf("got %v, %v, want a refusal with %q", created, err, reason)
	}
}

func TestEmptyNodesWaitForInit(t *testing.T) { inVirtualTime(t, testEmptyNodesWaitForInit) }

func testEmptyNodesWaitForInit(t *testing.T) {
	c := planCluster(t, 3, awaitInit)
	c.cfgs[0].AwaitsInit = false // the first node doesn't decide for the others
	c.start(0)
	wantInitRefused(t, c.start(1), "all nodes of --cluster must answer")
	c.start(2)
	c.wantWaiting() // the refused call permits nothing later

	var calls sync.WaitGroup
	created := make([]bool, len(c.nodes))
	for i, n := range c.nodes {
		calls.Go(func() { created[i], _ = n.Init(t.Context()) })
	}
	calls.Wait()
	if n := len(slices.DeleteFunc(created, func(yes bool) bool { return !yes })); n != 1 {
		t.Errorf("%d calls have created a cluster", n)
	}
	c.ready()
	wantReply(t, do(t, c.nodes[2], "incr", "c"), reply.Integer(1))
	for _, n := range c.nodes {
		if created, err := n.Init(t.Context()); created || err != nil {
			t.Errorf("a repeat at %s: %v, %v", n.cfg.NodeID, created, err)
		}
	}

	// One wiped member rejoins by itself.
	c.stop(0)
	c.wipe(0)
	c.start(0)
	c.ready()
	wantReply(t, do(t, c.nodes[0], "incr", "c"), reply.Integer(2))

	for i := range 2 {
		c.stop(i)
		c.wipe(i)
	}
	c.start(0)
	wantInitRefused(t, c.start(1), "node n3 has data")
	wantInitRefused(t, c.nodes[2], "the cluster exists, but can't serve")

	c.stop(2)
	c.wipe(2)
	c.start(2)
	c.wantWaiting()
}

// TestInitAnswersWithinItsCallersTimeout: the command must learn that the cluster exists, however long a node waits for a leader.
func TestInitAnswersWithinItsCallersTimeout(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := planCluster(t, 2, func(cfg *Config) { cfg.NoLeaderWait = time.Minute })
		c.start(0)
		c.start(1)
		c.ready()
		c.stop(1)
		began := time.Now()
		wantInitRefused(t, c.nodes[0], "the cluster exists, but can't serve")
		if took := time.Since(began); took > time.Minute+time.Second {
			t.Errorf("the answer took %v", took)
		}
	})
}

// TestInitWaitsForTheFirstLeader cuts the nodes off from each other between the bootstrap and the election, for longer than NoLeaderWait.
func TestInitWaitsForTheFirstLeader(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := planCluster(t, 2, awaitInit, onOwnHost(t))
		c.cfgs[0].OnMembersChanged = func(event, _, _ string) {
			if event == "cluster.create" {
				networkOf(t).Isolate("n1")
				time.AfterFunc(30*time.Second, func() { networkOf(t).Rejoin("n1") })
			}
		}
		c.start(1)
		if created, err := c.start(0).Init(t.Context()); !created || err != nil {
			t.Errorf("got %v, %v", created, err)
		}
	})
}

func TestInitNamesAnOlderNode(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := planCluster(t, 2, awaitInit)
		c.cfgs[0].testVersion = wire.Latest - 1
		c.start(0)
		reason := "node n1 has an older version"
		if c.cfgs[0].testVersion < wire.Oldest {
			reason = wire.UpgradeSteps
		}
		wantInitRefused(t, c.start(1), reason)
	})
}

func TestChangesOfMembersAreReported(t *testing.T) { inVirtualTime(t, testChangesOfMembersAreReported) }

func testChangesOfMembersAreReported(t *testing.T) {
	events := make(chan string, 10)
	c := planCluster(t, 3, awaitInit, func(cfg *Config) {
		cfg.OnMembersChanged = func(event, object, _ string) { events <- event + " " + object }
	})
	for i := range c.nodes {
		c.start(i)
	}
	if _, err := c.nodes[1].Init(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.ready()
	c.stop(2)
	c.wipe(2)
	ready(t, c.start(2))
	c.join("n4")
	for _, want := range []string{"cluster.create " + c.nodes[0].Status().Cluster, "member.replace n3", "member.add n4"} {
		if got := <-events; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

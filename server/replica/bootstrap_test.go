package replica

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
)

// TestInterruptedBootstrap checks that a bootstrap that was interrupted after some nodes had agreed goes on with the same
// cluster id.
func TestInterruptedBootstrap(t *testing.T) { inVirtualTime(t, testInterruptedBootstrap) }

func testInterruptedBootstrap(t *testing.T) {
	c := planCluster(t, 3)
	n := c.start(0)
	members := map[string]peers.Record{}
	for i := range c.nodes {
		members[c.cfgs[i].NodeID] = peers.Record{Disk: "not yet known", Raft: c.cfgs[i].RaftListen}
	}
	members["n1"] = peers.Record{Disk: n.self.Get().Disk, Raft: n.RaftAddr()}
	if refused := request(t, n, map[string]any{"Op": "prepare", "Speaks": wire.Latest, "Cluster": "chosen", "Seats": 3, "Founders": members}); refused != "" {
		t.Fatal(refused)
	}
	c.stop(0)
	for i := range c.nodes {
		c.start(i)
	}
	c.ready()
	for _, n := range c.nodes {
		if got := n.Status().Cluster; got != "chosen" {
			t.Fatalf("%s is in cluster %q", n.cfg.NodeID, got)
		}
	}
	wantReply(t, do(t, c.nodes[2], "incr", "c"), reply.Integer(1))
}

// TestCrashDuringBootstrap checks that a bootstrap goes on after a crash during the first writes to the log.
func TestCrashDuringBootstrap(t *testing.T) { inVirtualTime(t, testCrashDuringBootstrap) }

func testCrashDuringBootstrap(t *testing.T) {
	cfg := testConfig(t, "n1", t.TempDir())
	d, err := storage.OpenDirectory(cfg.Dir)
	if err != nil {
		t.Fatal(err)
	}
	full := cfg
	full.setDefaults()
	ids, err := peers.OpenSelf(d, peers.Settings{Node: full.NodeID, LogStore: full.LogStore, Seats: full.Seats})
	if err != nil {
		t.Fatal(err)
	}
	members := map[string]peers.Record{"n1": {Disk: ids.Get().Disk}}
	if err := ids.Update(func(id *peers.Identity) {
		id.Cluster, id.Phase, id.Seats, id.InitialMembers = "c", peers.PhaseAgreed, 3, members
	}); err != nil {
		t.Fatal(err)
	}
	d.Close()
	editStores(t, cfg.Dir, LogStoreWAL, func(s *storage.Stores) error {
		return s.InitTerm()
	})
	n := start(t, cfg)
	ready(t, n)
	wantReply(t, do(t, n, "incr", "c"), reply.Integer(1))
	if got := n.Status().Cluster; got != "c" {
		t.Fatalf("the node is in cluster %q", got)
	}
}

// TestEmptyMajority checks that two empty nodes make no second cluster if the third node of their --cluster line has data.
// They wait for a leader, and none comes.
func TestEmptyMajority(t *testing.T) { inVirtualTime(t, testEmptyMajority) }

func testEmptyMajority(t *testing.T) {
	c := newCluster(t, 3)
	do(t, c.nodes[0], "set", "k", "v")
	cluster := c.nodes[0].Status().Cluster
	old := c.leader()
	for i := range c.nodes {
		c.stop(i)
		if i != old {
			c.wipe(i)
		}
		c.cfgs[i].NoLeaderWait = 100 * time.Millisecond
	}
	for i := range c.nodes {
		c.start(i)
	}
	for range 15 {
		for _, n := range c.nodes {
			if _, err := n.Do(t.Context(), client("x"), cmds("set", "k", "w")); err != ErrNoLeader {
				t.Fatalf("%s: %v", n.cfg.NodeID, err)
			}
		}
	}
	for i, n := range c.nodes {
		if got := n.Status().Cluster; i == old && got != cluster || i != old && got != "" {
			t.Fatalf("%s is in cluster %q", n.cfg.NodeID, got)
		}
		if i == old {
			continue
		}
		if err := n.Ready(); err == nil || !strings.Contains(err.Error(), "knows no leader") {
			t.Errorf("%s: Ready returned %v", n.cfg.NodeID, err)
		}
		g := handshakeWith(t, n.RaftAddr(), wire.Handshake{Code: wire.ForRaft, Cluster: cluster, Node: c.cfgs[old].NodeID, Disk: "d"})
		if g.Code != wire.NotReady {
			t.Errorf("%s, which has no data, answers: %s", n.cfg.NodeID, wire.VerdictText(g.Code))
		}
	}
}

func TestSeatsOfTheFirstNode(t *testing.T) { inVirtualTime(t, testSeatsOfTheFirstNode) }

func testSeatsOfTheFirstNode(t *testing.T) {
	c := planCluster(t, 3)
	c.cfgs[0].Seats, c.cfgs[1].Seats, c.cfgs[2].Seats = 5, 0, 5
	for i := range c.nodes {
		c.start(i)
	}
	c.ready()
	for _, n := range c.nodes {
		eventually(t, 5*time.Second, "five seats", func() bool { return n.Status().Seats == 5 && len(n.Status().Keys) == 6 })
	}
	d := planCluster(t, 2)
	d.cfgs[0].Seats, d.cfgs[1].Seats = 5, 3
	d.start(0)
	d.start(1)
	eventually(t, 5*time.Second, "the other count is refused", func() bool {
		err := d.nodes[0].Ready()
		return err != nil && strings.Contains(err.Error(), "it has 3 seats, but the node that bootstraps the cluster has 5")
	})
	eventually(t, 5*time.Second, "the other node names the one that knows the reason", func() bool {
		return strings.Contains(fmt.Sprint(d.nodes[1].Ready()), "waiting for node n1 to bootstrap the cluster")
	})
}

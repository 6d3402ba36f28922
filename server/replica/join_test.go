package replica

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/tests/freeport"
)

func TestJoinByAddress(t *testing.T) { inVirtualTime(t, testJoinByAddress) }

func testJoinByAddress(t *testing.T) {
	c := newCluster(t, 1, func(cfg *Config) { cfg.Cluster = nil })
	do(t, c.nodes[0], "set", "k", "v")
	for _, id := range []string{"n2", "n3"} {
		cfg := testConfig(t, id, t.TempDir())
		cfg.Join = c.nodes[len(c.nodes)-1].RaftAddr() // not always the leader's
		cfg.RaftListen = freeport.Addrs(t, 1)[0]
		cfg.Addresses = Addresses{Client: id + ":6379", Seats: []string{id + ":6381"}, HTTP: id + ":8379"}
		c.cfgs = append(c.cfgs, cfg)
		c.nodes = append(c.nodes, start(t, cfg))
		ready(t, c.nodes[len(c.nodes)-1])
		eventually(t, 10*time.Second, id+" votes", func() bool {
			votes, _ := voter(c.nodes[0], id)
			return votes
		})
	}
	eventually(t, 5*time.Second, "all nodes know the addresses of n2", func() bool {
		for _, n := range c.nodes {
			known := false
			for _, m := range n.Status().Members {
				known = known || m.Node == "n2" && m.Client == "n2:6379" && m.HTTP == "n2:8379"
			}
			if !known {
				return false
			}
		}
		return true
	})
	c.stop(0)
	wantReply(t, do(t, c.nodes[2], "get", "k"), reply.String("v"))
	// --join is ignored once there is data, and no line is needed to come back.
	c.stop(1)
	c.stop(2)
	for i := 1; i < 3; i++ {
		c.cfgs[i].Join = "127.0.0.1:1"
		c.start(i)
	}
	c.ready()
	wantReply(t, do(t, c.nodes[1], "get", "k"), reply.String("v"))
}

// TestNodeOfAnotherCluster checks that a node of another cluster is refused with the reason, though its id is the one of a
// member. A node also halts beside the cluster whose member it is by its --cluster line: clients that list both would get one
// lock from each.
func TestNodeOfAnotherCluster(t *testing.T) { inVirtualTime(t, testNodeOfAnotherCluster) }

func testNodeOfAnotherCluster(t *testing.T) {
	a := newCluster(t, 1, func(cfg *Config) { cfg.NodeID, cfg.Cluster = "n2", nil })
	b := newCluster(t, 1, func(cfg *Config) { cfg.Cluster = nil })
	// b's node is started again with a line that names a's as a member.
	b.stop(0)
	b.cfgs[0].RaftListen = freeport.Addrs(t, 1)[0]
	b.cfgs[0].Cluster = []Peer{{"n1", b.cfgs[0].RaftListen}, {"n2", a.nodes[0].RaftAddr()}}
	b.start(0)
	wantHalted(t, b.nodes[0], "belongs to cluster "+a.nodes[0].Status().Cluster)
	// Each kind of connection is refused to another cluster, another disk and an unknown node.
	for _, kind := range []byte{wire.ForRaft, wire.ForCommands} {
		g := handshakeWith(t, a.nodes[0].RaftAddr(), wire.Handshake{Code: kind, Cluster: b.nodes[0].Status().Cluster, Node: "n2", Disk: "d"})
		if g.Code != wire.OtherCluster {
			t.Errorf("kind %d: verdict %d", kind, g.Code)
		}
		g = handshakeWith(t, a.nodes[0].RaftAddr(), wire.Handshake{Code: kind, Cluster: a.nodes[0].Status().Cluster, Node: "n2", Disk: "d"})
		if g.Code != wire.OtherDisk {
			t.Errorf("kind %d: verdict %d", kind, g.Code)
		}
		g = handshakeWith(t, a.nodes[0].RaftAddr(), wire.Handshake{Code: kind, Cluster: a.nodes[0].Status().Cluster, Node: "n9", Disk: "d"})
		if g.Code != wire.UnknownNode {
			t.Errorf("kind %d: verdict %d", kind, g.Code)
		}
	}
}

// TestJoinWithAnIDInUse checks that a node can't join with the id of a member that is alive.
func TestJoinWithAnIDInUse(t *testing.T) { inVirtualTime(t, testJoinWithAnIDInUse) }

func testJoinWithAnIDInUse(t *testing.T) {
	c := newCluster(t, 3)
	leader := c.leader()
	member := c.another(leader)
	m := fsm.Member{Node: c.cfgs[member].NodeID, Disk: "another", Raft: "127.0.0.1:1"}
	if refused := request(t, c.nodes[leader], map[string]any{"Op": "join", "Speaks": wire.Latest, "Member": m}); !strings.Contains(refused, "with a different data directory") {
		t.Fatalf("got %q", refused)
	}
	if votes, _ := voter(c.nodes[leader], m.Node); !votes {
		t.Fatal("the member lost its vote")
	}
}

// TestUnknownLeader checks that a node that was stopped while another one joined learns of that from the members that it
// knows, also if the new member leads.
func TestUnknownLeader(t *testing.T) { inVirtualTime(t, testUnknownLeader) }

func testUnknownLeader(t *testing.T) {
	c := newCluster(t, 3)
	away := c.another(c.leader())
	c.stop(away)
	cfg := testConfig(t, "n4", t.TempDir())
	cfg.Join, cfg.RaftListen = c.cfgs[c.leader()].RaftListen, freeport.Addrs(t, 1)[0]
	c.cfgs = append(c.cfgs, cfg)
	c.nodes = append(c.nodes, nil)
	ready(t, c.start(3))
	eventually(t, 10*time.Second, "n4 votes", func() bool {
		votes, _ := voter(c.nodes[c.leader()], "n4")
		return votes
	})
	for c.leader() != 3 {
		// It may fail while the new member is a little behind.
		_ = c.nodes[c.leader()].raft.TransferLeadership("n4")
	}
	do(t, c.nodes[3], "set", "k", "v")
	n := c.start(away)
	ready(t, n)
	wantReply(t, do(t, n, "get", "k"), reply.String("v"))
	eventually(t, 10*time.Second, "the node has the log", func() bool {
		i1, h1 := n.StateHash()
		i2, h2 := c.nodes[3].StateHash()
		return i1 == i2 && h1 == h2
	})
}

// TestJoinDuringAMembershipChange checks that the cluster knows the disk of a node that joins while another one gets its
// vote. That happens if two nodes start with empty disks at once.
func TestJoinDuringAMembershipChange(t *testing.T) { inVirtualTime(t, testJoinDuringAMembershipChange) }

func testJoinDuringAMembershipChange(t *testing.T) {
	c := newCluster(t, 3, func(cfg *Config) {
		cfg.testFault = func(string) error { <-time.After(20 * time.Millisecond); return nil }
	})
	n := c.nodes[c.leader()]
	join := func(node string) {
		m := fsm.Member{Node: node, Disk: "disk"}
		if refused := request(t, n, map[string]any{"Op": "join", "Speaks": wire.Latest, "Member": m}); refused != "" {
			t.Error(refused)
		}
	}
	join("first")
	var wg sync.WaitGroup
	wg.Go(func() { join("second") })
	eventually(t, 10*time.Second, "the second node's record is being written", func() bool { return n.disks.Has("second", "disk") })
	n.progress.Update("first", n.raft.Term(), n.raft.LastIndex())
	if err := n.members.Promote(n.leader.Term()); err != nil {
		t.Error(err)
	}
	wg.Wait()
	if votes, _ := voter(n, "first"); !votes || n.peers.Match("second", "disk") != peers.SameDisk {
		t.Errorf("the first node has a vote: %v; the members are %v", votes, n.peers.All())
	}
}

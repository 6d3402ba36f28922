package replica

import (
	"encoding/json"
	"errors"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/internal/wire"
	"github.com/redfence/redfence/server/replica/peers"
)

func withLogins(cfg *Config) { cfg.HasLogins = true }

// wantNoJoin starts a node without data, and waits until it is refused for want of a secret.
func wantNoJoin(t *testing.T, cfg Config) {
	t.Helper()
	n := start(t, cfg)
	eventually(t, 10*time.Second, "the node knows why it is refused", func() bool {
		err := n.Ready()
		return err != nil && strings.Contains(err.Error(), wire.VerdictText(wire.Unproven))
	})
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestJoinNeedsProofWhereClientsNeedALogin checks each origin of a login, and each setting that admits new nodes again.
func TestJoinNeedsProofWhereClientsNeedALogin(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*Config)
		rule    string
		refused bool
	}{
		"open":       {func(*Config) {}, "on", false},
		"settings":   {withLogins, "on", true},
		"password":   {func(*Config) {}, ">pw", true},
		"disabled":   {func(*Config) {}, "off", true},
		"restricted": {func(*Config) {}, "resetkeys", true},
		"insecure":   {func(cfg *Config) { cfg.Insecure = true }, "off", false},
		"secret":     {func(cfg *Config) { cfg.Secrets = []string{"a"} }, "off", false},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T) {
				first, second := testConfig(t, "n1", t.TempDir()), testConfig(t, "n2", t.TempDir())
				c.change(&first)
				second.Join, second.Secrets = first.RaftListen, first.Secrets
				n := start(t, first)
				ready(t, n)
				do(t, n, "_acl", "setuser", "default", c.rule)
				if c.refused {
					wantNoJoin(t, second)
				} else {
					ready(t, start(t, second))
				}
			})
		})
	}
}

// TestListedNodesWithLogins checks that members bootstrap and restart without a secret, and that a stopped one can't be replaced. A node
// that starts without a quorum knows of a login that was set at run time.
func TestListedNodesWithLogins(t *testing.T) { inVirtualTime(t, testListedNodesWithLogins) }

func testListedNodesWithLogins(t *testing.T) {
	c := newCluster(t, 3, withLogins)
	do(t, c.nodes[0], "set", "door", "alice")
	do(t, c.nodes[0], "_acl", "setuser", "default", ">pw")
	eventually(t, 10*time.Second, "n1 has the password", func() bool { return !c.nodes[0].Users().Initial() })
	for i := range c.nodes {
		c.stop(i)
		c.cfgs[i].HasLogins = false
	}
	impostor := c.cfgs[2]
	impostor.Dir = t.TempDir()
	c.start(0)
	wantNoJoin(t, impostor)
	c.start(1)
	c.start(2)
	c.ready()
	wantReply(t, do(t, c.nodes[2], "get", "door"), reply.String("alice"))
}

// TestStrangerLearnsNoDiskID sends each kind of handshake and request with all that is public: the ids of the cluster and its nodes.
func TestStrangerLearnsNoDiskID(t *testing.T) { inVirtualTime(t, testStrangerLearnsNoDiskID) }

func testStrangerLearnsNoDiskID(t *testing.T) {
	c := newCluster(t, 3, withLogins)
	n := c.nodes[c.leader()]
	other := c.cfgs[c.another(c.leader())].NodeID
	exchange := func(h wire.Handshake, op string) (verdict byte, refusal string) {
		conn, err := dial(t.Context(), t, n.RaftAddr())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		h.Version, h.Arch, h.Node = wire.Latest, runtime.GOARCH, other
		_, writeErr := conn.Write(h.Append(nil))
		theirs, err := wire.ReadHandshake(conn)
		var answer map[string]any
		if theirs.Code == wire.Accepted {
			r := map[string]any{"Op": op, "Node": other, "Speaks": wire.Latest, "Member": map[string]string{"Node": "n4", "Disk": "d", "Raft": "127.0.0.1:1"}}
			err = errors.Join(err, wire.WriteRequest(conn, r), wire.ReadControl(conn, &answer))
		}
		if err := errors.Join(writeErr, err); err != nil {
			t.Fatal(err)
		}
		told, _ := json.Marshal([]any{theirs, answer})
		for node, r := range n.peers.All() {
			if strings.Contains(string(told), r.Disk) {
				t.Errorf("%+v %s: the answer has the disk id of %s: %s", h, op, node, told)
			}
		}
		refusal, _ = answer["Error"].(string)
		return theirs.Code, refusal
	}
	for _, purpose := range []byte{wire.ForRaft, wire.ForCommands, wire.ForControl, 9} {
		for _, cluster := range []string{"", n.self.Get().Cluster} {
			verdict, _ := exchange(wire.Handshake{Code: purpose, Cluster: cluster}, "state")
			if (verdict == wire.Accepted) != (purpose == wire.ForControl && cluster != "") {
				t.Errorf("purpose %d, cluster %q: verdict %d", purpose, cluster, verdict)
			}
		}
	}
	for _, op := range strings.Fields("state reached prepare go join remove transfer beside reach hash") {
		for _, cluster := range []string{"another", n.self.Get().Cluster} {
			verdict, refusal := exchange(wire.Handshake{Code: wire.ForControl, Cluster: cluster}, op)
			if answered := op == "state" || op == "reached" || op == "beside"; verdict != wire.Accepted || answered != (refusal == "") {
				t.Errorf("%s from cluster %s: verdict %d, error %q", op, cluster, verdict, refusal)
			}
		}
	}
	if len(n.peers.All()) != 3 || c.nodes[c.leader()] != n {
		t.Errorf("the members are %v, and the leader has index %d", n.peers.All(), c.leader())
	}
}

// TestSplitBrainWithLogins checks that a node which was started alone still finds the cluster of its list, to which it is a stranger.
func TestSplitBrainWithLogins(t *testing.T) { inVirtualTime(t, testSplitBrainWithLogins) }

func testSplitBrainWithLogins(t *testing.T) {
	c := newCluster(t, 3, withLogins)
	cfg := testConfig(t, "n4", t.TempDir())
	cfg.HasLogins = true
	alone := start(t, cfg)
	ready(t, alone)
	if err := alone.Close(); err != nil {
		t.Fatal(err)
	}
	cfg.Join = c.cfgs[0].RaftListen
	startHalted(t, cfg, "both would grant the same locks")
}

// TestWipedMemberWithLogins checks that the members halt one that lost its disk and starts alone, although they are strangers to it
// (promise 1).
func TestWipedMemberWithLogins(t *testing.T) { inVirtualTime(t, testWipedMemberWithLogins) }

func testWipedMemberWithLogins(t *testing.T) {
	c := newCluster(t, 3, withLogins)
	do(t, c.nodes[1], "set", "lock", "alice", "nx")
	c.stop(0)
	c.wipe(0)
	c.cfgs[0].Cluster = nil
	for range 2 { // the second start asks the node that it has recorded
		wantHalted(t, c.start(0), "it is a member of cluster "+c.nodes[1].Status().Cluster)
		c.stop(0)
	}
	wantReply(t, do(t, c.nodes[2], "get", "lock"), reply.String("alice"))
}

// addLogins restarts each node with logins, as after a cluster has grown without a secret.
func (c *cluster) addLogins() {
	for i := range c.nodes {
		c.stop(i)
		withLogins(&c.cfgs[i])
		ready(c.t, c.start(i))
	}
}

// TestOldDiskWithLogins checks that members halt the first node if its disk is from before they joined (promise 1).
func TestOldDiskWithLogins(t *testing.T) {
	for name, joinedBefore := range map[string]int{"alone": 0, "with a member that is down": 1} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := newGrowingCluster(t)
			var images []string
			for _, node := range []string{"n2", "n3"} {
				images = append(images, c.copyData(0))
				c.join(node)
			}
			c.addLogins()
			c.stop(0)
			if joinedBefore > 0 {
				c.stop(1)
			}
			c.cfgs[0].Dir = images[joinedBefore]
			wantHalted(t, c.start(0), "is an old copy")
		})
	}
}

// TestOldDiskThatHasServedWithLogins checks a node whose log has outgrown that of the members out of their reach. Only its starts show
// that it is an old copy, and a stranger is not told those.
func TestOldDiskThatHasServedWithLogins(t *testing.T) {
	inVirtualTime(t, testOldDiskThatHasServedWithLogins)
}

func testOldDiskThatHasServedWithLogins(t *testing.T) {
	c := newGrowingCluster(t)
	old := c.copyData(0)
	c.join("n2")
	c.join("n3")
	for range 3 { // more starts than the copy will have
		c.addLogins()
	}
	last := c.nodes[0].raft.LastIndex()
	c.stop(0)
	c.cfgs[0].Dir = old
	elsewhere := c.cfgs[0]
	elsewhere.RaftListen = testConfig(t, "n1", "").RaftListen
	n := start(t, elsewhere)
	ready(t, n)
	for n.raft.LastIndex() < 2*last {
		do(t, n, "incr", "c")
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	wantHalted(t, c.start(0), "is an old copy")
	c.stop(0)
	startHalted(t, c.cfgs[0], "detected before the node last stopped")
}

// TestFormerDiskWithLogins checks that a node halts with a disk that the members no longer know (promise 1).
func TestFormerDiskWithLogins(t *testing.T) {
	for name, image := range map[string]int{"alone": 0, "with members": 1} {
		runInVirtualTime(t, name, func(t *testing.T) {
			c := newGrowingCluster(t)
			images := []string{c.copyData(0), c.cfgs[0].Dir}
			c.join("n2")
			c.join("n3")
			c.stop(0)
			c.cfgs[0].Dir, c.cfgs[0].Join = t.TempDir(), c.cfgs[1].RaftListen
			ready(t, c.start(0))
			c.addLogins()
			c.stop(0)
			c.cfgs[0].Dir, c.cfgs[0].Join = images[image], ""
			wantHalted(t, c.start(0), "is a former disk")
		})
	}
}

// TestRemovedNodeWithLogins checks that a node which was removed while it was down learns that, although it is a stranger now.
func TestRemovedNodeWithLogins(t *testing.T) { inVirtualTime(t, testRemovedNodeWithLogins) }

func testRemovedNodeWithLogins(t *testing.T) {
	c := newCluster(t, 3, withLogins)
	leader := c.nodes[c.leader()]
	i := c.another(c.leader())
	c.stop(i)
	if err := leader.Remove(t.Context(), c.cfgs[i].NodeID); err != nil {
		t.Fatal(err)
	}
	n := c.start(i)
	eventually(t, 10*time.Second, "the node knows that it was removed", func() bool {
		err := n.Ready()
		return err != nil && strings.Contains(err.Error(), "it was removed")
	})
	if err := leader.Ready(); err != nil || len(leader.peers.All()) != 2 {
		t.Errorf("Ready returned %v, and the members are %v", err, leader.peers.All())
	}
}

// protester is a stranger that makes a node ask back, and gives the same answer to each request.
type protester struct {
	t     *testing.T
	addr  string
	heard chan string // the handshake and the request of each connection
}

func newProtester(t *testing.T, answer func(own string) map[string]any) *protester {
	p := &protester{t, testConfig(t, "n4", "").RaftListen, make(chan string, 100)}
	l, err := listen(t, p.addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			p.serve(conn, answer(p.addr))
		}
	}()
	return p
}

func (p *protester) serve(conn net.Conn, answer map[string]any) {
	defer conn.Close()
	var request map[string]any
	theirs, err := wire.ReadHandshake(conn)
	mine := wire.Handshake{Version: wire.Latest, Code: wire.Accepted, Node: "n4"}
	_, writeErr := conn.Write(mine.Append(nil))
	if err := errors.Join(err, writeErr, wire.ReadControl(conn, &request), wire.WriteAnswer(conn, answer)); err != nil {
		p.t.Error(err)
	}
	heard, _ := json.Marshal([]any{theirs, request})
	p.heard <- string(heard)
}

func (p *protester) protest(n *Node) {
	conn, err := dial(p.t.Context(), p.t, n.RaftAddr())
	if err != nil {
		p.t.Fatal(err)
	}
	defer conn.Close()
	mine := wire.Handshake{Version: wire.Latest, Code: wire.ForControl, Arch: runtime.GOARCH, Cluster: "another", Node: "n4"}
	_, writeErr := conn.Write(mine.Append(nil))
	_, err = wire.ReadHandshake(conn)
	r := map[string]any{"Op": "beside", "YourDisk": "a guess", "Member": map[string]string{"Node": "n4", "Raft": p.addr}}
	if err := errors.Join(writeErr, err, wire.WriteRequest(conn, r), wire.ReadControl(conn, new(map[string]any))); err != nil {
		p.t.Fatal(err)
	}
}

// wantRequests waits for a request of each kind, and checks that none has a node's disk id.
func (p *protester) wantRequests(n *Node, ops ...string) {
	p.t.Helper()
	for _, op := range ops {
		select {
		case heard := <-p.heard:
			if !strings.Contains(heard, `"Op":"`+op+`"`) || strings.Contains(heard, n.self.Get().Disk) {
				p.t.Errorf("got %s, want %q without the disk id %s", heard, op, n.self.Get().Disk)
			}
		case <-time.After(10 * time.Second):
			p.t.Fatalf("no request %q", op)
		}
	}
}

// TestProtesterLearnsNoDiskID checks each dial that a protest causes: to the protester, to its leader, and at the next start.
func TestProtesterLearnsNoDiskID(t *testing.T) { inVirtualTime(t, testProtesterLearnsNoDiskID) }

func testProtesterLearnsNoDiskID(t *testing.T) {
	cfg := testConfig(t, "n1", t.TempDir())
	withLogins(&cfg)
	n := start(t, cfg)
	ready(t, n)
	p := newProtester(t, func(own string) map[string]any {
		members := map[string]peers.Record{"n1": {Raft: cfg.RaftListen}, "n4": {Raft: own}}
		return map[string]any{"Node": "n4", "Cluster": "another", "Phase": peers.PhaseJoined, "Members": members, "Leader": "n4", "Place": []string{own}}
	})
	p.protest(n)
	p.wantRequests(n, "state", "reached")
	wantHalted(t, n, "it is a member of cluster another")
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	startHalted(t, cfg, "it is a member of cluster another")
	p.wantRequests(n, "state", "reached")
}

// TestProtesterChangesNoCluster checks that a stranger which claims a node's cluster neither becomes a member nor halts the node, and that
// one which claims a larger cluster doesn't halt it either.
func TestProtesterChangesNoCluster(t *testing.T) { inVirtualTime(t, testProtesterChangesNoCluster) }

func testProtesterChangesNoCluster(t *testing.T) {
	c := newCluster(t, 3, withLogins)
	n := c.nodes[0]
	own := n.self.Get().Cluster
	for _, claim := range []struct {
		cluster string
		starts  int
	}{{own, 0}, {own, 1000}, {"another", 0}} {
		p := newProtester(t, func(addr string) map[string]any {
			members := map[string]peers.Record{"n1": {Raft: n.RaftAddr()}, "n4": {Raft: addr, Disk: "d", Index: 1000}, "n5": {}, "n6": {}}
			return map[string]any{
				"Node": "n4", "Cluster": claim.cluster, "Phase": peers.PhaseJoined, "Members": members, "Leader": "n4", "Place": []string{addr},
				"You": map[string]any{"Boot": claim.starts, "Named": true},
			}
		})
		p.protest(n)
		p.wantRequests(n, "state")
		<-time.After(time.Second) // virtual: the node has finished with the answer
		if err := n.Ready(); err != nil || len(n.peers.All()) != 3 {
			t.Errorf("%+v: Ready returned %v, and the members are %v", claim, err, n.peers.All())
		}
	}
}

// TestProtesterJoinsNoLoneNode checks that a node which is alone learns no members from a stranger that claims its cluster.
func TestProtesterJoinsNoLoneNode(t *testing.T) { inVirtualTime(t, testProtesterJoinsNoLoneNode) }

func testProtesterJoinsNoLoneNode(t *testing.T) {
	n := newGrowingCluster(t, withLogins).nodes[0]
	p := newProtester(t, func(addr string) map[string]any {
		members := map[string]peers.Record{"n4": {Raft: addr, Disk: "d", Index: 1000}}
		return map[string]any{"Node": "n4", "Disk": "d", "Cluster": n.self.Get().Cluster, "Phase": peers.PhaseJoined, "Members": members}
	})
	p.protest(n)
	p.wantRequests(n, "state")
	<-time.After(time.Second) // virtual: the node has finished with the answer
	if err := n.Ready(); err != nil || len(n.peers.All()) != 1 {
		t.Errorf("Ready returned %v, and the members are %v", err, n.peers.All())
	}
}

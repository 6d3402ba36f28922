package replica

import (
	"encoding/json"
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/replica/wire"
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
			if verdict, _ := exchange(wire.Handshake{Code: purpose, Cluster: cluster}, "state"); verdict == wire.Accepted {
				t.Errorf("purpose %d, cluster %q: accepted", purpose, cluster)
			}
		}
	}
	for _, op := range strings.Fields("state reached prepare go join remove transfer beside reach hash") {
		verdict, refusal := exchange(wire.Handshake{Code: wire.ForControl, Cluster: "another"}, op)
		if answered := op == "state" || op == "reached"; verdict != wire.Accepted || answered != (refusal == "") {
			t.Errorf("%s from another cluster: verdict %d, error %q", op, verdict, refusal)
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

package server

import (
	"strings"
	"testing"

	"github.com/redfence/redfence/server/replica"
)

// serveThree serves node n1 of three, with a port for Sentinel clients. n1 leads.
func serveThree(t *testing.T, cfg Config) (ts *testServer, sentinel string) {
	t.Helper()
	ts = serveFake(t, cfg)
	ts.fake.setStatus(replica.Status{Node: "n1", Role: replica.RoleLeader, Leader: "n1", Cluster: "c", Members: []replica.MemberStatus{
		{Node: "n1", Voter: true, Client: "10.0.0.1:6379"}, {Node: "n2", Voter: true, Client: "10.0.0.2:6379"}, {Node: "n3", Voter: true, Client: "tls://third:6380"},
	}})
	ts.LeaderChanged()
	return ts, listenWith(t, ts.serveSentinelTest)
}

// lead makes another node the leader.
func (ts *testServer) lead(node string) {
	ts.fake.mu.Lock()
	ts.fake.status.Leader = node
	ts.fake.mu.Unlock()
	ts.LeaderChanged()
}

// TestSentinelPortNeedsNoLogin checks that a port for Sentinel clients tells the addresses of the nodes to everyone, and nothing else to anyone.
func TestSentinelPortNeedsNoLogin(t *testing.T) {
	ts, sentinel := serveThree(t, Config{Password: "pw"})
	shared, p := dial(t, ts.addr), dial(t, sentinel)
	shared.want("SENTINEL GET-MASTER-ADDR-BY-NAME m", "-NOAUTH Authentication required.\r\n")
	const master = "*2\r\n$8\r\n10.0.0.1\r\n$4\r\n6379\r\n"
	p.want("SENTINEL GET-MASTER-ADDR-BY-NAME m", master)
	shared.want("AUTH pw", "+OK\r\n")
	shared.want("SENTINEL GET-MASTER-ADDR-BY-NAME m", master)
	for _, login := range []string{"AUTH wrong", "AUTH pw"} {
		if got, right := p.do(login), login == "AUTH pw"; (got == "+OK\r\n") != right {
			t.Errorf("%s: %q", login, got)
		}
		for _, command := range []string{"GET a", "KEYS *", "CLIENT LIST", "PUBSUB CHANNELS", "PUBLISH +switch-master x", "CONFIG GET *", "ACL LIST", "REDFENCE STATUS", "LOCK.LIST", "MULTI", "EVAL 'return 1' 0", "CLUSTER NODES"} {
			if got := p.do(command); !strings.HasPrefix(got, "-ERR unknown command") {
				t.Errorf("after %s: %s: %q", login, command, got)
			}
		}
	}
	p.want("SUBSCRIBE "+strings.Repeat("c", SentinelHeldMax), "-"+heldTooMuch(SentinelHeldMax).Str+"\r\n")
}

// TestSentinelPortTracksNothing checks that a port without a login accepts CLIENT TRACKING, without which rueidis doesn't start, and
// that no key's name reaches its clients.
func TestSentinelPortTracksNothing(t *testing.T) {
	ts, sentinel := serveThree(t, Config{})
	shared, p := dial(t, ts.addr), dial(t, sentinel)
	p.do("HELLO 3")
	p.want("CLIENT TRACKING ON OPTIN", "+OK\r\n")
	p.want("CLIENT TRACKING OFF", "+OK\r\n")
	p.want("CLIENT TRACKING ON BCAST", "+OK\r\n")
	shared.want("SET secret 1", "+OK\r\n")
	p.want("PING", "+PONG\r\n")
	if info := shared.do("INFO clients"); !strings.Contains(info, "tracking_clients:0") {
		t.Errorf("the connection is tracked: %q", info)
	}
}

// TestSwitchMaster checks that Sentinel clients hear of another leader by every name that they use, on both kinds of port, also users who may
// listen to no other channel.
func TestSwitchMaster(t *testing.T) {
	ts, sentinel := serveThree(t, Config{})
	dial(t, ts.addr).want("ACL SETUSER team on >pw +@lock ~team:*", "+OK\r\n")
	clients := []*peer{dial(t, sentinel), as(t, ts.addr, "team", "pw")}
	for _, p := range clients {
		p.do("SENTINEL GET-MASTER-ADDR-BY-NAME locks")
		if got := p.do("SUBSCRIBE +switch-master"); !strings.HasPrefix(got, "*3") {
			t.Fatal(got)
		}
	}
	said := func(words string) string {
		return "*3\r\n" + strings.TrimPrefix(bulk("message", "+switch-master", words), "*3\r\n")
	}
	for _, move := range []struct{ to, words string }{
		{"n2", "10.0.0.1 6379 10.0.0.2 6379"}, {"n3", "10.0.0.2 6379 third 6380"}, {"n1", "third 6380 10.0.0.1 6379"},
	} {
		ts.lead(move.to)
		ts.LeaderChanged() // the same leader serves again: nothing to say
		for _, p := range clients {
			for _, name := range []string{"mymaster", "locks"} {
				if got, want := p.read(), said(name+" "+move.words); got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			}
		}
	}
}

// TestFirstMasterIsAnnounced checks the announcement after a start, when no former master is known.
func TestFirstMasterIsAnnounced(t *testing.T) {
	ts := serveFake(t, Config{})
	ts.fake.setStatus(replica.Status{Members: []replica.MemberStatus{{Node: "n2", Voter: true, Client: "10.0.0.2:6379"}}})
	p := dial(t, listenWith(t, ts.serveSentinelTest))
	p.do("SUBSCRIBE +switch-master")
	ts.lead("n2")
	if got := p.read(); !strings.Contains(got, "mymaster 10.0.0.2 6379 10.0.0.2 6379") {
		t.Errorf("got %q", got)
	}
}

// TestListenerToAllIsAskedToRefresh checks the event for Lettuce: when it subscribes, since it may come back after the announcement, and
// behind each announcement, which may lack the name of its master. Other subscribers get none.
func TestListenerToAllIsAskedToRefresh(t *testing.T) {
	ts, sentinel := serveThree(t, Config{})
	refresh := bulk("pmessage", "*", "failover-end", "")
	p := dial(t, sentinel)
	p.do("PSUBSCRIBE *")
	if got := p.read(); got != refresh {
		t.Errorf("after the subscription: %q", got)
	}
	ts.lead("n2")
	for _, want := range []string{
		bulk("pmessage", "*", "+switch-master", "mymaster 10.0.0.1 6379 10.0.0.2 6379"),
		bulk("pmessage", "*", "+slave", "slave 10.0.0.1:6379 10.0.0.1 6379 @ mymaster 10.0.0.2 6379"), refresh,
	} {
		if got := p.read(); got != want {
			t.Errorf("after an election: got %q, want %q", got, want)
		}
	}
	for addr, subscribe := range map[string]string{sentinel: "SUBSCRIBE +switch-master", ts.addr: "PSUBSCRIBE *"} {
		other := dial(t, addr)
		other.do(subscribe)
		other.want("PING", bulk("pong", ""))
	}
}

// TestSentinelNames checks that with --sentinel-name other names are refused, and that a node remembers a bounded number of names without it.
func TestSentinelNames(t *testing.T) {
	ts, sentinel := serveThree(t, Config{SentinelNames: []string{"a", "b"}})
	p := dial(t, sentinel)
	p.want("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "*-1\r\n")
	p.want("SENTINEL MASTER mymaster", "-ERR No such master with that name\r\n")
	p.want("ROLE", "*2\r\n$8\r\nsentinel\r\n*2\r\n$1\r\na\r\n$1\r\nb\r\n")
	if got := ts.masters.names(); len(got) != 2 {
		t.Errorf("names %q", got)
	}
	var any masterNames
	for _, bad := range []string{"", "a b", "a\r\nb", strings.Repeat("a", SentinelNameMax+1)} {
		if any.accept(bad) {
			t.Errorf("the name %q is accepted", bad)
		}
	}
	for i := range 3 * SentinelNamesMax {
		any.accept(strings.Repeat("a", i%SentinelNameMax+1))
	}
	if got := any.names(); len(got) != SentinelNamesMax+1 || got[0] != defaultMaster {
		t.Errorf("%d names are kept, the first is %s", len(got), got[0])
	}
}

// TestSentinelPortLeavesRoom: whoever opens connections to a port without a login doesn't keep out the clients of the shared port.
func TestSentinelPortLeavesRoom(t *testing.T) {
	ts, sentinel := serveThree(t, Config{MaxClients: 4})
	first, second := dial(t, sentinel), dial(t, sentinel)
	first.want("PING", "+PONG\r\n")
	second.want("PING", "+PONG\r\n")
	if got := dial(t, sentinel).closed(); strings.HasPrefix(got, "+") {
		t.Errorf("the third client was told %q", got)
	}
	dial(t, ts.addr).want("PING", "+PONG\r\n")
	dial(t, ts.addr).want("PING", "+PONG\r\n")
	first.want("QUIT", "+OK\r\n")
	eventually(t, func() bool { return ts.conns.size() == 3 })
	dial(t, sentinel).want("PING", "+PONG\r\n")
}

package topology

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/bubble"
)

// cluster is a Backend of node n1 among three.
type cluster struct {
	mu      sync.Mutex
	leader  string
	silent  time.Duration
	answers []string // nil for an error
	asked   int
	joining int // nodes that are no members yet
}

func (c *cluster) Status() replica.Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	st := replica.Status{Node: "n1", Cluster: "c", Term: 7, CommitIndex: 9}
	for i := 1; i <= 3-c.joining; i++ {
		node := fmt.Sprint("n", i)
		st.Members = append(st.Members, replica.MemberStatus{
			Node: node, Voter: true, Leader: node == c.leader, Raft: fmt.Sprintf("10.0.0.%d:7379", i), Client: fmt.Sprintf("10.0.0.%d:6379", i),
		})
	}
	return st
}

func (*cluster) Ready() error          { return nil }
func (*cluster) KeptAddresses() []byte { return nil }
func (*cluster) KeepAddresses([]byte)  {}

func (c *cluster) Leader() (string, time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.leader, c.silent
}

func (c *cluster) Survey(_ context.Context, question string) ([]string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asked++
	if question != Query && !strings.HasPrefix(question, exchangePrefix) || c.answers == nil {
		return nil, errors.New("no leader")
	}
	return c.answers, nil
}

func (c *cluster) set(leader string, silent time.Duration, answers ...string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leader, c.silent, c.answers = leader, silent, answers
}

// directory returns a Directory of n1 whose clock the test moves.
func directory(c *cluster) (d *Directory, pass func(time.Duration)) {
	var mu sync.Mutex
	now := time.Hour
	d = New(Announcement{Node: "n1", Clients: []string{"10.0.0.1:6379", "tls://10.0.0.1:6380"}, Sentinels: []string{"10.0.0.1:26379"}}, c, func() time.Duration {
		mu.Lock()
		defer mu.Unlock()
		return now
	})
	return d, func(t time.Duration) {
		mu.Lock()
		defer mu.Unlock()
		now += t
	}
}

// summary returns the nodes of a view as clients without TLS see them, the master first, with ! behind one that is down.
func summary(v *View) string {
	var out []string
	for i := range v.Nodes {
		at, _ := choose(v.Nodes[i].Clients, false)
		text := at.String()
		if !v.Nodes[i].Up {
			text += "!"
		}
		out = append(out, text)
	}
	return strings.Join(out, " ")
}

const (
	second = `{"node":"n2","clients":["10.0.0.2:6379","tls://second:6380"],"sentinels":["10.0.0.2:26379"]}`
	third  = `{"node":"n3","clients":["10.0.0.3:6379"]}`
)

// TestNewMembersAreListedAtOnce checks that a survey from before the joins doesn't hide the new nodes from the next client.
func TestNewMembersAreListedAtOnce(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := &cluster{leader: "n1", answers: []string{}, joining: 2}
		d, _ := directory(c)
		d.View(t.Context())
		c.joining = 0
		c.set("n1", 0, second, third)
		if got := summary(d.View(t.Context())); got != "10.0.0.1:6379 10.0.0.2:6379 10.0.0.3:6379" {
			t.Errorf("the nodes are %s", got)
		}
	})
}

// TestMasterFollowsTheLeader checks that clients learn of the leader, and after its death of another node at once. A node that has lost its
// cluster names no master to Sentinel clients.
func TestMasterFollowsTheLeader(t *testing.T) {
	c := &cluster{}
	d, pass := directory(c)
	for _, step := range []struct {
		name    string
		leader  string
		silent  time.Duration
		answers []string
		nodes   string
		master  string // that Sentinel clients are told
	}{
		{"a leader", "n3", 0, []string{second, third}, "10.0.0.3:6379 10.0.0.1:6379 10.0.0.2:6379", "10.0.0.3:6379"},
		{"its death", "", 10 * time.Millisecond, nil, "10.0.0.1:6379 10.0.0.2:6379 10.0.0.3:6379!", "10.0.0.1:6379"},
		{"the next leader", "n2", 0, []string{second}, "10.0.0.2:6379 10.0.0.1:6379 10.0.0.3:6379!", "10.0.0.2:6379"},
		{"out of touch", "", LeaderlessMax + 1, nil, "10.0.0.2:6379 10.0.0.1:6379 10.0.0.3:6379!", ""},
	} {
		c.set(step.leader, step.silent, step.answers...)
		pass(staleAfter + 1) // so that the view waits for the survey
		d.LeaderChanged()
		v := d.View(t.Context())
		if got := summary(v); got != step.nodes {
			t.Errorf("%s: the nodes are %s, want %s", step.name, got, step.nodes)
		}
		for _, other := range (&Sentinel{View: v}).Sentinels().Elems {
			if flags := other.Elems[9].Str; flags != "sentinel" {
				t.Errorf("%s: a Sentinel is called %s, and Redisson would forget it", step.name, flags)
			}
		}
		master := ""
		if at, ok := v.MasterAddress(false); ok {
			master = at.String()
		}
		if master != step.master {
			t.Errorf("%s: the master is %q, want %q", step.name, master, step.master)
		}
	}
}

// TestGuessReachesEveryMajority checks that a node without a quorum names a node of the majority within two turns, however five nodes are
// split, and always the same one among three.
func TestGuessReachesEveryMajority(t *testing.T) {
	guesses := func(nodes int, leader string) map[string]bool {
		named := map[string]bool{}
		for turn := range 2 {
			v := &View{Self: "n1", Voters: nodes}
			for i := 1; i <= nodes; i++ {
				v.Nodes = append(v.Nodes, Node{Name: fmt.Sprint("n", i), Up: true})
			}
			named[v.guess(leader, turn)] = true
		}
		return named
	}
	for _, leader := range []string{"", "n1", "n2", "n3"} {
		if got := guesses(5, leader); len(got) != 2 || got["n1"] {
			t.Errorf("of five nodes, after the leader %q: %v; one other node may be cut off, too", leader, got)
		}
		if got := guesses(3, leader); len(got) != 1 || got["n1"] || leader > "n1" && !got[leader] {
			t.Errorf("of three nodes, after the leader %q: %v", leader, got)
		}
	}
}

// TestElectionIsNoLostQuorum checks that the limit grows with the heartbeat timeout.
func TestElectionIsNoLostQuorum(t *testing.T) {
	c := &cluster{}
	d, _ := directory(c)
	for heartbeat, limit := range map[time.Duration]time.Duration{replica.DefaultHeartbeat: LeaderlessMax, 2 * time.Second: 10 * time.Second} {
		d.Heartbeat = heartbeat
		for silent, want := range map[time.Duration]bool{limit: false, limit + 1: true} {
			c.set("", silent)
			if d.HasLostQuorum() != want {
				t.Errorf("a heartbeat timeout of %v, no leader for %v: lost is %v", heartbeat, silent, !want)
			}
		}
	}
}

// TestEveryNewMasterIsAChange checks that clients are told of the first leader, with its TLS port, and of the same leader again if they may
// have gone to another node.
func TestEveryNewMasterIsAChange(t *testing.T) {
	c := &cluster{}
	d, _ := directory(c)
	change := func(want string) {
		t.Helper()
		if from, to, changed := d.LeaderChanged(); fmt.Sprintf("%s %s %v", from, to, changed) != want {
			t.Errorf("from %q to %q: %v, want %s", from, to, changed, want)
		}
	}
	c.set("n2", 0, second, third)
	change(" n2 true")
	d.mu.Lock() // the survey may still be running
	got := d.told["n2"].Clients
	d.mu.Unlock()
	if len(got) != 2 {
		t.Errorf("the first leader is announced with the addresses %q", got)
	}
	change("n2 n2 false")
	c.set("", time.Millisecond)
	d.View(t.Context())
	c.set("n2", 0, second, third)
	change("n1 n2 true")
	change("n2 n2 false")
}

// TestAddressesFitTheConnection checks that clients with TLS get ports that speak it, and Sentinel clients the ports for them, where a
// node has any.
func TestAddressesFitTheConnection(t *testing.T) {
	c := &cluster{}
	c.set("n2", 0, second, third)
	d, _ := directory(c)
	v := d.View(t.Context())
	for _, want := range []struct{ node, plain, tls string }{
		{"n1", "10.0.0.1:6379", "10.0.0.1:6380"}, {"n2", "10.0.0.2:6379", "second:6380"}, {"n3", "10.0.0.3:6379", "10.0.0.3:6379"},
	} {
		plain, _ := v.Address(want.node, false)
		tls, _ := v.Address(want.node, true)
		if plain.String() != want.plain || tls.String() != want.tls {
			t.Errorf("%s is at %s and by TLS at %s, want %+v", want.node, plain, tls, want)
		}
	}
	for port, want := range map[bool]string{true: "10.0.0.2 26379 10.0.0.3 6379", false: "10.0.0.2 6379 10.0.0.3 6379"} {
		var got []string
		for _, other := range (&Sentinel{View: v, Port: port}).Sentinels().Elems {
			got = append(got, other.Elems[3].Str, other.Elems[5].Str)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("the other Sentinels are at %q, want %s", got, want)
		}
	}
}

// TestLoopbackIsReplaced checks that a client of another machine gets the address that it has reached, if the node knows none but the
// loopback address.
func TestLoopbackIsReplaced(t *testing.T) {
	c := &cluster{}
	c.set("n1", 0)
	d := New(Announcement{Node: "n1", Clients: []string{"127.0.0.1:6379"}}, c, func() time.Duration { return time.Hour })
	for local, want := range map[string]string{"192.168.1.5:6379": "192.168.1.5:6379", "127.0.0.1:6379": "127.0.0.1:6379", "/run/redfence:0": "127.0.0.1:6379"} {
		if at, _ := d.View(t.Context()).For(local).MasterAddress(false); at.String() != want {
			t.Errorf("a client of %s gets %s, want %s", local, at, want)
		}
	}
}

// TestStartingNodeIsUnready checks that the empty answer of a node that starts brings up no dead node, and is soon asked for again.
func TestStartingNodeIsUnready(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		c := &cluster{}
		d, pass := directory(c)
		for _, step := range [][2]string{{"", "10.0.0.2:6379! 10.0.0.3:6379!"}, {second, "10.0.0.2:6379 10.0.0.3:6379!"}} {
			c.set("n1", 0, step[0])
			pass(freshFor + 1)
			if got := summary(d.View(t.Context())); !strings.HasSuffix(got, step[1]) {
				t.Errorf("after %q the nodes are %s", step[0], got)
			}
		}
	})
}

// TestSurveysAreRare checks that many clients cause one survey a second.
func TestSurveysAreRare(t *testing.T) {
	c := &cluster{}
	c.set("n1", 0, second, third)
	d, pass := directory(c)
	for range 100 {
		d.View(t.Context())
	}
	if c.asked != 1 {
		t.Errorf("%d surveys for 100 clients", c.asked)
	}
	pass(staleAfter + 1)
	d.View(t.Context())
	if c.asked != 2 {
		t.Errorf("%d surveys after a pause, want 2", c.asked)
	}
}

// slowNode is a Backend that has a leader and is not ready.
type slowNode struct{ *cluster }

func (slowNode) Ready() error { return errors.New("the disk is slow") }

// TestUnreadyNodeIsDown checks what an unready follower and its peers tell clients.
func TestUnreadyNodeIsDown(t *testing.T) {
	c := &cluster{leader: "n3", answers: []string{third}}
	slow := New(Announcement{Node: "n2"}, slowNode{c}, func() time.Duration { return 0 })
	v := slow.View(t.Context())
	if got := fmt.Sprint(v.NodeLines(false), v.Info()); !strings.Contains(got, "myself,slave,fail") || !strings.Contains(got, "state:fail") {
		t.Errorf("the node says %s", got)
	}
	if len(v.shown()) != 1 || v.Replication(false).Linked {
		t.Errorf("the node offers itself: %s", summary(v))
	}
	d, pass := directory(c)
	for _, step := range [][2]string{{slow.Answer(), "10.0.0.2:6379!"}, {second, "10.0.0.2:6379"}} {
		c.set("n3", 0, step[0], third)
		pass(freshFor + 1)
		if got := summary(d.View(t.Context())); !strings.HasSuffix(got, step[1]) {
			t.Errorf("after %s the nodes are %s", step[0], got)
		}
	}
}

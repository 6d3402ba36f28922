package cluster

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/redfencetest"
	"github.com/redfence/redfence/server/replica"
	"github.com/redfence/redfence/tests/freeport"
)

// TestSilentLeader: whoever looks at a cluster whose leader has just died sees soon what the others know.
func TestSilentLeader(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0") // nobody accepts
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	began := time.Now()
	if st, err := StatusOf(t.Context(), operator.Target{}, ln.Addr().String()); err == nil {
		t.Errorf("it replied %v", st)
	}
	if took := time.Since(began); took > operator.Timeout/2 {
		t.Errorf("asking took %v", took)
	}
}

// A node that has as many clients as it may is healthy: a restart would cut them off.
func TestFullNodeIsHealthy(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Write([]byte("-ERR max number of clients reached\r\n"))
			conn.Close()
		}
	}()
	if err := checkNode(t.Context(), operator.Target{Addr: ln.Addr().String()}, false); err != nil {
		t.Errorf("the check failed: %v", err)
	}
}

// TestAnotherNodeAtTheAddress checks a member whose address leads to the node that was asked, as a published port does inside a container.
func TestAnotherNodeAtTheAddress(t *testing.T) {
	n := redfencetest.Start(t, 1).Nodes[0]
	own, err := StatusOf(t.Context(), operator.Target{}, n.Addr)
	if err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]bool{n.ID: false, "dead": true} {
		st := &Status{Cluster: own.Cluster, Members: []Member{{Member: model.Member{Node: id, Client: n.Addr}}}}
		st.diagnoseMembers(t.Context(), operator.Target{})
		var out strings.Builder
		if err := writeStatus(&out, st, nil); err != nil || strings.Contains(out.String(), stateDown) != want {
			t.Errorf("%s: got %v and:\n%s", id, err, &out)
		}
	}
}

// TestLeaderOutOfReach asks a follower as through kubectl port-forward. Only the leader knows that a node is down.
func TestLeaderOutOfReach(t *testing.T) {
	closed := freeport.Addrs(t, 3)
	c := redfencetest.Start(t, 3, func(cfg *node.Config) { cfg.Advertise, closed = closed[:1], closed[1:] })
	leader := c.Leader()
	followers := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *redfencetest.Node) bool { return n == leader })
	followers[1].Stop()
	target := operator.Target{Addr: followers[0].Addr}
	st, err := Diagnose(t.Context(), &target)
	if err != nil {
		t.Fatal(err)
	}
	if m := st.Member(followers[1].ID); !m.IsAway() || m.remedy(st, &target) == "" {
		t.Errorf("the stopped node is %q, with the remedy %q", m.State, m.remedy(st, &target))
	}
}

func TestStatusShowsClockOffsets(t *testing.T) {
	st := &Status{Node: "n1", Leader: "n1"}
	for _, m := range model.ParseMembers(model.MemberList([]replica.MemberStatus{
		{Node: "n1", ClockOffset: 900 * time.Millisecond, HasClockOffset: true},
		{Node: "n2", ClockOffset: time.Minute, HasClockOffset: true},
		{Node: "n3", ClockOffset: -2 * time.Second, HasClockOffset: true},
	})) {
		st.Members = append(st.Members, Member{Member: m})
	}
	var out strings.Builder
	if writeStatus(&out, st, new(operator.Target)) != nil || writeCluster(&out, st, new(operator.Target)) != nil {
		t.Fatal("can't write the status")
	}
	for text, want := range map[string]int{"n1's clock": 0, "n2's clock is 1m0s ahead of TIME": 2, "n3's clock is 2s behind TIME": 2} {
		if strings.Count(out.String(), text) != want {
			t.Errorf("want %q %d times in:\n%s", text, want, &out)
		}
	}
}

func TestStatusShowsFaults(t *testing.T) {
	const fault = "the link n1 -> n2 is broken"
	for name, c := range map[string]struct {
		asked, notReady, fault string
		heard                  int64
	}{
		"known to the leader": {"n1", "", fault, 10},
		"silent":              {"n1", "", fault, 9000},
		"known to the node":   {"n2", fault, "", 10},
	} {
		st := ParseStatus(map[any]any{"node": c.asked, "leader": "n1", "not_ready": c.notReady, "members": []any{
			map[any]any{"node": "n1", "voter": int64(1), "leader": int64(1)},
			map[any]any{"node": "n2", "voter": int64(1), "heard_ms": c.heard, "fault": c.fault, "client": freeport.Addrs(t, 1)[0]},
			map[any]any{"node": "n3", "voter": int64(1)},
		}})
		if m := st.Member("n2"); m.IsSilent() {
			m.diagnose(t.Context(), operator.Target{}, st)
		}
		var out strings.Builder
		if writeStatus(&out, st, new(operator.Target)) != nil || writeCluster(&out, st, new(operator.Target)) != nil {
			t.Fatal("can't write the status")
		}
		for text, want := range map[string]int{"can't serve: " + fault: 2, "2 of 3": 1, "down": 0, "start it": 0} {
			if strings.Count(out.String(), text) != want {
				t.Errorf("%s: want %q %d times in:\n%s", name, text, want, &out)
			}
		}
	}
}

func TestStatusSaysWhyThereIsNoLeader(t *testing.T) {
	var out strings.Builder
	if err := writeStatus(&out, &Status{Node: "n1", NotReady: "no leader"}, nil); err != nil || !strings.Contains(out.String(), "n1 can't serve: no leader") {
		t.Errorf("got %q, %v", &out, err)
	}
}

func TestStatusShowsSlowStorage(t *testing.T) {
	for fsync, want := range map[any]int{nil: 0, int64(99): 0, int64(150): 2} {
		st := ParseStatus(map[any]any{"node": "n1", "fsync_ms": fsync})
		var out strings.Builder
		if writeStatus(&out, st, new(operator.Target)) != nil || writeCluster(&out, st, new(operator.Target)) != nil {
			t.Fatal("can't write the status")
		}
		if strings.Count(out.String(), "n1 has slow storage") != want {
			t.Errorf("want the warning %d times for %v ms in:\n%s", want, fsync, &out)
		}
	}
}

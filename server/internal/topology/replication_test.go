package topology

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
)

// TestReplication checks that a node is the master exactly if its Sentinel replies name it, and so never without a quorum.
func TestReplication(t *testing.T) {
	c := &cluster{}
	d, _ := directory(c)
	for _, step := range []struct {
		name   string
		leader string
		silent time.Duration
		want   string
	}{
		{"it leads, and n3 is down", "n1", 0, "[[role master] [connected_slaves 1] [slave0 ip=10.0.0.2,port=6379,state=online,offset=9,lag=0]]"},
		{"it has lost its place", "", time.Millisecond, "[[role slave] [master_host 10.0.0.2] [master_port 6379] [master_link_status up]"},
		{"it follows", "n2", 0, "[[role slave] [master_host 10.0.0.2] [master_port 6379] [master_link_status up]"},
		{"it stands in during an election", "", time.Millisecond, "[[role master]"},
		{"it has no quorum", "", LeaderlessMax + 1, "[[role slave] [master_host 10.0.0.2] [master_port 6379] [master_link_status down]"},
	} {
		c.set(step.leader, step.silent, second)
		d.LeaderChanged()
		if running, _ := d.refresh(); running != nil {
			<-running
		}
		v := d.View(context.Background())
		r := v.Replication(false)
		if got := fmt.Sprint(r.InfoFields()); !strings.HasPrefix(got, step.want) {
			t.Errorf("%s: got %s, want %s", step.name, got, step.want)
		}
		if at, _ := v.MasterAddress(false); (at.Host == "10.0.0.1") == r.IsReplica {
			t.Errorf("%s: Sentinel names %v, and the node is %+v", step.name, at, r)
		}
	}
}

// TestReplicationAddresses checks the address of the master for a TLS client, and on a node that knows no other node.
func TestReplicationAddresses(t *testing.T) {
	follower := &View{Self: "n1", Master: "n2", Serves: true, Nodes: []Node{{Name: "n2", Clients: endpoints([]string{"a:1", "tls://b:2"})}}}
	if got := follower.Replication(true).ReplicaOf(); got != "b 2" {
		t.Errorf("a TLS client is told %q", got)
	}
	alone := &View{Self: "n1", Master: "n1", Nodes: []Node{{Name: "n1", Clients: endpoints([]string{"a:1"})}}}
	if r := alone.Replication(false); r.ReplicaOf() != "? 0" || r.Role().Elems[3].Str != "connect" {
		t.Errorf("a node without a quorum is %+v", r)
	}
}

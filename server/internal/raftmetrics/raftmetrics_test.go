package raftmetrics

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
)

type noopFSM struct{ raft.FSM }

func (noopFSM) Apply(*raft.Log) any { return nil }

// TestRaftMetrics checks that the registry has a raft node's metrics, a timer as a summary and a counter with its value.
// `make lint` also runs it with the build tag hashicorpmetrics.
func TestRaftMetrics(t *testing.T) {
	registry := prometheus.NewRegistry()
	sink, err := NewSink(registry)
	if err != nil {
		t.Fatal(err)
	}
	if err := SetGlobal(sink); err != nil {
		t.Fatal(err)
	}
	conf := raft.DefaultConfig()
	conf.LocalID, conf.LogOutput = "n1", io.Discard
	conf.HeartbeatTimeout, conf.ElectionTimeout, conf.LeaderLeaseTimeout = 20*time.Millisecond, 20*time.Millisecond, 20*time.Millisecond
	addr, trans := raft.NewInmemTransport("")
	store := raft.NewInmemStore()
	node, err := raft.NewRaft(conf, noopFSM{}, store, store, raft.NewInmemSnapshotStore(), trans)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = node.Shutdown().Error() }()
	servers := raft.Configuration{Servers: []raft.Server{{ID: conf.LocalID, Address: addr}}}
	if err := node.BootstrapCluster(servers).Error(); err != nil {
		t.Fatal(err)
	}
	if !<-node.LeaderCh() {
		t.Fatal("the node doesn't lead")
	}
	for range 3 {
		if err := node.Apply([]byte("x"), time.Minute).Error(); err != nil {
			t.Fatal(err)
		}
	}
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, f := range families {
		if !strings.HasPrefix(f.GetName(), "redfence_raft_") {
			t.Errorf("metric %s", f.GetName())
		}
		got[f.GetName()] = f.GetMetric()[0].String()
	}
	if m := got["redfence_raft_apply"]; !strings.Contains(m, "counter") || !strings.Contains(m, "value:3") {
		t.Errorf("redfence_raft_apply is %q, want a counter of 3; all: %v", m, got)
	}
	if m := got["redfence_raft_fsm_apply"]; !strings.Contains(m, "sample_count") {
		t.Errorf("redfence_raft_fsm_apply is %q, want a summary; all: %v", m, got)
	}
}

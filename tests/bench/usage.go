package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// usage is the work of a system's nodes during a run. A figure that the system doesn't report is 0.
type usage struct {
	Fsyncs []float64 `json:"fsyncs_per_second"` // of each node, the leader first
	Busy   float64   `json:"cpus_busy_percent"` // of the whole machine
	// The mean times of a command at the node that received it, of a commit, and of a follower's write. Each is a part of the previous one.
	Command float64 `json:"command_ms"`
	Commit  float64 `json:"commit_ms"`
	Write   float64 `json:"write_ms"`
}

// Raft times each call of StoreLogs, which is one fsync for any number of entries.
const (
	leaderWrites   = "redfence_raft_leader_dispatchLog"
	followerWrites = "redfence_raft_rpc_appendEntries_storeLogs"
	etcdWrites     = "etcd_disk_wal_fsync_duration_seconds"
)

// meter returns a function that returns the usage since the call of meter.
func (s hostedSystem) meter(t *testing.T, leader int) func() usage {
	var before []samples
	for i := range s.metrics {
		before = append(before, scrape(t, s.metrics[(leader+i)%3]))
	}
	began := time.Now()
	busyBefore, idleBefore := cpuTicks()
	return func() (u usage) {
		took := time.Since(began)
		busy, idle := cpuTicks()
		u.Busy = 100 * (busy - busyBefore) / max(1, busy-busyBefore+idle-idleBefore)
		for i := range before {
			node := scrape(t, s.metrics[(leader+i)%3])
			for name, value := range before[i] {
				node[name] -= value
			}
			u.Fsyncs = append(u.Fsyncs, (node[leaderWrites+"_count"]+node[followerWrites+"_count"]+node[etcdWrites+"_count"])/took.Seconds())
			u.Command = max(u.Command, 1000*node.mean("redfence_run_seconds")) // redsync waits for the slowest seat
			u.Commit = max(u.Commit, 1000*node.mean("redfence_commit_seconds"))
			u.Write = max(u.Write, node.mean(followerWrites))
		}
		return u
	}
}

// samples are a node's metrics by name.
type samples map[string]float64

// mean returns the mean of a histogram or a summary, or 0 if it is empty.
func (s samples) mean(name string) float64 { return s[name+"_sum"] / max(1, s[name+"_count"]) }

func scrape(t *testing.T, addr string) samples {
	resp, err := (&http.Client{Timeout: hangWait}).Get("http://" + addr + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	all := samples{}
	for line := range strings.SplitSeq(string(text), "\n") {
		name, value, _ := strings.Cut(line, " ")
		if n, err := strconv.ParseFloat(value, 64); err == nil {
			all[name] = n
		}
	}
	return all
}

// cpuTicks returns the machine's CPU times since its start, or zeros on a system other than Linux.
func cpuTicks() (busy, idle float64) {
	var user, nice, system, ioWait, irq, softIRQ, steal float64
	text, _ := os.ReadFile("/proc/stat")
	_, _ = fmt.Sscanf(string(text), "cpu %g %g %g %g %g %g %g %g", &user, &nice, &system, &idle, &ioWait, &irq, &softIRQ, &steal)
	return user + nice + system + irq + softIRQ + steal, idle + ioWait
}

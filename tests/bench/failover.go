package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// failover has the times from a fault of the leader to the next grant by a majority of seats, in one kind of cluster.
type failover struct {
	Nodes int       `json:"nodes"`
	TLS   bool      `json:"tls"`             // between the nodes, with a cluster secret
	Fault string    `json:"fault,omitempty"` // one of hangs; empty for a kill
	This  []float64 `json:"this_build_ms"`
	Old   []float64 `json:"old_build_ms,omitempty"`
}

// failovers are the kinds that are measured.
var failovers = []failover{{Nodes: 3}, {Nodes: 3, TLS: true}, {Nodes: 5}, {Nodes: 5, TLS: true}}

// measureFailovers measures one kind after the other. This build and the one that -old names, if it names one, take turns.
func measureFailovers(t *testing.T, r *report, size scale) {
	r.Old = *oldFlag
	for _, f := range failovers {
		t.Run(f.title(), func(t *testing.T) {
			current, old := f.start(t, ""), (*process.Cluster)(nil)
			if r.Old != "" {
				old = f.start(t, process.Released(t, r.Old))
			}
			for i := range size.Kills {
				f.This = append(f.This, f.once(t, current, i, kill))
				if old != nil {
					f.Old = append(f.Old, f.once(t, old, i, kill))
				}
			}
			r.Failovers = append(r.Failovers, f)
		})
	}
}

func (f *failover) title() string {
	with := ""
	if f.TLS {
		with = ", TLS"
	}
	return fmt.Sprintf("kill -9, %d nodes%s", f.Nodes, with)
}

// start starts a cluster of a binary, or of the one under test, with a seat for each node.
func (f *failover) start(t *testing.T, binary string) *process.Cluster {
	c := process.New(t, f.Nodes)
	ca, err := securetest.New(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range c.Nodes {
		n.Bin, n.Seats = binary, freeport.Addrs(t, f.Nodes)
		if f.TLS {
			files, err := ca.Issue(n.ID, time.Hour)
			if err != nil {
				t.Fatal(err)
			}
			n.Args = append(n.Args, "--raft-tls-cert-file", files.Cert, "--raft-tls-key-file", files.Key, "--raft-tls-ca-file", files.CA)
			n.Env = append(n.Env, "REDFENCE_CLUSTER_SECRET="+strings.Repeat("0123456789abcdef", 4))
		}
		n.Start()
	}
	c.Ready()
	return c
}

// once strikes the leader, asks the seats of the other nodes for a lock, and returns the milliseconds from the signal until a
// majority of all seats has granted it. Then the cluster is made whole again.
func (f *failover) once(t *testing.T, c *process.Cluster, round int, strike func(*process.Node) (resume func())) float64 {
	leader := c.Leader()
	var seats []*redis.Client
	for i, n := range c.Nodes {
		if n != leader {
			seat := process.NewClient(n.Seats[i])
			defer seat.Close()
			process.Until(t, n.ID+" serves", func() bool { return seat.Set(t.Context(), "before", round, lease).Err() == nil })
			seats = append(seats, seat)
		}
	}
	<-time.After(rand.N(heartbeatPause))
	began := time.Now()
	resume := strike(leader)
	votes := make(chan error, len(seats))
	for _, seat := range seats {
		go func() {
			votes <- seat.Do(t.Context(), "SET", fmt.Sprint("lock", round), "v", "NX", "PX", lease.Milliseconds()).Err()
		}()
	}
	var took time.Duration
	for i := range seats {
		if err := <-votes; err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		if i == f.Nodes/2 {
			took = time.Since(began)
		}
	}
	resume()
	c.Ready()
	return millis(took)
}

func kill(n *process.Node) (restart func()) {
	n.Kill()
	return n.Start
}

// p95 returns the least figure that 95 % of the figures don't exceed.
func p95(figures []float64) float64 {
	return slices.Sorted(slices.Values(figures))[(len(figures)*95+99)/100-1]
}

func showFailover(figures []float64) string {
	if len(figures) == 0 {
		return "-"
	}
	s := spreadOf(figures)
	return fmt.Sprintf("%.0f, %.0f, %.0f", s.median, p95(figures), s.most)
}

func (r *report) failovers(b *strings.Builder) {
	fmt.Fprintf(b, "\n## Failover\n\nMilliseconds from the signal to the leader until a majority of the seats, one on each node, has granted a lock: median, p95, maximum.\n"+
		"TLS is between the nodes, with a cluster secret. The targets after a kill: a median of at most %.2f of that of a build that waits\n"+
		"for the heartbeat timeout, such as 3b3ef40, and a p95 of at most %d ms.\n\n", failoverRatioMost, failoverP95Most)
	fmt.Fprintf(b, "| fault | times | this build | old build %s | ratio of the medians | ratio | p95 |\n| --- | --- | --- | --- | --- | --- | --- |\n", r.Old)
	met := map[bool]string{true: "met", false: "not met"}
	for _, f := range r.Failovers {
		ratio, ratioMet, p95Met := "-", "not run", met[p95(f.This) <= failoverP95Most]
		if len(f.Old) > 0 {
			seen := spreadOf(f.This).median / spreadOf(f.Old).median
			ratio, ratioMet = fmt.Sprintf("%.3f", seen), met[seen <= failoverRatioMost]
		}
		fmt.Fprintf(b, "| %s | %d | %s | %s | %s | %s | %s |\n", f.title(), len(f.This), showFailover(f.This), showFailover(f.Old), ratio, ratioMet, p95Met)
	}
}

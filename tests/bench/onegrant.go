package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"runtime/trace"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/process"
)

// oneGrant is where the time of a SET NX PX goes while the nodes have nothing else to do.
type oneGrant struct {
	Plain  []float64 `json:"acquire_ms"`        // while nothing is traced
	Traced []float64 `json:"traced_acquire_ms"` // while the client and the nodes are traced
	Common []float64 `json:"common_acquire_ms"` // of the traced ones, those with the most frequent chain of steps
	Steps  []step    `json:"steps"`             // of that chain, with medians
}

// measureOneGrant has one client take and release a lock at the leader of three nodes,
// by turns without and with a trace of all four processes.
func measureOneGrant(t *testing.T, r *report, size scale) {
	c := process.Start(t, 3, "--pprof")
	leader := c.Leader()
	nodes := append([]*process.Node{leader}, c.Others(leader)...)
	client := redisClient(leader.Client, 1)
	defer client.Close()
	var chains [][]step
	for range size.Rounds {
		plain, stop := context.WithTimeout(t.Context(), size.Length)
		took, err := repeatGrant(client, plain.Done())
		stop()
		if err != nil {
			t.Errorf("one grant: %v", err)
			return
		}
		r.OneGrant.Plain = append(r.OneGrant.Plain, took...)
		traces, err := traceGrants(client, nodes, size.Length)
		if err != nil {
			t.Errorf("one grant, traced: %v", err)
			return
		}
		took, found := traces.grants()
		r.OneGrant.Traced, chains = append(r.OneGrant.Traced, took...), append(chains, found...)
	}
	common := largestGroup(chains, goroutines)
	for _, steps := range common {
		r.OneGrant.Common = append(r.OneGrant.Common, total(steps))
	}
	r.OneGrant.Steps = typical(common)
}

// repeatGrant takes and releases a lock until stop is closed, and returns how many ms each
// SET took. A pause before each command lets the nodes finish the one before.
func repeatGrant(client *redis.Client, stop <-chan struct{}) (took []float64, err error) {
	ctx := context.Background()
	for {
		select {
		case <-stop:
			return took, nil
		case <-time.After(grantPause):
		}
		began := time.Now()
		trace.WithRegion(ctx, "grant", func() {
			err = client.Do(ctx, "SET", "grant", "v", "NX", "PX", lease.Milliseconds()).Err()
		})
		took = append(took, millis(time.Since(began)))
		<-time.After(grantPause)
		if err == nil {
			err = client.Del(ctx, "grant").Err()
		}
		if err != nil {
			return nil, err
		}
	}
}

// traceGrants takes and releases a lock for so long while the client and the nodes, the
// leader first, are traced.
func traceGrants(client *redis.Client, nodes []*process.Node, length time.Duration) (*tracedNodes, error) {
	texts, errs := make([]bytes.Buffer, len(nodes)+1), make([]error, len(nodes)+1)
	if err := trace.Start(&texts[0]); err != nil {
		return nil, err
	}
	var all sync.WaitGroup
	for i, n := range nodes {
		all.Go(func() { errs[i+1] = traceNode(&texts[i+1], n, length) })
	}
	done := make(chan struct{})
	go func() { all.Wait(); close(done) }()
	_, errs[0] = repeatGrant(client, done)
	trace.Stop()
	<-done
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	traces := make([]*timeline, len(texts))
	for i := range texts {
		var err error
		traces[i], err = readTimeline([]string{"client", "leader", "follower"}[min(i, 2)], &texts[i])
		if err != nil {
			return nil, err
		}
	}
	return newTracedNodes(traces[:1], traces[1:2], traces[2:]), nil
}

// traceNode writes a trace of the node's next length to to.
func traceNode(to io.Writer, n *process.Node, length time.Duration) error {
	resp, err := http.Get(fmt.Sprintf("http://%s/debug/pprof/trace?seconds=%f", n.HTTP, length.Seconds()))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("trace of %s: %s", n.ID, resp.Status)
	}
	_, err = io.Copy(to, resp.Body)
	return err
}

func (r *report) granted(b *strings.Builder) {
	g := &r.OneGrant
	if len(g.Steps) == 0 {
		return
	}
	p50 := func(took []float64) float64 { return spreadOf(took).median }
	fmt.Fprintf(b, "\n## The steps of one grant\n\nSET NX PX of one client through the leader of three nodes that had nothing to do for %v before: p50 %.3f ms, and %.3f ms while the client and the nodes are traced.\n"+
		"%d of %d traced SETs took these steps, with a p50 of %.3f ms. A step is the work of one goroutine, from its wake-up until it wakes the next one. The medians, in µs, add up to %.3f ms.\n\n"+
		"*Woke up after* is the time until the goroutine ran. A message to another process is on its way while its sender runs, and then in *woke up after* of its receiver.\n"+
		"*Ran* includes system calls that the Go runtime doesn't trace, such as those on the nodes' connections.\n\n",
		grantPause, p50(g.Plain), p50(g.Traced), len(g.Common), len(g.Traced), p50(g.Common), total(g.Steps))
	b.WriteString("| node | goroutine | waited for | woke up after | ran | system calls | the longest |\n| --- | --- | --- | --- | --- | --- | --- |\n")
	for _, s := range g.Steps {
		call := "-"
		if s.Call != "" {
			call = fmt.Sprintf("%s %.0f", s.Call, s.CallTook)
		}
		fmt.Fprintf(b, "| %s | %s | %s | %.0f | %.0f | %.0f | %s |\n", s.Node, s.Goroutine, s.Waited, s.Woke, s.Ran, s.Called, call)
	}
}

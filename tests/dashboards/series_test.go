package dashboards_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/prometheus"
)

// held is for how long the clients of the test hold a lock.
const held = 100 * time.Millisecond

// none has the metrics without a series in a healthy cluster, and the reason.
var none = map[string]string{
	"redfence_misdirected_locks_total": "no client has taken nodes for masters of their own; its series have the clients' names",
}

// TestSeriesOfACluster starts three nodes whose clients take locks, wait for them, lose them and let them expire, and a Prometheus that
// scrapes the nodes. Then each query of the dashboard and each metric of the alerts must have series, and the times must be those of the
// clients.
func TestSeriesOfACluster(t *testing.T) {
	ca, err := securetest.New(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	files, err := ca.Issue("node", 30*24*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	c := process.Start(t, 3, "--raft-tls-cert-file", files.Cert, "--raft-tls-key-file", files.Key, "--raft-tls-ca-file", files.CA)
	if err := c.Leader().Redis().Do(t.Context(), "ACL", "SETUSER", "default", "maxmemory=1gb", "maxclients=1000").Err(); err != nil {
		t.Fatal(err)
	}
	p := prometheus.Start(t, rulesFile, append([]*process.Node{c.StartProxy(c.Nodes[0])}, c.Nodes...))
	end := useLocks(t, c)
	defer end()

	process.Until(t, "hundreds of locks have ended", func() bool {
		found, err := p.Query(`sum(redfence_lock_held_seconds_count) > 300`)
		return err == nil && len(found) > 0
	})
	for _, r := range rows {
		for _, panel := range r.panels {
			for _, q := range panel.queries {
				checkQuery(t, p, panel.title, q)
			}
		}
	}
	checkRules(t, p)
	end()
	checkSum(t, p)
}

// TestCountersBeginAtZero: increase() and rate() ignore the first value of a series, so each that an alert counts must exist from the start.
func TestCountersBeginAtZero(t *testing.T) {
	c := process.Start(t, 1)
	p := prometheus.Start(t, rulesFile, []*process.Node{c.Nodes[0], c.StartProxy(c.Nodes[0])})
	for _, r := range readRules(t) {
		for _, m := range regexp.MustCompile(`(?:increase|rate)\((\w+(?:\{[^}]*\})?)\[`).FindAllStringSubmatch(r.Expr, -1) {
			if none[m[1]] == "" {
				process.Until(t, r.Alert+": a new node or proxy has "+m[1], func() bool {
					found, err := p.Query(m[1])
					return err == nil && len(found) > 0
				})
			}
		}
	}
}

// TestOverrunFiresAlert checks that one late release on a real node fires the alert.
func TestOverrunFiresAlert(t *testing.T) {
	nodes := process.Start(t, 1).Nodes
	p, client := prometheus.Start(t, rulesFile, nodes), nodes[0].Redis()
	await := func(expr string) {
		process.Until(t, expr, func() bool {
			found, err := p.Query(expr)
			return err == nil && len(found) > 0
		})
	}
	await("redfence_lock_overruns_total == 0")
	for _, command := range [][]any{
		{"LOCK.ACQUIRE", "job", "slow", 1000}, {"LOCK.ACQUIRE", "job", "next", 60_000, "WAIT", 60_000}, {"LOCK.RELEASE", "job", "slow"},
	} {
		if err := client.Do(t.Context(), command...).Err(); err != nil {
			t.Fatalf("%v: %v", command, err)
		}
	}
	await(`ALERTS{alertname="RedfenceLockOverrun",alertstate="firing"}`)
}

// useLocks starts clients that use locks until end is called, and changes the leader once.
func useLocks(t *testing.T, c *process.Cluster) (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	released := make(chan struct{}, 1) // a lock has ended
	forever := func(pause time.Duration, step func() error) {
		wg.Go(func() {
			for {
				if err := step(); err != nil && !errors.Is(err, redis.Nil) && ctx.Err() == nil {
					t.Error(err)
				}
				select {
				case <-ctx.Done():
					return
				case <-time.After(pause):
				}
			}
		})
	}
	for i, n := range c.Nodes {
		client, owner := n.Redis(), n.ID
		for lane := range 2 {
			name := fmt.Sprintf("%s %d", owner, lane)
			forever(0, func() error {
				err := client.SetNX(ctx, name, owner, time.Minute).Err()
				<-time.After(held)
				err = errors.Join(err, client.Del(context.WithoutCancel(ctx), name).Err())
				select {
				case released <- struct{}{}:
				default:
				}
				return err
			})
		}
		forever(0, func() error { // three owners in line for one lock
			if err := client.Do(ctx, "LOCK.ACQUIRE", "queue", owner, 60_000, "WAIT", 10_000).Err(); err != nil {
				return err
			}
			<-time.After(held)
			return client.Do(context.WithoutCancel(ctx), "LOCK.RELEASE", "queue", owner).Err()
		})
		lost := fmt.Sprint("lost ", i)
		forever(time.Second, func() error {
			expires := client.SetNX(ctx, "expires "+owner, owner, 200*time.Millisecond).Err()
			if expires != nil && strings.HasPrefix(expires.Error(), "ERR lease ended") { // while the leader changes
				expires = nil
			}
			taken := client.SetNX(ctx, lost, owner, time.Minute).Err()
			broken := client.Do(ctx, "LOCK.BREAK", lost).Err()
			if err := client.Do(ctx, "LPUSH", "queue").Err(); err == nil {
				return errors.New("LPUSH without an element has succeeded")
			}
			return errors.Join(expires, taken, broken)
		})
	}
	<-released // so that both leaders count some
	to := c.Others(c.Leader())[0]
	if out, err := exec.Command(process.Binary(t), "cluster", "transfer-leader", to.ID, "--addr", to.Client).CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
	return func() { cancel(); wg.Wait() }
}

// believable has the least and the most seconds that a graph may show, by its title: the clients hold each lock for the same time, and each
// waits for two others.
var believable = map[string][2]float64{
	"How long locks are held": {held.Seconds(), 5 * held.Seconds()},
	"How long clients wait":   {held.Seconds(), 10 * held.Seconds()},
	"Commit":                  {0.0001, 0.25},
	"Commands":                {0.0001, 0.5},
}

// checkQuery checks that a query of the dashboard, as Grafana sends it with everything selected, has series with numbers, and that the
// median of a time is believable.
func checkQuery(t *testing.T, p *prometheus.Server, title string, q query) {
	t.Helper()
	expr := strings.NewReplacer("$cluster", ".*", "$instance", ".*", "$__rate_interval", "10s", "$__range", "1m").Replace(q.expression())
	least, most := math.Inf(-1), math.MaxFloat64
	if times, ok := believable[title]; ok && q.name == "median" {
		least, most = times[0], times[1]
	}
	var found []prometheus.Sample
	process.Until(t, title+" has series: "+expr, func() bool {
		var err error
		found, err = p.Query(expr)
		if err != nil {
			t.Fatal(err)
		}
		return len(found) > 0 && !slices.ContainsFunc(found, func(s prometheus.Sample) bool { return math.IsNaN(s.Value) })
	})
	for _, s := range found {
		if s.Value < least || s.Value > most {
			t.Errorf("%s: %s is %v, want %v to %v", title, q.name, s.Value, least, most)
		}
	}
	t.Logf("%-30s %-10s %d series, first %v %.6g", title, q.name, len(found), found[0].Labels, found[0].Value)
}

var selector = regexp.MustCompile(`(redfence|process)_\w+(\{[^}]*\})?`)

// checkRules checks that each metric of the alerts has series, that Prometheus can evaluate all rules, and that none fires in a healthy
// cluster.
func checkRules(t *testing.T, p *prometheus.Server) {
	t.Helper()
	for _, r := range readRules(t) {
		for _, metric := range selector.FindAllString(r.Expr, -1) {
			metric, _, _ = strings.Cut(metric, "{backups=") // the operator's scrape configuration adds this label
			found, err := p.Query(metric)
			if err != nil {
				t.Fatal(err)
			}
			if reason := none[metric]; (len(found) == 0) != (reason != "") {
				t.Errorf("%s: %s has %d series; reason for none: %q", r.Alert, metric, len(found), reason)
			}
		}
	}
	process.Until(t, "no alert is due", func() bool {
		var answer struct {
			Data struct {
				Groups []struct {
					Rules []struct{ Name, Health, LastError, State string }
				}
			}
		}
		if err := p.Get("rules", &answer); err != nil {
			t.Fatal(err)
		}
		rules, calm := 0, true
		for _, g := range answer.Data.Groups {
			for _, r := range g.Rules {
				if r.Health == "err" {
					t.Fatalf("%s: %s", r.Name, r.LastError)
				}
				rules++
				// The disk is that of the machine, which may be nearly full.
				calm = calm && r.Health == "ok" && (r.State == "inactive" || r.Name == "RedfenceDiskLow")
			}
		}
		return calm && rules == len(readRules(t))
	})
}

// checkSum checks that the nodes together have counted each lock that ended once, although the leader has changed. Each node counts the
// events of the whole cluster.
func checkSum(t *testing.T, p *prometheus.Server) {
	t.Helper()
	const ended, events = `sum(redfence_lock_held_seconds_count)`, `sum(max by (event) (redfence_lock_events_total{event=~"release|expire"}))`
	process.Until(t, ended+" is "+events, func() bool {
		found, err := p.Query(ended + " == " + events)
		if err != nil {
			t.Fatal(err)
		}
		return len(found) == 1
	})
	leaders, err := p.Query(`redfence_lock_held_seconds_count > 0`)
	if err != nil || len(leaders) < 2 {
		t.Errorf("%d nodes have counted locks, want the two that have led: %v", len(leaders), err)
	}
}

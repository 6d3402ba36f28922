package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server"
	"github.com/redfence/redfence/server/node"
	"github.com/redfence/redfence/server/redfencetest"
	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/server/secure/securetest"
)

// TestMetricsPage: docs/metrics.md says what /metrics of a node that serves has.
func TestMetricsPage(t *testing.T) {
	ca, err := securetest.New(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	files, err := ca.Issue("n1", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	c := redfencetest.Start(t, 1, func(cfg *node.Config) { // only a node with TLS has the metrics of certificates
		cfg.RaftMetrics, cfg.TLS, cfg.HTTPListen = true, secure.Files{Cert: files.Cert, Key: files.Key}, append(cfg.HTTPListen, "tls://127.0.0.1:0")
		cfg.MetricsPrefixes = []string{"job:"}
	})
	page(t, "metrics.md", metricsPage(t, scrape(t, c.Nodes[0])))
}

// TestOpaqueLabelsAreStable checks that a user has one label on all nodes and after a restart, and another one in another cluster.
func TestOpaqueLabelsAreStable(t *testing.T) {
	series := regexp.MustCompile(`redfence_user_connections_max\{user="(user-\w+)"\} 7`)
	labelOn := func(n *redfencetest.Node) string {
		t.Helper()
		text := retry(func() (string, bool) {
			text := scrape(t, n)
			return text, series.MatchString(text)
		})
		m := series.FindStringSubmatch(text)
		if m == nil {
			t.Fatalf("%s has no opaque label:\n%s", n.ID, text)
		}
		return m[1]
	}
	c, other := redfencetest.Start(t, 3), redfencetest.Start(t, 1)
	for _, addr := range []string{c.Addr(), other.Addr()} {
		admin := redis.NewClient(&redis.Options{Addr: addr})
		if err := errors.Join(admin.ACLSetUser(t.Context(), "acme", "maxclients=7").Err(), admin.Close()); err != nil {
			t.Fatal(err)
		}
	}
	want := labelOn(c.Nodes[0])
	c.Nodes[0].Restart()
	for _, n := range c.Nodes {
		if got := labelOn(n); got != want {
			t.Errorf("%s has %s, want %s", n.ID, got, want)
		}
	}
	if labelOn(other.Nodes[0]) == want {
		t.Error("another cluster has the same label, so a guess of the name can be checked")
	}
}

// scrape returns /metrics of a node, without a login.
func scrape(t *testing.T, n *redfencetest.Node) string {
	t.Helper()
	resp, err := http.Get("http://" + n.HTTP + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// labelName matches a label of a sample. The group is its name.
var labelName = regexp.MustCompile(`(\w+)="[^"]*"`)

func metricsPage(t *testing.T, text string) string {
	help, kind, labels := map[string]string{}, map[string]string{}, map[string][]string{}
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, "# HELP "); ok {
			name, what, _ := strings.Cut(strings.TrimSpace(rest), " ")
			help[name] = what
		}
		if rest, ok := strings.CutPrefix(line, "# TYPE "); ok {
			name, what, _ := strings.Cut(strings.TrimSpace(rest), " ")
			kind[name] = what
		}
		name, rest, ok := strings.Cut(line, "{")
		if kind[name] == "" {
			name = strings.TrimSuffix(name, "_count") // a histogram has no sample of its own name
		}
		if ok && kind[name] != "" {
			labels[name] = nil
			for _, m := range labelName.FindAllStringSubmatch(rest, -1) {
				labels[name] = append(labels[name], m[1])
			}
		}
	}
	for _, m := range server.OptionalMetrics() {
		help[m.Name], kind[m.Name] = m.Help, m.Kind
		if m.Labels != "" {
			labels[m.Name] = strings.Split(m.Labels, ",")
		}
	}
	var names []string
	raft := false
	for name := range help {
		switch {
		case strings.HasPrefix(name, "redfence_raft_"):
			raft = true // which there are depends on what raft has done so far
		case strings.HasPrefix(name, "redfence_"):
			names = append(names, name)
		}
	}
	if !raft || len(names) == 0 {
		t.Errorf("/metrics lacks raft's numbers or ours:\n%s", text)
	}
	sort.Strings(names)
	var b strings.Builder
	b.WriteString(`# Metrics

` + "`/metrics`" + ` exposes these metrics in the Prometheus format, along with those of the Go runtime (` + "`go_*`" + `), the process (` + "`process_*`" + `)
and the Raft library (` + "`redfence_raft_*`" + `). Names [need a login](operations.md#names-in-metrics).

| metric | type | labels | description |
| --- | --- | --- | --- |
`)
	for _, name := range names {
		list := ""
		if len(labels[name]) > 0 {
			list = "`" + strings.Join(labels[name], "`, `") + "`"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", name, kind[name], list, cell(help[name]))
	}
	return b.String()
}

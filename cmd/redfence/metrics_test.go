package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"sort"
	"strings"
	"testing"
	"time"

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
	resp, err := http.Get("http://" + c.Nodes[0].HTTP + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		t.Fatal(err)
	}
	page(t, "metrics.md", metricsPage(t, string(text)))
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
	server.Labelled(func(name, ofKind, what string) { help[name], kind[name] = what, ofKind })
	maps.Copy(labels, server.MetricLabels())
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
and the Raft library (` + "`redfence_raft_*`" + `).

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

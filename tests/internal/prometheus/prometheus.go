// Package prometheus runs a real Prometheus for tests.
package prometheus

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// Server is a real Prometheus that scrapes nodes each second and evaluates rules.
type Server struct{ address string }

// Start returns a Server once it has scraped every node.
func Start(t *testing.T, rulesFile string, nodes []*process.Node) *Server {
	t.Helper()
	program := testenv.Program(t, "prometheus")
	rules, err := filepath.Abs(rulesFile)
	if err != nil {
		t.Fatal(err)
	}
	var targets []string
	for _, n := range nodes {
		targets = append(targets, strconv.Quote(n.HTTP))
	}
	dir := t.TempDir()
	config := fmt.Sprintf(`
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [%q]
scrape_configs:
  - job_name: redfence
    static_configs:
      - targets: [%s]
        labels: {cluster: test}
`, rules, strings.Join(targets, ", "))
	if err := os.WriteFile(dir+"/prometheus.yaml", []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(dir + "/log")
	if err != nil {
		t.Fatal(err)
	}
	p := &Server{freeport.Addrs(t, 1)[0]}
	cmd := exec.Command(program, "--config.file="+dir+"/prometheus.yaml", "--storage.tsdb.path="+dir+"/data", "--web.listen-address="+p.address)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, testenv.ChildAttr()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if text, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("log of prometheus:\n%s", text)
		}
		log.Close()
	})
	process.Until(t, "prometheus has scraped every node", func() bool {
		found, err := p.Query(`up == 1`)
		return err == nil && len(found) == len(nodes)
	})
	return p
}

// Sample is a series with its present value.
type Sample struct {
	Labels map[string]string
	Value  float64
}

// Query returns the series that an expression has.
func (p *Server) Query(expr string) ([]Sample, error) {
	var answer struct {
		Status, Error string
		Data          struct {
			ResultType string
			Result     []struct {
				Metric map[string]string
				Value  [2]any
			}
		}
	}
	if err := p.Get("query?query="+url.QueryEscape(expr), &answer); err != nil {
		return nil, err
	}
	if answer.Status != "success" || answer.Data.ResultType != "vector" {
		return nil, fmt.Errorf("%s: %s %s %s", expr, answer.Status, answer.Data.ResultType, answer.Error)
	}
	var out []Sample
	for _, r := range answer.Data.Result {
		text, _ := r.Value[1].(string)
		value, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return nil, err
		}
		out = append(out, Sample{r.Metric, value})
	}
	return out, nil
}

// Get reads an answer of the HTTP API.
func (p *Server) Get(path string, answer any) error {
	resp, err := http.Get("http://" + p.address + "/api/v1/" + path)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return json.NewDecoder(resp.Body).Decode(answer)
}

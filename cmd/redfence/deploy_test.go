package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
)

// TestAlertsAskForWhatThereIs: each metric of deploy/alerts.yaml is one that a node or a proxy has, and
// docs/operations.md says what to do about each alert.
func TestAlertsAskForWhatThereIs(t *testing.T) {
	texts := map[string]string{}
	for _, name := range []string{"deploy/alerts.yaml", "docs/metrics.md", "docs/proxy.md", "docs/operations.md"} {
		text, err := os.ReadFile("../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		texts[name] = string(text)
	}
	var file struct {
		Groups []struct {
			Rules []struct{ Alert, Expr string }
		}
	}
	if err := yaml.Unmarshal([]byte(texts["deploy/alerts.yaml"]), &file); err != nil {
		t.Fatal(err)
	}
	for _, rule := range file.Groups[0].Rules {
		metrics := regexp.MustCompile(`redfence_\w+`).FindAllString(rule.Expr, -1)
		if len(metrics) == 0 {
			t.Errorf("%s asks for nothing", rule.Alert)
		}
		for _, m := range metrics {
			if !strings.Contains(texts["docs/metrics.md"]+texts["docs/proxy.md"], "`"+strings.TrimSuffix(m, "_bucket")+"`") { // a histogram's
				t.Errorf("%s asks for %s, which no node or proxy has", rule.Alert, m)
			}
		}
		if !strings.Contains(texts["docs/operations.md"], "#### "+rule.Alert+"\n") {
			t.Errorf("nobody is told what to do about %s", rule.Alert)
		}
	}
}

// TestLocalClusterOutlivesANode: of the nodes of make cluster one can be killed while the others
// go on. One that fails by itself ends them, so that a mistake is seen. A proxy that fails doesn't.
func TestLocalClusterOutlivesANode(t *testing.T) {
	dir := t.TempDir()
	binary := dir + "/node" // serve --node-id ID --data-dir FOLDER ...
	stub := "#!/bin/sh\n[ $1 = serve ] || exit 1\ntrap 'exit 1' USR1\nmkdir -p \"$5\" && cd \"$5\"\necho $$ >pid.new\nmv pid.new pid\nwhile :; do sleep 0.05; done\n"
	if err := os.WriteFile(binary, []byte(stub), 0o700); err != nil {
		t.Fatal(err)
	}
	log, err := os.Create(dir + "/log")
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	said := func() string {
		text, _ := os.ReadFile(log.Name())
		return string(text)
	}
	port := strconv.Itoa(freeport.Cluster(t))
	// The script must find the files beside it through a symbolic link, too.
	if err := os.Symlink(testenv.Root(t)+"/deploy/local-cluster", dir+"/link"); err != nil {
		t.Fatal(err)
	}
	script := exec.Command(dir+"/link", binary, dir+"/data", port)
	script.Stderr = log
	if err := script.Start(); err != nil {
		t.Fatal(err)
	}
	defer script.Process.Signal(syscall.SIGTERM)
	var pids [3]int
	retry(func() (string, bool) {
		for i := range pids {
			text, _ := os.ReadFile(fmt.Sprintf("%s/data-%s/n%d/pid", dir, port, i+1))
			pids[i], _ = strconv.Atoi(strings.TrimSpace(string(text)))
		}
		return "", !slices.Contains(pids[:], 0) && strings.HasSuffix(said(), "\n")
	})
	if slices.Contains(pids[:], 0) {
		t.Fatalf("not all nodes began: %v\n%s", pids, said())
	}

	proxyGone := said()
	if !strings.HasPrefix(proxyGone, "The proxy has stopped. To start it again: "+binary+" proxy --addr ") {
		t.Errorf("after the proxy failed: %s", proxyGone)
	}

	syscall.Kill(pids[0], syscall.SIGKILL)
	again := "n1 has stopped. To start it again: " + binary + " serve --node-id n1 "
	if text := retry(func() (string, bool) { return said(), strings.Contains(said(), again) }); !strings.HasPrefix(text, proxyGone+again) {
		t.Errorf("after n1 was killed: %s", text)
	}
	if err := errors.Join(syscall.Kill(pids[1], 0), syscall.Kill(pids[2], 0)); err != nil {
		t.Errorf("the others are gone: %v", err)
	}

	syscall.Kill(pids[1], syscall.SIGUSR1)
	if err := script.Wait(); err == nil || syscall.Kill(pids[2], 0) == nil {
		t.Errorf("after n2 failed: %v, n3 runs: %v\n%s", err, syscall.Kill(pids[2], 0) == nil, said())
	}
}

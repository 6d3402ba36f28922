package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"
)

// manifest is what this test reads of deploy/kubernetes.yaml.
type manifest struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		Replicas    int
		ServiceName string `yaml:"serviceName"`
		Template    struct {
			Spec struct {
				Containers []struct {
					Env []struct {
						Name, Value string
						ValueFrom   map[string]any `yaml:"valueFrom"`
					}
					Ports []struct {
						Name          string
						ContainerPort int `yaml:"containerPort"`
					}
				}
			}
		}
	}
}

// imageSettings are the variables that deploy/Dockerfile sets.
func imageSettings(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile("../../deploy/Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	env := map[string]string{}
	for _, m := range regexp.MustCompile(`(REDFENCE_\w+)=(\S+)`).FindAllStringSubmatch(string(text), -1) {
		env[m[1]] = m[2]
	}
	return env
}

// TestDeployedSettings: what the image and the manifest for Kubernetes set makes sense to a
// node, and names the nodes and ports that there will be.
func TestDeployedSettings(t *testing.T) {
	if c, _, err := parse(t, nil, imageSettings(t), ""); err != nil || c.DataDir != "/data" {
		t.Errorf("the image alone: %v, data in %q", err, c.DataDir)
	}
	f, err := os.Open("../../deploy/kubernetes.yaml")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	nodes := 0
	for docs := yaml.NewDecoder(f); ; {
		var m manifest
		if err := docs.Decode(&m); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		if m.Kind != "StatefulSet" {
			continue
		}
		for ; nodes < m.Spec.Replicas; nodes++ {
			checkPod(t, &m, fmt.Sprintf("%s-%d", m.Metadata.Name, nodes))
		}
	}
	if nodes != 3 {
		t.Errorf("%d nodes", nodes)
	}
}

func checkPod(t *testing.T, m *manifest, pod string) {
	env, container := imageSettings(t), m.Spec.Template.Spec.Containers[0]
	for _, e := range container.Env {
		switch env[e.Name] = os.Expand(strings.NewReplacer("$(", "${", ")", "}").Replace(e.Value), func(name string) string { return env[name] }); {
		case strings.Contains(fmt.Sprint(e.ValueFrom), "metadata.namespace"):
			env[e.Name] = "locks"
		case e.ValueFrom["fieldRef"] != nil:
			env[e.Name] = pod
		case e.ValueFrom["secretKeyRef"] != nil:
			env[e.Name] = "a secret of the cluster"
		}
	}
	c, _, err := parse(t, nil, env, "")
	if err != nil {
		t.Fatal(err)
	}
	lookup := func(name string) (string, bool) { v, ok := env[name]; return v, ok }
	c.password, _ = readPassword("", lookup)
	c.clusterSecrets, _ = readClusterSecrets(&c, lookup)
	if open := c.unguarded(); len(open) > 0 {
		t.Errorf("%s refuses to start: %v", pod, open)
	}
	if len(c.Cluster) != m.Spec.Replicas || c.raftAddress() != pod+"."+m.Spec.ServiceName+":7379" {
		t.Errorf("%s is %s of %v", pod, c.raftAddress(), c.Cluster)
	}
	open, host := portsAt(t, &c), pod+"."+m.Spec.ServiceName+".locks.svc"
	a := c.announced(open)
	for _, addr := range slices.Concat(c.clientAddresses(open), c.sentinelAddresses(open), a.Seats, []string{a.HTTP}) {
		if hostIn(addr) != host {
			t.Errorf("%s reports %s, want the name %s, which other namespaces resolve", pod, addr, host)
		}
	}
	served := slices.Concat(c.Listen, c.Seats, c.Sentinel, c.HTTPListen, addrList{c.RaftListen})
	for _, p := range container.Ports {
		if !slices.Contains(served, fmt.Sprintf(":%d", p.ContainerPort)) {
			t.Errorf("nobody serves port %s, %d: %s", p.Name, p.ContainerPort, strings.Join(served, " "))
		}
	}
	if len(container.Ports) != len(served) {
		t.Errorf("%d ports are told of, %d served", len(container.Ports), len(served))
	}
}

// TestAlertsAskForWhatThereIs: each metric of deploy/alerts.yaml is one that a node has, and
// docs/operations.md says what to do about each alert.
func TestAlertsAskForWhatThereIs(t *testing.T) {
	texts := map[string]string{}
	for _, name := range []string{"deploy/alerts.yaml", "docs/metrics.md", "docs/operations.md"} {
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
			if !strings.Contains(texts["docs/metrics.md"], "`"+strings.TrimSuffix(m, "_bucket")+"`") { // a histogram's
				t.Errorf("%s asks for %s, which no node has", rule.Alert, m)
			}
		}
		if !strings.Contains(texts["docs/operations.md"], "#### "+rule.Alert+"\n") {
			t.Errorf("nobody is told what to do about %s", rule.Alert)
		}
	}
}

// TestLocalClusterOutlivesANode: of the nodes of make cluster one can be killed while the others
// go on. One that fails by itself ends them, so that a mistake is seen.
func TestLocalClusterOutlivesANode(t *testing.T) {
	dir := t.TempDir()
	binary := dir + "/node" // serve --node-id ID --data-dir FOLDER ...
	stub := "#!/bin/sh\ntrap 'exit 1' USR1\nmkdir -p $5\necho $$ >$5/pid.new\nmv $5/pid.new $5/pid\nwhile :; do sleep 0.05; done\n"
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
	script := exec.Command("../../deploy/local-cluster", binary, dir)
	script.Stderr = log
	if err := script.Start(); err != nil {
		t.Fatal(err)
	}
	defer script.Process.Signal(syscall.SIGTERM)
	var pids [3]int
	retry(func() (string, bool) {
		for i := range pids {
			text, _ := os.ReadFile(fmt.Sprintf("%s/n%d/pid", dir, i+1))
			pids[i], _ = strconv.Atoi(strings.TrimSpace(string(text)))
		}
		return "", !slices.Contains(pids[:], 0)
	})
	if slices.Contains(pids[:], 0) {
		t.Fatalf("not all nodes began: %v\n%s", pids, said())
	}

	syscall.Kill(pids[0], syscall.SIGKILL)
	again := "n1 has ended. To start it again: " + binary + " serve --node-id n1 "
	if text := retry(func() (string, bool) { return said(), strings.Contains(said(), "ended") }); !strings.Contains(text, again) {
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

package settings

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/redfence/redfence/internal/address"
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
	text, err := os.ReadFile("../../../../deploy/Dockerfile")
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
	f, err := os.Open("../../../../deploy/kubernetes.yaml")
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
		env[e.Name] = os.Expand(strings.NewReplacer("$(", "${", ")", "}").Replace(e.Value), func(name string) string { return env[name] })
		switch {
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
	if err := c.ReadSecrets(lookup); err != nil || refusal(t, c) != nil {
		t.Errorf("%s refuses to start: %v, %v", pod, err, refusal(t, c))
	}
	a, host := advertised(c), pod+"."+m.Spec.ServiceName+".locks.svc"
	if len(c.Cluster) != m.Spec.Replicas || a.Raft != pod+"."+m.Spec.ServiceName+":7379" {
		t.Errorf("%s is %s of %v", pod, a.Raft, c.Cluster)
	}
	for _, addr := range slices.Concat(a.Shared, a.Sentinel, a.Seats, a.HTTP) {
		if address.Host(addr) != host {
			t.Errorf("%s reports %s, want the name %s, which other namespaces resolve", pod, addr, host)
		}
	}
	served := slices.Concat(c.Listen, c.Seats, c.SentinelListen, c.HTTPListen, []string{c.RaftListen})
	for _, p := range container.Ports {
		if !slices.Contains(served, fmt.Sprintf(":%d", p.ContainerPort)) {
			t.Errorf("nobody serves port %s, %d: %s", p.Name, p.ContainerPort, strings.Join(served, " "))
		}
	}
	if len(container.Ports) != len(served) {
		t.Errorf("%d ports are told of, %d served", len(container.Ports), len(served))
	}
}

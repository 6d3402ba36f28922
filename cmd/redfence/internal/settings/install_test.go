package settings

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/redfence/redfence/server/node"
)

// refusal returns the error with which a new node refuses the settings, or nil.
func refusal(t *testing.T, c *Serve) error {
	cfg := c.Config
	cfg.DataDir, cfg.Insecure = t.TempDir(), false
	_, err := node.New(cfg)
	return err
}

// TestSettingsOfThePackage checks that a node takes the settings file of the Debian package, as it is and with all of its examples.
func TestSettingsOfThePackage(t *testing.T) {
	text, err := os.ReadFile("../../../../deploy/redfence.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if c, _, err := parse(t, nil, nil, string(text)); err != nil || refusal(t, c) != nil {
		t.Errorf("as it is: %v, open: %v", err, refusal(t, c))
	}
	examples := regexp.MustCompile(`(?m)^#([a-z-]+: )`)
	if n := len(examples.FindAll(text, -1)); n < 5 {
		t.Errorf("%d examples", n)
	}
	c, _, err := parse(t, nil, nil, examples.ReplaceAllString(string(text), "$1"))
	if err != nil {
		t.Fatalf("with the examples: %v", err)
	}
	c.Password, c.ClusterSecrets = "a password", []string{"a secret of the cluster"}
	if len(c.Cluster) != 3 || refusal(t, c) != nil {
		t.Errorf("with the examples: %d nodes, open: %v", len(c.Cluster), refusal(t, c))
	}
}

// TestUnitHidesNoSetting checks that the systemd unit has no flag or variable that overrides the file, and keeps its data directory.
func TestUnitHidesNoSetting(t *testing.T) {
	text, err := os.ReadFile("../../../../deploy/redfence.service")
	if err != nil {
		t.Fatal(err)
	}
	unit := regexp.MustCompile(`(?m)^#.*`).ReplaceAllString(string(text), "")
	got := regexp.MustCompile(`(--|REDFENCE_)\S+`).FindAllString(unit, -1)
	if want := []string{"--config", "REDFENCE_DEFAULT_DATA_DIR=/var/lib/redfence"}; !slices.Equal(got, want) {
		t.Errorf("the unit sets %v, want %v", got, want)
	}
}

// TestSettingsOfCompose checks that each node of deploy/compose.yaml is one of the cluster, and has a port of its own for clients.
func TestSettingsOfCompose(t *testing.T) {
	text, err := os.ReadFile("../../../../deploy/compose.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Services map[string]struct {
			Environment map[string]string
			Ports       []string
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	delete(file.Services, "proxy") // tests/packages/compose starts these two
	delete(file.Services, "init")
	published := map[string]bool{}
	for name, service := range file.Services {
		env := imageSettings(t)
		for key, value := range service.Environment {
			env[key] = value
		}
		c, _, err := parse(t, nil, env, "")
		if err != nil || c.NodeID != name || len(c.Cluster) != len(file.Services) || advertised(c).Raft != name+":7379" {
			t.Errorf("%s: %v, %s of %v", name, err, c.NodeID, c.Cluster)
		}
		for key := range env {
			if !strings.HasPrefix(key, "REDFENCE_DEFAULT_") && key != PasswordVariable && key != ClusterSecretVariable && key != HealthSocketVariable {
				t.Errorf("%s: %s would hide a setting of the file", name, key)
			}
		}
		for _, key := range []string{PasswordVariable, ClusterSecretVariable} {
			if env[key] == "" {
				t.Errorf("%s has no %s", name, key)
			}
		}
		for _, port := range service.Ports {
			if published[port] || !regexp.MustCompile(`^127\.0\.0\.1:\d+:\d+$`).MatchString(port) {
				t.Errorf("%s: port %s", name, port)
			}
			published[port] = true
		}
		a := advertised(c)
		for inner, reported := range map[string][]string{
			"6379": a.Shared, "26379": a.Sentinel, "8379": a.HTTP,
		} {
			if len(reported) != 1 || !slices.Contains(service.Ports, reported[0]+":"+inner) {
				t.Errorf("%s reports %v for port %s, but publishes %v", name, reported, inner, service.Ports)
			}
		}
		for i, seat := range a.Seats {
			if !strings.Contains(string(text), `"`+seat+c.Seats[i]+`"`) {
				t.Errorf("%s reports %s for seat %d, which no node publishes", name, seat, i+1)
			}
		}
	}
	if len(file.Services) != 3 || len(published) != 12 {
		t.Errorf("%d nodes with %d ports", len(file.Services), len(published))
	}
}

package process_test

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/redfence/redfence/tests/internal/process"
)

const fipsMode = "GODEBUG=fips140=on"

// TestFIPSMode has a node without that mode too, as during the rolling restart that turns it on.
func TestFIPSMode(t *testing.T) {
	t.Parallel()
	secret := writeFile(t, filepath.Join(t.TempDir(), "secret"), newSecret)
	c := process.New(t, 3, "--cluster-secret-file", secret)
	c.Nodes[0].Env = []string{fipsMode}
	c.Nodes[1].Env = []string{fipsMode}
	for _, n := range c.Nodes {
		n.Client = "tls://" + n.Client
		n.Start()
	}
	c.Ready()

	printCA := exec.Command(process.Binary(t), "cluster", "ca", "--cluster-secret-file", secret)
	printCA.Env = []string{fipsMode}
	ca, err := printCA.Output()
	if err != nil {
		t.Fatal(err)
	}
	proxy := process.NewProxy(t, c.Nodes[0].Client, "--cacert", writeFile(t, filepath.Join(t.TempDir(), "ca.crt"), string(ca)))
	proxy.Env = []string{fipsMode}
	proxy.Start()
	proxy.Ready()
	if got, err := proxy.Redis().Incr(t.Context(), "count").Result(); got != 1 {
		t.Errorf("got %d, %v", got, err)
	}
}

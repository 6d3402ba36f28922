package process_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/redfence/redfence/tests/internal/process"
)

const (
	oldSecret = "the former secret of this test's cluster"
	newSecret = "the present secret of this test's cluster"
)

func writeFile(t *testing.T, file, text string) string {
	t.Helper()
	if err := os.WriteFile(file+".new", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(file+".new", file); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestUpgradeOfSecuredClusters runs under traffic. Afterwards a node that has the secret, but is too old for TLS, is refused.
func TestUpgradeOfSecuredClusters(t *testing.T) {
	t.Parallel()
	_, files := certified(t)
	secret := []string{"--cluster-secret-file", writeFile(t, filepath.Join(t.TempDir(), "secret"), oldSecret)}
	for name, flags := range map[string][]string{
		"secret":       secret,
		"certificates": append([]string{"--raft-tls-cert-file", files.Cert, "--raft-tls-key-file", files.Key, "--raft-tls-ca-file", files.CA}, secret...),
	} {
		t.Run(name, func(t *testing.T) {
			c := startReleased(t, process.PreviousRelease, flags...)
			held := hold(t, c)
			upgrade(t, c, func(n *process.Node) { held.check(t, n) })
			if name != "secret" {
				return
			}
			late := process.New(t, 1, append([]string{"--join", c.Leader().Raft}, secret...)...).Nodes[0]
			late.ID = "n4"
			late.Bin = process.Released(t, process.RefusedRelease)
			late.Start()
			process.Until(t, "both ends say why", func() bool {
				return strings.Contains(late.Log(), "upgrade the older one") && strings.Contains(c.Leader().Log(), "it runs Redfence 0.7.0 or older")
			})
		})
	}
}

// TestSecretRotatesWithItsCA follows docs/security.md. No command through a proxy fails.
func TestSecretRotatesWithItsCA(t *testing.T) {
	t.Parallel()
	secrets, ca := filepath.Join(t.TempDir(), "secret"), filepath.Join(t.TempDir(), "ca.crt")
	printCA := func() {
		out, err := exec.Command(process.Binary(t), "cluster", "ca", "--cluster-secret-file", secrets).Output()
		if err != nil {
			t.Fatal(err)
		}
		writeFile(t, ca, string(out))
	}
	c := process.New(t, 3, "--cluster-secret-file", writeFile(t, secrets, oldSecret))
	for _, n := range c.Nodes {
		n.Client = "tls://" + n.Client
		n.Start()
	}
	c.Ready()
	printCA()
	proxy := c.StartProxy(c.Nodes[0], "--cacert", ca).Redis()
	ctx, cancel := context.WithCancel(t.Context())
	var counting sync.WaitGroup
	defer counting.Wait()
	defer cancel()
	counting.Go(func() {
		for want := int64(1); ctx.Err() == nil; want++ {
			if got, err := proxy.Incr(t.Context(), "count").Result(); got != want {
				t.Errorf("got %d, %v, want %d", got, err, want)
				return
			}
		}
	})
	for step, lines := range [][]any{{oldSecret, newSecret}, {newSecret, oldSecret}, {newSecret, ""}} {
		writeFile(t, secrets, fmt.Sprintf("%s\n%s\n", lines...))
		for _, n := range c.Nodes {
			if err := n.Terminate(); err != nil {
				t.Fatal(err)
			}
			n.Start()
			c.Ready()
		}
		if step != 1 {
			printCA()
		}
	}
	status := exec.Command(process.Binary(t), "cluster", "verify", "--addr", c.Nodes[0].Client, "--cacert", ca)
	if out, err := status.CombinedOutput(); err != nil {
		t.Errorf("with the new CA alone: %v: %s", err, out)
	}
}

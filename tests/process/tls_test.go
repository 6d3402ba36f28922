package process_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/server/secure"
	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// certified is an authority and the certificate of a node.
func certified(t testing.TB) (*securetest.Authority, secure.Files) {
	t.Helper()
	ca, err := securetest.New(t.TempDir(), "ca")
	if err != nil {
		t.Fatal(err)
	}
	files, err := ca.Issue("node", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return ca, files
}

// TestCertificateIsRenewed: a new certificate serves new connections without a restart,
// open ones live on, and one that can't be used changes nothing.
func TestCertificateIsRenewed(t *testing.T) {
	t.Parallel()
	ca, files := certified(t)
	c := process.New(t, 1, "--tls-cert-file", files.Cert, "--tls-key-file", files.Key, "--tls-client-ca-file", files.CA)
	n, addr := c.Nodes[0], freeport.Addrs(t, 1)[0]
	n.Args = append(n.Args, "--listen", n.Client+",tls://"+addr)
	n.Start()
	c.Ready()
	config, err := secure.Outgoing(files)
	if err != nil {
		t.Fatal(err)
	}
	open := redis.NewClient(&redis.Options{Addr: addr, TLSConfig: config, PoolSize: 1, MaxRetries: -1})
	defer open.Close()
	ctx := context.Background()
	first, err := open.ClientID(ctx).Result()
	if err != nil {
		t.Fatal(err)
	}
	serial := func() string {
		conn, err := tls.Dial("tcp", addr, config)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].SerialNumber.String()
	}
	old := serial()
	if _, err := ca.Issue("node", time.Hour); err != nil {
		t.Fatal(err)
	}
	n.Hangup()
	process.Until(t, "the new certificate is shown", func() bool { return serial() != old })
	fresh := serial()

	if err := os.Truncate(files.Key, 10); err != nil {
		t.Fatal(err)
	}
	n.Hangup()
	process.Until(t, "the log tells of the broken file", func() bool { return strings.Contains(n.Log(), "keeping the current certificate") })
	if _, err := ca.Issue("client", time.Hour); err != nil {
		t.Fatal(err)
	}
	mine := secure.Files{CA: files.CA, Cert: strings.Replace(files.Cert, "node", "client", 1), Key: strings.Replace(files.Key, "node", "client", 1)}
	config, err = secure.Outgoing(mine)
	if err != nil {
		t.Fatal(err)
	}
	if serial() != fresh {
		t.Error("a broken file took the certificate away")
	}
	if id, err := open.ClientID(ctx).Result(); err != nil || id != first {
		t.Errorf("the open connection: %v, %v instead of %v", err, id, first)
	}
	status := exec.Command(process.Binary(t), "status", "--addr", "tls://"+addr, "--cacert", mine.CA, "--cert", mine.Cert, "--key", mine.Key)
	if out, err := status.CombinedOutput(); err != nil || !strings.Contains(string(out), "leader") {
		t.Errorf("redfence status: %v\n%s", err, out)
	}
}

// restartWith restarts one node after the other with other flags behind the first ones, and checks that the lock "lock" stays.
func restartWith(t *testing.T, c *process.Cluster, first int, flags ...string) {
	t.Helper()
	ctx := t.Context()
	for i, n := range c.Nodes {
		if err := n.Terminate(); err != nil {
			t.Fatal(err)
		}
		other := c.Nodes[(i+1)%3]
		if owner, err := other.Redis().Get(ctx, "lock").Result(); err != nil || owner != "mine" {
			t.Errorf("while %s restarts: %q %v", n.ID, owner, err)
		}
		n.Bin, n.Args = "", append(n.Args[:first:first], flags...)
		n.Start()
		c.Ready()
		process.Until(t, n.ID+" has caught up", func() bool { return n.Info("applied_index") == c.Leader().Info("applied_index") })
	}
}

// TestClusterGetsSecret checks that a cluster of the previous release can be upgraded and get a cluster secret node by node. In the end
// a node without the secret is refused, and a log says why.
func TestClusterGetsSecret(t *testing.T) {
	t.Parallel()
	c := startReleased(t, process.PreviousRelease)
	bare := len(c.Nodes[0].Args)
	if err := c.Nodes[0].Redis().SetNX(t.Context(), "lock", "mine", time.Minute).Err(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("0123456789abcdef\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	restartWith(t, c, bare, "--cluster-secret-file", file, "--cluster-secret-optional")
	restartWith(t, c, bare, "--cluster-secret-file", file)

	old := c.Others(c.Leader())[0]
	old.Terminate()
	old.Args = old.Args[:bare]
	old.Start()
	leader := c.Leader()
	process.Until(t, "the log tells of a node without the secret", func() bool {
		return strings.Contains(leader.Log(), "one of the two has no cluster secret")
	})
}

// TestClusterChangesToTLS: nodes that spoke in the clear are given certificates one after
// the other, and the cluster serves all the while. In the end a node without one is out.
func TestClusterChangesToTLS(t *testing.T) {
	t.Parallel()
	_, files := certified(t)
	c := process.Start(t, 3)
	ctx, bare := context.Background(), len(c.Nodes[0].Args)
	if err := c.Nodes[0].Redis().SetNX(ctx, "lock", "mine", time.Minute).Err(); err != nil {
		t.Fatal(err)
	}
	certificates := []string{"--raft-tls-cert-file", files.Cert, "--raft-tls-key-file", files.Key, "--raft-tls-ca-file", files.CA}
	roll := func(flags ...string) { restartWith(t, c, bare, flags...) }
	roll(append(certificates, "--raft-tls-optional")...)
	roll(certificates...)

	outsider := c.Others(c.Leader())[0]
	outsider.Terminate()
	outsider.Args = outsider.Args[:bare]
	outsider.Start()
	leader := c.Leader()
	process.Until(t, "the log tells of a node without a certificate", func() bool {
		return strings.Contains(leader.Log(), "first record does not look like a TLS handshake")
	})
	if outsider.Info("leader") != "" {
		t.Errorf("%s knows a leader without a certificate", outsider.ID)
	}
}

// TestOptionalTLSNeedsNoGoodCertificate: while TLS is optional, nodes whose certificates the others
// refuse form a cluster all the same, in the clear, and say what is wrong.
func TestOptionalTLSNeedsNoGoodCertificate(t *testing.T) {
	t.Parallel()
	ca, _ := certified(t)
	files, err := ca.Issue("narrow", time.Hour, x509.ExtKeyUsageServerAuth)
	if err != nil {
		t.Fatal(err)
	}
	c := process.Start(t, 3, "--raft-tls-cert-file", files.Cert, "--raft-tls-key-file", files.Key, "--raft-tls-ca-file", files.CA, "--raft-tls-optional")
	if log := c.Leader().Log(); !strings.Contains(log, "not valid for clients") {
		t.Errorf("nobody is told: %s", log)
	}
}

package process_test

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/server/secure/securetest"
	"github.com/redfence/redfence/tests/internal/process"
)

// shellIn returns the command that runs a line in a shell, in a new directory, with the binary under test in its PATH.
func shellIn(t *testing.T, line string, env ...string) *exec.Cmd {
	t.Helper()
	dir := t.TempDir()
	if err := os.Symlink(process.Binary(t), filepath.Join(dir, "redfence")); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-c", "exec "+line)
	cmd.Dir, cmd.SysProcAttr = dir, testenv.ChildAttr()
	cmd.Env = append(append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH")), env...)
	return cmd
}

// startSecured starts three nodes with TLS on all ports, a certificate each, users and the variable secret. Its files are in a
// directory whose name needs quotes. It returns the variables for the flags of an operator.
func startSecured(t *testing.T, secret string) (c *process.Cluster, vars []string) {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := filepath.Join(t.TempDir(), "it's $HOME")
	must(os.Mkdir(dir, 0o700))
	ca, err := securetest.New(dir, "ca")
	must(err)
	users := filepath.Join(dir, "users")
	must(os.WriteFile(users, []byte("user default off\nuser ops on nopass ~* &* +@all\n"), 0o600))
	c = process.New(t, 3, "--acl-file", users, "--tls-certificate-users", "--tls-client-ca-file", ca.File, "--raft-tls-ca-file", ca.File)
	for _, n := range c.Nodes {
		files, err := ca.Issue(n.ID, time.Hour)
		must(err)
		n.Client, n.Env = "tls://"+n.Client, []string{secret}
		n.Args = append(n.Args, "--tls-cert-file", files.Cert, "--tls-key-file", files.Key, "--raft-tls-cert-file", files.Cert, "--raft-tls-key-file", files.Key)
		n.Start()
	}
	c.Ready()
	ops, err := ca.Issue("ops", time.Hour)
	must(err)
	return c, []string{"ADDR=" + c.Nodes[0].Client, "CA=" + ops.CA, "CERT=" + ops.Cert, "KEY=" + ops.Key}
}

// TestPrintedCommandsRun follows the advice of cluster status for a lost node of a secured cluster, and runs each command as it
// is printed.
func TestPrintedCommandsRun(t *testing.T) {
	t.Parallel()
	const secret = "REDFENCE_CLUSTER_SECRET=0123456789abcdef0123"
	c, vars := startSecured(t, secret)
	c.Nodes[2].Kill()
	var replace []byte
	process.Until(t, "cluster status advises to replace n3", func() bool {
		out, _ := shellIn(t, `redfence cluster status --addr "$ADDR" --cacert "$CA" --cert "$CERT" --key "$KEY"`, vars...).Output()
		replace = regexp.MustCompile(`redfence cluster replace n3.*`).Find(out)
		return replace != nil
	})
	out, err := shellIn(t, string(replace)+" --wait 0").CombinedOutput()
	serve := string(regexp.MustCompile(`redfence serve.*`).Find(out))
	name, value, _ := strings.Cut(secret, "=")
	if err != nil || !strings.Contains(serve, "n3.crt") || !strings.Contains(string(out), name) || strings.Contains(string(out), value) {
		t.Fatalf("%s: %v\n%s", replace, err, out)
	}
	var log bytes.Buffer
	node := shellIn(t, serve, secret)
	node.Stderr = &log
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := node.Wait(); t.Failed() {
			t.Logf("%s: %v\n%s", serve, err, &log)
		}
	})
	c.Nodes[2].Ready()
}

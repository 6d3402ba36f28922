package process_test

import (
	"context"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/process"
)

// TestHostNameOnLoopbackIsRefused starts nodes and proxies on a machine with the /etc/hosts of Debian.
func TestHostNameOnLoopbackIsRefused(t *testing.T) {
	t.Parallel()
	if exec.Command("unshare", "--net", "--mount", "ip", "link").Run() != nil {
		testenv.Missing(t, "root, unshare and ip, to replace /etc/hosts")
	}
	dir := t.TempDir()
	hosts := testenv.WriteFile(t, dir, "hosts", "127.0.0.1 localhost old\n127.0.1.1 n1.example n1\n192.0.2.1 far\n")
	machine := []string{"--net", "--mount", "sh", "-c", `ip link set lo up && mount --bind "$0" /etc/hosts && exec "$@"`, hosts, process.Binary(t)}
	commands := map[string][]string{
		"serve": {"serve", "--insecure", "--data-dir", filepath.Join(dir, "data")},
		"proxy": {"proxy", "--insecure", "--addr", "127.0.0.1:1"},
	}
	const debian = "resolves to the loopback address 127.0.1.1"
	for _, c := range []struct {
		command, flag, addr, want string
		status                    int
	}{
		{"serve", "--raft-listen", "n1:7379", "--raft-listen n1:7379: on this machine n1 " + debian, 2},
		{"serve", "--raft-listen", "old:7379", ":7379 for all interfaces, or 127.0.0.1:7379 for loopback", 2},
		{"serve", "--listen", "tls://n1.example:6379", "tls://:6379 for all interfaces", 2},
		{"serve", "--seats", "localhost:6381,n1:6382", debian, 2},
		{"serve", "--http-listen", "n1:8379", debian, 2},
		{"serve", "--sentinel-listen", "n1:26379", debian, 2},
		{"proxy", "--listen", "n1:6379", debian, 2},
		{"proxy", "--seats", "n1:6381", debian, 2},
		{"proxy", "--http-listen", "n1:8380", debian, 2},
		{"serve", "--listen", "far:6379", "listen tcp 192.0.2.1:6379: bind", 1}, // accepted, but the machine lacks that address
	} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		cmd := exec.CommandContext(ctx, "unshare", slices.Concat(machine, commands[c.command], []string{c.flag, c.addr})...)
		out, err := cmd.CombinedOutput()
		cancel()
		if cmd.ProcessState.ExitCode() != c.status || !strings.Contains(string(out), c.want) {
			t.Errorf("%s %s %s: %v, want status %d and %q:\n%s", c.command, c.flag, c.addr, err, c.status, c.want, out)
		}
	}
}

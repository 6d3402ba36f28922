package recipes_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// TestThrowawayNode runs the script of docs/clients.md. It must exit with the status of the user's tests, and leave no node and no data.
func TestThrowawayNode(t *testing.T) {
	t.Parallel()
	addr, temp := freeport.Addrs(t, 1)[0], t.TempDir()
	script := testenv.WriteFile(t, t.TempDir(), "with-node", strings.ReplaceAll(blocks(t, "docs/clients.md", "sh"), "127.0.0.1:16379", addr))
	cli := quoted(testenv.Program(t, "redis-cli")) + " -p " + port(addr)
	tests := strings.ReplaceAll(`set -ex
		test "$(CLI SET door alice NX PX 300000)" = OK
		CLI LOCK.BREAK door
		test "$(CLI SET door bob NX PX 300000)" = OK
		CLI FLUSHALL
		test "$(CLI DBSIZE)" = 0`, "CLI", cli)
	for status, last := range []string{"true", "false"} {
		cmd := exec.CommandContext(t.Context(), "sh", script, "sh", "-c", tests+"\n"+last)
		cmd.Env = append(os.Environ(), "TMPDIR="+temp, "PATH="+filepath.Dir(process.Binary(t))+":"+os.Getenv("PATH"))
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != status {
			t.Errorf("got %v, want the exit status %d:\n%s", err, status, out)
		}
		if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
			t.Errorf("the script has left %v (%v)", left, err)
		}
		if conn, err := net.Dial("tcp", addr); err == nil {
			conn.Close()
			t.Error("the node still runs")
		}
	}
}

package recipes_test

import (
	"fmt"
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

// withThrowawayNode runs shell commands by the script of docs/clients.md, and checks that it leaves no data.
func withThrowawayNode(t *testing.T, addr, commands string) (status int, output string) {
	t.Helper()
	temp := t.TempDir()
	script := testenv.WriteFile(t, t.TempDir(), "with-node", blocks(t, "docs/clients.md", "sh"))
	cmd := exec.CommandContext(t.Context(), "sh", script, "sh", "-exc", commands)
	cmd.Env = append(os.Environ(), "TMPDIR="+temp, "TEST_PORT="+port(addr), "SCRIPT="+script,
		"PATH="+filepath.Dir(process.Binary(t))+":"+os.Getenv("PATH"))
	out, _ := cmd.CombinedOutput()
	if left, err := os.ReadDir(temp); err != nil || len(left) > 0 {
		t.Errorf("the script has left %v (%v)", left, err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// TestThrowawayNode checks that the script exits with the status of the user's tests, and leaves no node.
func TestThrowawayNode(t *testing.T) {
	t.Parallel()
	addr := freeport.Addrs(t, 1)[0]
	cli := quoted(testenv.Program(t, "redis-cli")) + ` -u "redis://$REDFENCE_ADDR"`
	tests := strings.ReplaceAll(`test "$(CLI SET door alice NX PX 300000)" = OK
		CLI LOCK.BREAK door
		test "$(CLI SET door bob NX PX 300000)" = OK
		CLI FLUSHALL
		test "$(CLI DBSIZE)" = 0`, "CLI", cli)
	for _, want := range []int{0, 7} {
		if status, out := withThrowawayNode(t, addr, fmt.Sprintf("%s\nexit %d", tests, want)); status != want {
			t.Errorf("got the exit status %d, want %d:\n%s", status, want, out)
		}
		if conn, err := net.Dial("tcp", addr); err == nil {
			conn.Close()
			t.Error("the node still runs")
		}
	}
}

// TestThrowawayPortInUse checks that the user's tests don't run against another node, whose locks they would delete.
func TestThrowawayPortInUse(t *testing.T) {
	t.Parallel()
	status, out := withThrowawayNode(t, freeport.Addrs(t, 1)[0], `sh "$SCRIPT" echo the tests ran`)
	if status == 0 || strings.Contains(out, "\nthe tests ran") || !strings.Contains(out, "address already in use") {
		t.Errorf("got the exit status %d:\n%s", status, out)
	}
}

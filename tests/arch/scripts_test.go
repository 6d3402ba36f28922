package arch

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

const requireTests = "../../tools/require-tests"

func TestRequireTestsExitStatus(t *testing.T) {
	for script, want := range map[string]int{
		"echo 'ok  a 1s'":                   0,
		"echo 'ok  a 1s [no tests to run]'": 1,
		"echo '?   a [no test files]'":      1,
		"exit 3":                            3,
	} {
		cmd := exec.Command(requireTests, "sh", "-c", script)
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != want {
			t.Errorf("%s: got %v, want exit status %d\n%s", script, err, want, out)
		}
	}
}

// make sends SIGTERM only to its own child, which must stop the tests.
func TestRequireTestsForwardsSIGTERM(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	cmd := exec.Command(requireTests, "sh", "-c", "echo started; exec sleep 60")
	cmd.Stdout = w
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	w.Close()
	r.SetReadDeadline(time.Now().Add(30 * time.Second))
	if _, err := bufio.NewReader(r).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	cmd.Process.Signal(syscall.SIGTERM)
	if _, err := io.ReadAll(r); err != nil {
		t.Fatalf("the command still runs: %v", err)
	}
}

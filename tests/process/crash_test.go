package process_test

import (
	"errors"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/redfence/redfence/tests/internal/process"
)

// TestCrashSignals checks that a signal which the Go runtime takes for a crash ends a node by SIGABRT, with the stacks in its log.
// Exit status 2 would say that its settings are invalid.
func TestCrashSignals(t *testing.T) {
	t.Parallel()
	for _, sig := range []syscall.Signal{syscall.SIGABRT, syscall.SIGQUIT, syscall.SIGSEGV} {
		n := process.Start(t, 1).Nodes[0]
		if err := syscall.Kill(n.PID(), sig); err != nil {
			t.Fatal(err)
		}
		var exit *exec.ExitError
		if err := n.Exited(); !errors.As(err, &exit) {
			t.Fatalf("%v: the node ended with %v", sig, err)
		}
		if status := exit.Sys().(syscall.WaitStatus); status.Signal() != syscall.SIGABRT || status.CoreDump() || !strings.Contains(n.Log(), "goroutine ") {
			t.Errorf("%v: the node ended with %v", sig, exit)
		}
	}
}

package testenv_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

// TestMissingProgram checks, in a process of its own, that a missing program skips a test visibly, and fails it in CI.
func TestMissingProgram(t *testing.T) {
	if name := os.Getenv("NEEDED_PROGRAM"); name != "" {
		testenv.Program(t, name)
		return
	}
	for ci, want := range map[string]string{"": "NOT RUN: needs no-such-program", "true": "CI needs no-such-program"} {
		cmd := exec.Command(os.Args[0], "-test.run=^TestMissingProgram$", "-test.v")
		cmd.Env = append(os.Environ(), "NEEDED_PROGRAM=no-such-program", "CI="+ci)
		out, err := cmd.CombinedOutput()
		if failed := err != nil; failed != (ci != "") || !strings.Contains(string(out), want) {
			t.Errorf("CI=%s: %v, want %q in:\n%s", ci, err, want, out)
		}
	}
}

package bubble

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// TestFailureEndsOneTest checks that a test with blocked goroutines fails, shows their stacks, and doesn't end the tests after it.
func TestFailureEndsOneTest(t *testing.T) {
	const fails = "BUBBLE_FAILS"
	if os.Getenv(fails) != "" {
		t.Run("leaves a goroutine", func(t *testing.T) {
			Test(t, func(t *testing.T) {
				go func() { select {} }()
				t.Fatal("the failure")
			})
		})
		t.Run("leak", func(t *testing.T) { Test(t, func(*testing.T) { go sleepPastTheEnd() }) })
		t.Run("deadlock", func(t *testing.T) { Test(t, func(*testing.T) { select {} }) })
		t.Run("next", func(t *testing.T) {
			Test(t, func(t *testing.T) { t.Log("the next one ran") })
		})
		return
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestFailureEndsOneTest$", "-test.v")
	cmd.Env = append(os.Environ(), fails+"=1")
	out, err := cmd.CombinedOutput()
	if err == nil {
		t.Error("the test that fails passed")
	}
	for _, want := range []string{
		"the failure", "goroutines: deadlock", "--- FAIL: TestFailureEndsOneTest/leak", "--- FAIL: TestFailureEndsOneTest/deadlock",
		"the next one ran", "--- PASS: TestFailureEndsOneTest/next",
	} {
		if !strings.Contains(string(out), want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
	if n := strings.Count(string(out), "bubble.sleepPastTheEnd("); n != 1 {
		t.Errorf("the output has the stack of the leaked goroutine %d times, want once:\n%s", n, out)
	}
}

func sleepPastTheEnd() { <-time.After(time.Millisecond) }

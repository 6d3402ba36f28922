// Package bubble runs tests in virtual time.
package bubble

import (
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

// Test runs f in a bubble of testing/synctest. Under the race detector the bubble has one processor: the
// detector crashes when two processors run timers of one bubble at once (golang/go#78156). A test that
// calls it runs in parallel with others only by Parallel.
//
// synctest panics if goroutines of the bubble remain blocked. A panic would end the other tests of the package too, so Test
// fails only this one, with the stacks of those goroutines.
func Test(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	if raceDetector {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	}
	var label string
	defer func() {
		if deadlock := recover(); deadlock != nil {
			t.Errorf("the test has not ended its goroutines: %v\n\n%s", deadlock, stacksWith(label))
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		label = bubbleLabel.FindString(string(debug.Stack()))
		f(t)
	})
}

// bubbleLabel matches the part of a stack trace that names the goroutine's bubble.
var bubbleLabel = regexp.MustCompile(`synctest bubble \d+\W`)

// stackBytesMax limits the stack traces of all goroutines together.
const stackBytesMax = 16 << 20

// stacksWith returns the stack traces of the goroutines that have a label.
func stacksWith(label string) string {
	buf := make([]byte, stackBytesMax)
	stacks := strings.Split(string(buf[:runtime.Stack(buf, true)]), "\n\n")
	return strings.Join(slices.DeleteFunc(stacks, func(s string) bool { return !strings.Contains(s, label) }), "\n\n")
}

// Parallel lets a test that calls Test run in parallel with others, except under the race detector.
func Parallel(t *testing.T) {
	if !raceDetector {
		t.Parallel()
	}
}

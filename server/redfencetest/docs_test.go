package redfencetest_test

import (
	"errors"
	"os"
	"strings"
	"testing"
)

// TestPageHasTheExample checks that docs/go.md shows the test of redsync_test.go.
func TestPageHasTheExample(t *testing.T) {
	source, err := os.ReadFile("redsync_test.go")
	page, err2 := os.ReadFile("../../docs/go.md")
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	if _, test, _ := strings.Cut(string(source), "\n\n"); !strings.Contains(string(page), "```go\n"+test+"```") {
		t.Errorf("the page doesn't have:\n%s", test)
	}
}

package main

import (
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

// TestVerdicts checks that only a test that passes without the bug, and fails with it, catches a mutant.
func TestVerdicts(t *testing.T) {
	testenv.Long(t)
	dir := t.TempDir()
	testenv.WriteFile(t, dir, "go.mod", "module door\n")
	testenv.WriteFile(t, dir, "door.go", "package door\nconst holders = 1\n")
	testenv.WriteFile(t, dir, "door_test.go", `package door
import "testing"
var runs int
func TestGood(t *testing.T) { if holders != 1 { t.Fail() } }
func TestBlind(t *testing.T) {}
func TestBroken(t *testing.T) { t.Error("the cause") }
func TestFlaky(t *testing.T) { if runs++; runs == 3 { t.Error("the cause") } }
`)
	t.Chdir(dir)
	for test, verdict := range map[string]string{"TestGood": "caught", "TestBlind": "SURVIVED", "TestBroken": "BROKEN", "TestFlaky": "BROKEN"} {
		var out strings.Builder
		passed := check([]mutant{{name: "two", file: "door.go", find: "1", replace: "2", pkg: ".", run: test}}, &out)
		said := out.String()
		if passed != (verdict == "caught") || !strings.HasPrefix(said, verdict) || strings.Contains(said, "the cause") != (verdict == "BROKEN") {
			t.Errorf("%s: passed=%v, want %s:\n%s", test, passed, verdict, said)
		}
	}
}

package redisserver

import (
	"cmp"
	"os"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

// ending records how a test would have ended first.
type ending struct {
	testing.TB
	how string
}

func (e *ending) Skipf(string, ...any)  { e.how = cmp.Or(e.how, "skipped") }
func (e *ending) Fatalf(string, ...any) { e.how = cmp.Or(e.how, "failed") }

// TestReference checks that any server but Redis 7.0.15 skips a test, and fails it in CI.
func TestReference(t *testing.T) {
	for version, isReference := range map[string]bool{
		"Redis server v=7.0.15": true, "Redis server v=7.0.0": false, "Redis server v=7.2.4": false, "Redis server v=8.8.0": false,
		"Valkey server v=9.1.0": false, "KeyDB server v=7.0.15": false, "": false,
	} {
		dir := t.TempDir()
		if err := os.Chmod(testenv.WriteFile(t, dir, "redis-server", "#!/bin/sh\necho '"+version+" sha=0:0'\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		t.Setenv("PATH", dir)
		for ci, want := range map[string]string{"": "skipped", "true": "failed"} {
			t.Setenv("CI", ci)
			if isReference {
				want = ""
			}
			e := &ending{TB: t}
			Reference(e)
			if e.how != want {
				t.Errorf("%q with CI=%s: the test has %q, want %q", version, ci, e.how, want)
			}
		}
	}
}

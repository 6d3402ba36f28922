// Package testenv finds what tests need beside Go: programs of the machine, files, and the source of earlier releases.
//
// A test whose program is missing is skipped with a line that begins with "NOT RUN". If the environment variable CI is set, it fails
// instead. The package installs nothing. Only tests may import it.
package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Missing ends a test that needs a tool which this machine lacks: it skips the test, or fails it in CI.
func Missing(tb testing.TB, tool string) {
	tb.Helper()
	if os.Getenv("CI") != "" {
		tb.Fatalf("CI needs %s: see make deps", tool)
	}
	tb.Skipf("NOT RUN: needs %s", tool)
}

// Long skips a slow test under -short, as in make test and make race.
func Long(tb testing.TB) {
	tb.Helper()
	if testing.Short() {
		tb.Skip("slow: make test-long runs it")
	}
}

// Program returns the path of a program on PATH. It calls Missing if there is none.
func Program(tb testing.TB, name string) string {
	tb.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(tb, name)
	}
	return path
}

// Root returns the repository's top directory, at or above the test's working directory.
func Root(tb testing.TB) string {
	tb.Helper()
	dir, err := os.Getwd()
	if err != nil {
		tb.Fatal(err)
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "internal", "testenv")); err == nil {
			return dir
		}
	}
	tb.Fatal("the working directory is outside the repository")
	return ""
}

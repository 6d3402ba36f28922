package testenv

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"
)

// ReadFile returns the content of a file. An error fails the test.
func ReadFile(tb testing.TB, path string) string {
	tb.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	return string(content)
}

// WriteFile writes the file name below dir, creates missing directories, and returns the file's path. An error fails the test.
func WriteFile(tb testing.TB, dir, name, content string) string {
	tb.Helper()
	path := filepath.Join(dir, name)
	if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644)); err != nil {
		tb.Fatal(err)
	}
	return path
}

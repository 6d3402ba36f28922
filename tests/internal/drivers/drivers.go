// Package drivers finds the Python, Node and Java packages that the Makefile installs for
// tests, among them client/python and client/node. Only tests may import it.
package drivers

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
)

// Path returns the path of a file or directory in the Makefile's DRIVERS. It calls
// [testenv.Missing] if there is none.
func Path(tb testing.TB, name string) string {
	tb.Helper()
	root := os.Getenv("DRIVERS")
	path := filepath.Join(root, name)
	if _, err := os.Stat(path); root == "" || err != nil {
		testenv.Missing(tb, name+" of the drivers that make installs")
	}
	return path
}

// Python returns the interpreter that has the Python packages.
func Python(tb testing.TB) string {
	tb.Helper()
	return Path(tb, "python/bin/python3")
}

// NodeDir returns a new directory in which a program can import the Node packages.
func NodeDir(tb testing.TB) string {
	tb.Helper()
	modules, dir := Path(tb, "node/node_modules"), tb.TempDir()
	if err := os.Symlink(modules, filepath.Join(dir, "node_modules")); err != nil {
		tb.Fatal(err)
	}
	return dir
}

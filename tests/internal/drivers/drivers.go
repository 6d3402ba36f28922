// Package drivers finds the Python, Node and Java packages that the Makefile installs for
// tests, among them client/python, client/node and client/java. Only tests may import it.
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

// Jars returns the class path of client/java, its tests and their dependencies. JARS names a subdirectory with other versions.
func Jars(tb testing.TB) string {
	tb.Helper()
	return filepath.Join(Path(tb, "jars"), os.Getenv("JARS"), "*")
}

// JVM returns the arguments of java for a main class and its arguments. The -XX options save CPU time at the start.
func JVM(classpath string, program ...string) []string {
	return append([]string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dslf4j.internal.verbosity=ERROR", "-cp", classpath}, program...)
}

// JUnit returns the arguments of java for the test classes of client/java whose names match a pattern.
func JUnit(tb testing.TB, pattern string) []string {
	tb.Helper()
	return JVM(Jars(tb), "org.junit.platform.console.ConsoleLauncher", "execute", "--fail-if-no-tests", "--disable-banner",
		"--disable-ansi-colors", "--select-package=io.github.redfence", "--include-classname="+pattern,
		"--config=junit.jupiter.execution.timeout.default=3m")
}

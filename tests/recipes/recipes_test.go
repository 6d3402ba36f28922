// Package recipes_test runs the code of docs/recipes.md, docs/security.md and README.md
// against real nodes. On docs/recipes.md the blocks of a language, in their order, are one
// program, and check.* calls what they define. On README.md each block is a program, on
// docs/security.md each section.
package recipes_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/process"
)

func TestMain(m *testing.M) {
	code := m.Run()
	process.Cleanup()
	os.Exit(code)
}

var block = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```$")

// blocks returns all code of one language on a page, in order.
func blocks(t *testing.T, file, language string) string {
	t.Helper()
	page, err := os.ReadFile("../../" + file)
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	for _, m := range block.FindAllStringSubmatch(string(page), -1) {
		if m[1] == language {
			b.WriteString(m[2] + "\n")
		}
	}
	if b.Len() == 0 {
		t.Fatalf("%s has no code in %s", file, language)
	}
	return b.String()
}

// program puts the page's code where the check has its mark, and returns the file.
func program(t *testing.T, language, check, dir string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", check))
	if err != nil {
		t.Fatal(err)
	}
	before, after, ok := strings.Cut(string(text), "RECIPES\n")
	if !ok {
		t.Fatalf("%s has no mark", check)
	}
	// The mark's line is a comment, whatever the language calls one.
	before = before[:strings.LastIndex(before, "\n")+1]
	file := filepath.Join(dir, strings.TrimSuffix(check, ".txt"))
	if err := os.WriteFile(file, []byte(before+blocks(t, "docs/recipes.md", language)+after), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

var well = regexp.MustCompile(`(?m)^(all well|locked [1-9][0-9]+)`)

// run runs a check, which must print "all well" or, on README.md, "locked" and a token.
func run(t *testing.T, addr, dir, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "REDFENCE_ADDR="+addr)
	if out, err := cmd.CombinedOutput(); err != nil || !well.Match(out) {
		t.Errorf("%s %v: %v\n%s", name, args, err, out)
	}
}

// installed is the path of something that `make recipes` installs.
func installed(t *testing.T, variable string) string {
	t.Helper()
	path := os.Getenv(variable)
	if path == "" {
		testenv.Missing(t, "the drivers that make recipes installs and names in "+variable)
	}
	return path
}

// goFolder returns a folder of this module, in which a program can import package client.
func goFolder(t *testing.T) string {
	dir, err := filepath.Abs("testdata/go")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func runGo(t *testing.T, addr, file string) {
	run(t, addr, "../..", "go", "run", "-tags", "hashicorpmetrics", file)
}

func TestGo(t *testing.T) {
	runGo(t, process.Start(t, 1).Nodes[0].Client, program(t, "go", "main.go.txt", goFolder(t)))
}

// TestGoFence runs the page's fence on SQLite, in the module that has its driver.
func TestGoFence(t *testing.T) {
	if _, err := exec.LookPath("cc"); err != nil {
		testenv.Missing(t, "a C compiler for the SQLite driver")
	}
	t.Setenv("CGO_ENABLED", "1")
	dir := t.TempDir()
	run(t, "", "../fence", "go", "run", "-tags", "hashicorpmetrics", program(t, "go", "deposit.go.txt", dir), filepath.Join(dir, "bank.db"))
}

// nodeFolder returns a folder in which a program can import the drivers.
func nodeFolder(t *testing.T) string {
	modules := installed(t, "RECIPES_NODE")
	dir := t.TempDir()
	if err := os.Symlink(modules, filepath.Join(dir, "node_modules")); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestPython(t *testing.T) {
	python := installed(t, "RECIPES_PYTHON")
	run(t, process.Start(t, 1).Nodes[0].Client, "", python, program(t, "python", "check.py.txt", t.TempDir()))
}

func TestNode(t *testing.T) {
	run(t, process.Start(t, 1).Nodes[0].Client, "", "node", program(t, "js", "check.mjs.txt", nodeFolder(t)))
}

func TestJava(t *testing.T) {
	jars := installed(t, "RECIPES_JARS")
	run(t, process.Start(t, 1).Nodes[0].Client, "", "java", "-cp", jars, program(t, "java", "Check.java.txt", t.TempDir()))
}
